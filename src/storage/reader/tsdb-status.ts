// Cardinality figures of the head, as in Prometheus's /api/v1/status/tsdb, and the series of a part. Companions count as no series.
import { utf8Text } from '../../base/index.ts';
import { Matcher, metricNameLabel, nameMatcher, valueKindLabel } from '../../model/index.ts';
import type { HeadReader } from '../../wasm/index.ts';
import type { CardinalityRow, TsdbStatus } from '../contracts.ts';
import { SeriesCensus } from '../head/series-census.ts';
import type { Part } from '../part/index.ts';
import type { GenerationView } from '../protocol.ts';

/** Keeps the rows with the largest values. Equal values stay in order of arrival. */
class TopRows {
  readonly #limit: number;
  readonly #rows: CardinalityRow[] = [];

  constructor(limit: number) {
    this.#limit = limit;
  }

  add(value: number, name: () => string): void {
    const smallest = this.#rows.at(-1);
    if (this.#rows.length >= this.#limit && (!smallest || value <= smallest.value)) return;
    const at = this.#rows.findIndex((row) => row.value < value);
    this.#rows.splice(at < 0 ? this.#rows.length : at, 0, { name: name(), value });
    this.#rows.length = Math.min(this.#rows.length, this.#limit);
  }

  rows(): readonly CardinalityRow[] {
    return this.#rows;
  }
}

export function tsdbStatus(reader: HeadReader, generations: readonly GenerationView[], limit: number): TsdbStatus {
  const byMetric = new TopRows(limit);
  const byValueCount = new TopRows(limit);
  const byMemory = new TopRows(limit);
  const byPair = new TopRows(limit);
  const census = new SeriesCensus(reader);
  const hiddenByPair = new Map<number, number>();
  for (const ref of census.hiddenRefs()) {
    for (const pair of reader.pairsOfSeries(ref)) hiddenByPair.set(pair, (hiddenByPair.get(pair) ?? 0) + 1);
  }
  let labelPairsCount = 0;
  for (const nameBytes of reader.labelNames()) {
    const name = utf8Text(nameBytes);
    // An internal label, which no client has sent.
    if (name === valueKindLabel) continue;
    const seriesCountOf = (pair: number): number => reader.pairSeriesCount(pair) - (hiddenByPair.get(pair) ?? 0);
    const pairs = reader.pairsOfName(nameBytes).filter((pair) => seriesCountOf(pair) > 0);
    if (pairs.length === 0) continue;
    labelPairsCount += pairs.length;
    let memoryBytes = 0;
    for (const pairId of pairs) {
      const seriesCount = seriesCountOf(pairId);
      const value = reader.pairValue(pairId);
      memoryBytes += value.length * seriesCount;
      byPair.add(seriesCount, () => `${name}=${utf8Text(value)}`);
      if (name === metricNameLabel) byMetric.add(seriesCount, () => utf8Text(value));
    }
    byValueCount.add(pairs.length, () => name);
    byMemory.add(memoryBytes, () => name);
  }
  const samplesCount = generations.reduce((sum, { slot }) => sum + reader.generationStats(slot).samplesCount, 0);
  return {
    seriesCount: census.seriesCount(),
    samplesCount,
    labelPairsCount,
    minMs: generations.length > 0 ? Math.min(...generations.map(({ minMs }) => minMs)) : undefined,
    maxMs: generations.length > 0 ? Math.max(...generations.map(({ maxMs }) => maxMs)) : undefined,
    seriesCountByMetricName: byMetric.rows(),
    labelValueCountByLabelName: byValueCount.rows(),
    memoryBytesByLabelName: byMemory.rows(),
    seriesCountByLabelPair: byPair.rows(),
  };
}

const floats = new Matcher(valueKindLabel, '=', '');
const histograms = new Matcher(valueKindLabel, '=', 'histogram');

/** Throws PART_CORRUPT. */
export function seriesCountOfPart(part: Part): number {
  let count = part.meta.seriesCount - part.select([new Matcher(valueKindLabel, '=~', 'start|exemplar')]).length;
  for (const metric of part.labelValues(metricNameLabel, [histograms])) {
    const keysOf = (kind: Matcher): string[] =>
      Array.from(part.select([nameMatcher(metric), kind]), (at) => part.labels(at).without(valueKindLabel).key());
    // Mostly the stale markers of histograms.
    const withFloats = new Set(keysOf(floats));
    if (withFloats.size > 0) count -= keysOf(histograms).filter((key) => withFloats.has(key)).length;
  }
  return count;
}
