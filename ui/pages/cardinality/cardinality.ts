// What a node tells of cardinality: `data` of /api/v1/cardinality (docs/status-api.md).
import { formatDuration } from '../../base/time.ts';

/** Numbers now, and in the same range of the day before. */
interface SeriesCounts {
  readonly seriesCount: number;
  readonly seriesCountBefore: number;
}

export interface MetricRow extends SeriesCounts {
  readonly metric: string;
}

export interface LabelRow extends SeriesCounts {
  readonly label: string;
  readonly valuesCount: number;
  readonly valuesCountBefore: number;
}

export interface PairRow extends SeriesCounts {
  readonly label: string;
  readonly value: string;
}

export interface Cardinality extends SeriesCounts {
  readonly startMs: number;
  readonly endMs: number;
  /** 1: all series were counted; less: this share of them, and numbers are estimates. */
  readonly sampledShare: number;
  readonly metricsCount: number;
  readonly metricsCountBefore: number;
  readonly metrics: readonly MetricRow[];
  readonly labelsBySeries: readonly LabelRow[];
  readonly labelsByValues: readonly LabelRow[];
  readonly pairs: readonly PairRow[];
}

/** As a range, it reaches back to before any sample. */
export const allTimeS = 100 * 365 * 86_400;

/** Continues a sentence. */
export const withinText = (rangeS: number): string =>
  rangeS >= allTimeS ? 'at any time' : `in the last ${formatDuration(rangeS)}`;

/** The rows of each list. The page asks for one more, which tells it that a list goes on. */
export const rowsMax = 50;

/** Each label once, of the first `count` in both lists. */
export function labelRows({ labelsByValues, labelsBySeries }: Cardinality, count: number): LabelRow[] {
  const byName = new Map(
    [labelsByValues, labelsBySeries].flatMap((rows) => rows.slice(0, count)).map((row) => [row.label, row]),
  );
  return [...byName.values()];
}

/** Estimates are not told to the last digit. */
export function rounded(cardinality: Cardinality): Cardinality {
  if (cardinality.sampledShare === 1) return cardinality;
  const round = (_name: string, value: unknown): unknown =>
    Number.isInteger(value) && (value as number) < 1e12 ? Number((value as number).toPrecision(3)) : value;
  return JSON.parse(JSON.stringify(cardinality), round) as Cardinality;
}

/** `+1,200`, `−3`, `new`; nothing where nothing has changed. */
export function changeText(now: number, before: number): string {
  if (now === before) return '';
  if (before === 0) return 'new';
  const size = Math.abs(now - before).toLocaleString('en');
  return `${now > before ? '+' : '−'}${size}`;
}
