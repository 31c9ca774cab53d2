// Why a selector has given no series, found by asking the node. Most often a name or a value is misspelt.
import { MetricNames, metricNames, youngNamesMs } from '../../base/metric-names.ts';
import { ask, askByForm } from '../../base/node-api.ts';
import { nameLabel, type QueryData, selectorOf, seriesOf } from '../../base/series.ts';
import type { TimeWindow } from '../../base/time-window.ts';
import { type Selection, shiftOf, type Written } from '../../parts/editor/selectors.ts';
import { lookBackS } from '../../parts/results/plain-selector.ts';

const meantMax = 3;
const valuesMax = 10_000;

export interface Misspelling {
  readonly kind: 'metric' | 'label' | 'value';
  readonly written: Written;
  /** The names that exist, and are spelt much like it. */
  readonly meant: readonly string[];
}

/**
 * `matches`: the selector has series in the result's times, so the rest of the expression has left none. `ended`: it has some in the
 * range, but not at the instant that was asked for.
 */
export type EmptyReason =
  | Misspelling
  | { readonly kind: 'never' | 'other-time' | 'between-steps' | 'ended' | 'matches' };

function misspelt(kind: Misspelling['kind'], written: Written, known: MetricNames): Misspelling | undefined {
  if (known.warnings.length > 0 || known.names.includes(written.text)) return undefined;
  return { kind, written, meant: known.meantBy(written.text, meantMax) };
}

async function findMisspelling({ metric, needed }: Selection, signal: AbortSignal): Promise<Misspelling | undefined> {
  const ofMetric = metric && misspelt('metric', metric, await metricNames(youngNamesMs));
  if (ofMetric) return ofMetric;
  const listOf = async (path: string): Promise<MetricNames> => {
    const parameters = { 'match[]': metric && selectorOf({ [nameLabel]: metric.text }), limit: valuesMax };
    const { data, warnings } = await ask<string[]>(path, parameters, signal);
    return new MetricNames(data, warnings);
  };
  const labels = await listOf('labels');
  for (const { label, value } of needed) {
    const found =
      misspelt('label', label, labels) ??
      (value && misspelt('value', value, await listOf(`label/${encodeURIComponent(label.text)}/values`)));
    if (found) return found;
  }
  return undefined;
}

/** `isInstant`: only the end of the window was asked for. Throws ApiFailure. */
export async function emptyReason(
  selection: Selection,
  { startS, endS, stepS, tailS = endS }: TimeWindow,
  isInstant: boolean,
  signal: AbortSignal,
): Promise<EmptyReason> {
  const { selector } = selection;
  const hasSeries = async (range = {}): Promise<boolean> =>
    (await askByForm<unknown[]>('series', { 'match[]': selector, limit: 1, ...range }, signal)).data.length > 0;
  const hasValues = async (fromS: number, toS: number): Promise<boolean> => {
    const steps = { start: shiftOf(selection, fromS), end: shiftOf(selection, toS), step: stepS };
    const { data } = await askByForm<QueryData>('query_range', { query: selector, ...steps, limit: 1 }, signal);
    return seriesOf(data).length > 0;
  };
  if (!(await hasSeries())) return (await findMisspelling(selection, signal)) ?? { kind: 'never' };
  if (await hasValues(tailS, tailS)) return { kind: 'matches' };
  const range = { start: shiftOf(selection, startS) - Math.max(lookBackS, stepS), end: shiftOf(selection, tailS) };
  if (!(await hasSeries(range))) return { kind: 'other-time' };
  if (await hasValues(startS, endS)) return { kind: isInstant ? 'ended' : 'matches' };
  if (stepS <= lookBackS) return { kind: 'other-time' };
  return { kind: isInstant ? 'ended' : 'between-steps' };
}
