// Reads the presence of a running site (model/presence.ts).
import type { PresenceReader } from '../backup/index.ts';
import { secondMs } from '../base/index.ts';
import { Labels, presenceName } from '../model/index.ts';
import { askApi } from './ask-api.ts';
import type { AskedNode } from './asked-node.ts';

type Metric = Readonly<Record<string, string>>;
type Matrix = { readonly result: readonly { readonly metric: Metric; readonly values: readonly [number, string][] }[] };

const selector = `${presenceName}{__ignore_usage__=""}`;

/** The methods throw as `askApi` does. */
export const presenceAt = (node: AskedNode): PresenceReader => ({
  async samples({ startMs, endMs }) {
    const query = `${selector}[${endMs - startMs}ms]`;
    const form = new URLSearchParams({ query, time: `${endMs / secondMs}`, partial_response: 'false' });
    return (await askApi<Matrix>(node, 'query', form)).result.map(({ metric, values }) => ({
      labels: Labels.of(metric),
      timesMs: values.map(([seconds]) => Math.round(seconds * secondMs)),
    }));
  },
  async series({ startMs, endMs }) {
    const form = new URLSearchParams({ 'match[]': selector });
    for (const [name, timeMs] of Object.entries({ start: startMs, end: endMs }))
      if (Number.isFinite(timeMs)) form.set(name, `${timeMs / secondMs}`);
    return (await askApi<Metric[]>(node, 'series', form)).map(Labels.of);
  },
});
