// Divides the size of a part among its metrics. It decodes no sample, and the shares add up to the whole size. They are estimates: a frame
// is compressed as a whole, and a page that equals another one is stored only once.
import type { Steps } from '../../base/index.ts';
import { defaultTenant, Matcher, metricNameLabel, tenantLabel } from '../../model/index.ts';
import type { Part } from './part.ts';
import type { FrameSpan } from './tile-reader.ts';
import type { TimeInterval } from './types.ts';

export interface MetricOfTenant {
  readonly tenant: string;
  readonly metric: string;
}

export interface PartMetrics {
  readonly metrics: readonly MetricOfTenant[];
  /** By the position of a series, an index into `metrics`. */
  readonly ofSeries: Uint32Array;
}

/** Reads only postings. */
export function* metricsOfPart(part: Part): Steps<PartMetrics> {
  const tenants = [defaultTenant, ...part.labelValues(tenantLabel)];
  const ofSeries = new Uint32Array(part.meta.seriesCount);
  const positionsOf = (name: string, value: string): Uint32Array => part.select([new Matcher(name, '=', value)]);
  // Until the metrics are known, the array holds the tenant of each series.
  for (const [index, tenant] of tenants.entries())
    for (const position of index > 0 ? positionsOf(tenantLabel, tenant) : []) ofSeries[position] = index;
  const metrics: MetricOfTenant[] = [];
  for (const metric of ['', ...part.labelValues(metricNameLabel)]) {
    const byTenant: number[] = [];
    for (const position of positionsOf(metricNameLabel, metric)) {
      const tenant = ofSeries[position] as number;
      ofSeries[position] = byTenant[tenant] ??= metrics.push({ tenant: tenants[tenant] as string, metric }) - 1;
    }
    yield;
  }
  return { metrics, ofSeries };
}

/** Bytes, or weights, by the index of a metric. */
type Shares = Map<number, number>;

const addTo = (shares: Shares, metric: number, amount: number): void =>
  void shares.set(metric, (shares.get(metric) ?? 0) + amount);

function divide(bytes: number, weights: Shares, into: Shares): void {
  const total = weights.values().reduce((sum, weight) => sum + weight, 0);
  for (const [metric, weight] of weights) addTo(into, metric, (bytes * weight) / total);
}

function seriesCountsIn(ofSeries: Uint32Array): Shares {
  const counts: Shares = new Map();
  // The series of a metric are neighbours, unless several tenants have it.
  for (let first = 0, end = 1; first < ofSeries.length; first = end++) {
    while (ofSeries[end] === ofSeries[first]) end++;
    addTo(counts, ofSeries[first] as number, end - first);
  }
  return counts;
}

const bytesOf = (frames: readonly FrameSpan[]): number => frames.reduce((sum, { bytesCount }) => sum + bytesCount, 0);

/** By the index of a metric. It reads about `readBytesMax` at most. Throws PART_CORRUPT. */
export function* bytesByMetric(part: Part, { ofSeries }: PartMetrics, readBytesMax: number): Steps<Shares> {
  const bytes: Shares = new Map();
  const mixedByTile: FrameSpan[][] = [];
  for (const frames of part.framesByTile()) {
    const isMixed = ({ first, end }: FrameSpan): boolean => seriesCountsIn(ofSeries.subarray(first, end)).size > 1;
    const { mixed = [], plain = [] } = Object.groupBy(frames, (frame) => (isMixed(frame) ? 'mixed' : 'plain'));
    for (const { first, bytesCount } of plain) addTo(bytes, ofSeries[first] as number, bytesCount);
    if (mixed.length > 0) mixedByTile.push(mixed);
    yield;
  }
  yield* divideMixed(mixedByTile, ofSeries, readBytesMax, bytes);
  divideBodies(part, ofSeries, bytes);
  yield* divideTimestamps(part, ofSeries, bytes);
  const restBytes = bytes.values().reduce((rest, each) => rest - each, part.sizeBytes);
  divide(restBytes, seriesCountsIn(ofSeries), bytes);
  return bytes;
}

/** By the index of a metric, the share of its samples that lie in the range. Throws PART_CORRUPT. */
export function* sampleSharesWithin(part: Part, { ofSeries }: PartMetrics, range: TimeInterval): Steps<Shares> {
  const whole = { startMs: part.meta.startMs, endMs: part.meta.endMs };
  // Both are by timeline, because the series of a target share one.
  const allCounts = new Uint32Array(ofSeries.length);
  const withinCounts = new Uint32Array(ofSeries.length);
  const all: Shares = new Map();
  const within: Shares = new Map();
  for (const [position, metric] of ofSeries.entries()) {
    const id = part.timelineIdOf(position);
    if (position % 4096 === 0 || allCounts[id] === 0) yield;
    if (allCounts[id] === 0)
      [allCounts[id], withinCounts[id]] = [part.countOf(position, whole), part.countOf(position, range)];
    addTo(all, metric, allCounts[id] as number);
    addTo(within, metric, withinCounts[id] as number);
  }
  return new Map(within.entries().map(([metric, count]) => [metric, count / (all.get(metric) as number)]));
}

/** What a compressor spends on the code of a byte value. */
const codeBits = 4;

/** About the bits that the pages of each metric take once they are compressed. By their lengths alone, regular values would seem costly. */
function entropiesOf(frame: FrameSpan, ofSeries: Uint32Array): Shares {
  const bits: Shares = new Map();
  const counts: Uint32Array = new Uint32Array(256);
  let metric = 0;
  let length = 0;
  const endRun = (): void => {
    const entropy = counts.reduce(
      (sum, count) => (count > 0 ? sum + codeBits + count * Math.log2(length / count) : sum),
      0,
    );
    if (length > 0) addTo(bits, metric, Math.min(8 * length, entropy));
    counts.fill(0);
    length = 0;
  };
  frame.visitPages((position, page) => {
    if (ofSeries[position] !== metric) endRun();
    metric = ofSeries[position] as number;
    length = length + page.length;
    for (let at = 0; at < page.length; at++) (counts[page[at] as number] as number)++;
  });
  endRun();
  return bits;
}

/** A frame with several metrics is divided by its pages. Stripes that are not read count like the others of their tile. */
function* divideMixed(
  mixedByTile: readonly FrameSpan[][],
  ofSeries: Uint32Array,
  readBytesMax: number,
  bytes: Shares,
): Steps<void> {
  const readFraction = Math.min(1, readBytesMax / bytesOf(mixedByTile.flat()));
  let creditBytes = 0;
  for (const frames of mixedByTile) {
    const measured: Shares = new Map();
    for (const stripe of Map.groupBy(frames, (frame) => frame.stripe).values()) {
      creditBytes += readFraction * bytesOf(stripe);
      if (creditBytes < bytesOf(stripe)) continue;
      creditBytes -= bytesOf(stripe);
      for (const frame of stripe) {
        divide(frame.bytesCount, entropiesOf(frame, ofSeries), measured);
        yield;
      }
    }
    if (measured.size > 0) divide(bytesOf(frames), measured, bytes);
    else
      for (const { first, end, bytesCount } of frames)
        divide(bytesCount, seriesCountsIn(ofSeries.subarray(first, end)), bytes);
  }
}

/** A leaf of histograms or exemplars is divided among the series that begin in it, or else belongs to the one that it continues. */
function divideBodies(part: Part, ofSeries: Uint32Array, bytes: Shares): void {
  const leaves = [...part.bodyLeaves()];
  for (const [index, { first, bytesCount }] of leaves.entries()) {
    const counts: Shares = new Map([[ofSeries[first] as number, 1]]);
    for (let position = first + 1; position < (leaves[index + 1]?.first ?? ofSeries.length); position++)
      if (part.hasBodies(position)) addTo(counts, ofSeries[position] as number, 1);
    divide(bytesCount, counts, bytes);
  }
}

/** Each timeline counts alike, and is divided among its series. So a metric whose series have their own timestamps pays for them. */
function* divideTimestamps(part: Part, ofSeries: Uint32Array, bytes: Shares): Steps<void> {
  const timelineIds = new Uint32Array(ofSeries.length);
  const sharersCounts = new Uint32Array(ofSeries.length);
  for (let position = 0; position < ofSeries.length; position++) {
    if (position % 4096 === 0) yield;
    (sharersCounts[(timelineIds[position] = part.timelineIdOf(position))] as number)++;
  }
  const weights: Shares = new Map();
  for (const [position, id] of timelineIds.entries())
    addTo(weights, ofSeries[position] as number, 1 / (sharersCounts[id] as number));
  divide(part.meta.timestampsBytes, weights, bytes);
}
