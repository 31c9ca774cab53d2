// The series of a life, and how they are written and read.
import { present } from '../../src/base/index.ts';
import { encodeHistogramMessage, encodeLabelFields, WriteRequestBuilder, wrapSnappy } from '../../src/wire/index.ts';
import type { Sample } from './model.ts';

export interface Series {
  /** Its label `id`, which tells it from all others. */
  readonly id: string;
  readonly metric: string;
  readonly env: 'prod' | 'test';
  readonly tenant: 'default' | 'shop';
  /** `pair`: two servers send the same floats. The value of a histogram is its count. */
  readonly kind: 'float' | 'histogram' | 'pair';
}

const usual = { metric: 'meter', env: 'prod', tenant: 'default', kind: 'float' } as const;

/** A recording rule adds it up. Nobody deletes it. */
export const ledger: Series = { ...usual, id: 'ledger', metric: 'ledger' };

export const allSeries: readonly Series[] = [
  ledger,
  { ...usual, id: 'a' },
  { ...usual, id: 'b', env: 'test' },
  { ...usual, id: 'pair', kind: 'pair' },
  { ...usual, id: 'latency', metric: 'latency', kind: 'histogram' },
  { ...usual, id: 'shop', tenant: 'shop' },
];

export const seriesNamed = (id: string): Series =>
  present(
    allSeries.find((each) => each.id === id),
    `the series ${id}`,
  );

const noBuckets = { indexes: [], counts: [] };

function histogramOf({ value, timeMs }: Sample): Uint8Array {
  const flags = { hasFloatCounts: false, isGauge: true, isReset: false };
  const buckets = { positive: { indexes: [1], counts: [value] }, negative: noBuckets, customBounds: [] };
  const totals = { count: value, sum: value, zeroThreshold: 0, zeroCount: 0 };
  return encodeHistogramMessage({ schema: 0, ...flags, ...totals, ...buckets }, timeMs);
}

/** A request of remote write. */
export function bodyOf(samples: readonly Sample[]): Uint8Array {
  const builder = new WriteRequestBuilder();
  for (const [id, own] of Map.groupBy(samples, ({ series }) => series)) {
    const { metric, env, kind } = seriesNamed(id);
    for (const replica of kind === 'pair' ? [{ __replica__: '1' }, { __replica__: '2' }] : [{}]) {
      const labels = encodeLabelFields(Object.entries({ __name__: metric, ...replica, env, id }));
      const floats = kind === 'histogram' ? [] : own;
      const timesMs = floats.map(({ timeMs }) => timeMs);
      const values = Float64Array.from(floats, ({ value }) => value);
      builder.addSeries(labels, timesMs, values, 0, floats.length, kind === 'histogram' ? own.map(histogramOf) : []);
    }
  }
  return wrapSnappy(builder.take().slice());
}

export interface AnsweredSeries {
  readonly metric: Readonly<Record<string, string>>;
  readonly values?: readonly (readonly [number, string])[];
  readonly histograms?: readonly (readonly [number, { readonly count: string }])[];
}

export const samplesOf = ({ metric, values = [], histograms = [] }: AnsweredSeries): Sample[] =>
  [...values, ...histograms].map(([seconds, value]) => ({
    series: metric['id'] ?? '',
    timeMs: Math.round(seconds * 1000),
    value: Number(typeof value === 'string' ? value : value.count),
  }));
