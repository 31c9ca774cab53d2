// Which graph suits a metric: by the type that its sender told, else by its name.
import type { MetricMetadata } from '../../base/metric-names.ts';
import { type Unit, unitOf } from '../../base/numbers.ts';
import { type Labels, labelText, nameLabel, selectorOf } from '../../base/series.ts';
import { formatDuration } from '../../base/time.ts';
import { lookBackS } from '../../parts/results/plain-selector.ts';
import { rangeForInterval } from '../../parts/steps/sample-interval.ts';

export interface Suited {
  /** What the graph shows, in words. */
  readonly title: string;
  readonly expressions: readonly string[];
  readonly unit: Unit;
}

/** More lines than this are summed up. */
export const linesMax = 12;
const quantiles = [0.5, 0.9, 0.99];

export interface MetricFacts {
  readonly name: string;
  readonly metadata: MetricMetadata | undefined;
  readonly seriesCount: number;
  /** Whether its series have the label `le`. A gauge may be named like a bucket too. */
  readonly hasBounds: boolean;
  /** Whether any of its series has OpenTelemetry's deltas. Their type may be a gauge, but only their rate means something. */
  readonly hasDeltas: boolean;
  /** Only series with these labels. */
  readonly filters: Labels;
  /** One line for each value of this label; '' for none. */
  readonly splitBy: string;
  /** The step of the graph. */
  readonly stepS: number;
  /** Between the samples of its sparsest series, if the usual range has no room for two. */
  readonly intervalS?: number | undefined;
}

/** The range of a rate covers the step and two samples. */
export const rateRangeS = ({ stepS, intervalS }: Pick<MetricFacts, 'stepS' | 'intervalS'>): number =>
  Math.max(lookBackS, stepS, intervalS ? rangeForInterval(intervalS) : 0);

export const hasRate = (facts: MetricFacts): boolean => kindOf(facts) !== 'gauge';

type Kind = 'buckets' | 'histogram' | 'counter' | 'gauge';

function kindOf({ name, metadata, hasBounds, hasDeltas, filters, splitBy }: MetricFacts): Kind {
  const type = metadata?.type;
  const isPart = /_(?:count|sum)$/.test(name);
  // Percentiles need all buckets together. One bucket is a counter of observations.
  if (name.endsWith('_bucket') && hasBounds) return 'le' in filters || splitBy === 'le' ? 'counter' : 'buckets';
  if (isPart && ['histogram', 'summary', 'gaugehistogram'].includes(type ?? '')) return 'counter';
  if (type === 'histogram') return 'histogram';
  if (type === 'counter' || hasDeltas) return 'counter';
  const isUnknown = type === undefined || type === 'unknown';
  return isUnknown && (isPart || name.endsWith('_total')) ? 'counter' : 'gauge';
}

export function suitedQueries(facts: MetricFacts): Suited {
  const { name, seriesCount, filters, splitBy, stepS } = facts;
  const selector = selectorOf({ [nameLabel]: name, ...filters });
  const by = splitBy === '' ? '' : ` by (${labelText(splitBy)})`;
  const split = splitBy === '' ? '' : `, by ${splitBy}`;
  const limited = (expression: string): string => (splitBy === '' ? expression : `topk(${linesMax}, ${expression})`);
  const unit = unitOf(name);
  const kind = kindOf(facts);
  const rate = `rate(${selector}[${formatDuration(rateRangeS(facts))}])`;
  if (kind === 'buckets' || kind === 'histogram') {
    const labels = [kind === 'buckets' ? 'le' : '', splitBy === '' ? '' : labelText(splitBy)].filter(Boolean);
    const grouping = labels.length === 0 ? '' : ` by (${labels.join(', ')})`;
    const quantile = (each: number): string => `histogram_quantile(${each}, sum${grouping} (${rate}))`;
    return splitBy === ''
      ? { title: '50th, 90th and 99th percentiles', expressions: quantiles.map(quantile), unit }
      : { title: `99th percentile${split}`, expressions: [limited(quantile(0.99))], unit };
  }
  const isSummed = splitBy !== '' || seriesCount > linesMax;
  if (kind === 'counter') {
    const expression = isSummed ? limited(`sum${by} (${rate})`) : rate;
    // Seconds in a second are a share, and a bucket counts observations.
    return {
      title: `Increase per second${isSummed ? ', summed' : ''}${split}`,
      expressions: [expression],
      unit: unit === 'seconds' || name.endsWith('_bucket') ? '' : unit,
    };
  }
  if (!isSummed) return { title: 'Value', expressions: [selector], unit };
  // A selector would skip the peaks and the sparse series between long steps.
  const ofStep = (operator: string): string =>
    stepS < lookBackS ? selector : `${operator}_over_time(${selector}[${formatDuration(stepS)}])`;
  if (splitBy !== '') return { title: `Average${split}`, expressions: [limited(`avg${by} (${ofStep('avg')})`)], unit };
  return {
    title: 'Maximum, average and minimum',
    expressions: ['max', 'avg', 'min'].map((operator) => `${operator} (${ofStep(operator)})`),
    unit,
  };
}
