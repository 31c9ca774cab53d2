// Cardinality figures of the head, as in Prometheus's /api/v1/status/tsdb, and the series of a part. Companions count as no series.
import { type Check, mapChecked, throttled, utf8Text } from '../../base/index.ts';
import { Matcher, metricNameLabel, nameMatcher, valueKindLabel } from '../../model/index.ts';
import type { HeadReader } from '../../wasm/index.ts';
import type { CardinalityRow, TsdbStatus } from '../contracts.ts';
import { SeriesCensus } from '../head/series-census.ts';
import type { Part } from '../part/index.ts';
import type { GenerationView } from '../protocol.ts';

/** Keeps the rows with the largest values. Equal values are in the order of their names, so that the result does not depend on lanes. */
class TopRows {
  readonly #limit: number;
  readonly #rows: CardinalityRow[] = [];

  constructor(limit: number) {
    this.#limit = limit;
  }

  add(value: number, nameOf: () => string): void {
    const isFull = this.#rows.length >= this.#limit;
    const last = this.#rows.at(-1);
    if (isFull && (!last || value < last.value)) return;
    const name = nameOf();
    const isAfter = (row: CardinalityRow): boolean => row.value < value || (row.value === value && row.name > name);
    if (isFull && last && !isAfter(last)) return;
    const at = this.#rows.findIndex(isAfter);
    this.#rows.splice(at < 0 ? this.#rows.length : at, 0, { name, value });
    this.#rows.length = Math.min(this.#rows.length, this.#limit);
  }

  rows(): readonly CardinalityRow[] {
    return this.#rows;
  }
}

/** A lane, and the number of its series with a pair, without those that do not count. */
interface CountedLane {
  readonly reader: HeadReader;
  readonly seriesCountOf: (pair: number | undefined) => number;
}

function countedLane(reader: HeadReader, hiddenRefs: readonly number[]): CountedLane {
  const hiddenByPair = new Map<number, number>();
  for (const ref of hiddenRefs) {
    for (const pair of reader.pairsOfSeries(ref)) hiddenByPair.set(pair, (hiddenByPair.get(pair) ?? 0) + 1);
  }
  return {
    reader,
    seriesCountOf: (pair) => (pair === undefined ? 0 : reader.pairSeriesCount(pair) - (hiddenByPair.get(pair) ?? 0)),
  };
}

/** Visits the values of a label with their numbers of series. Each is taken from the first lane that has it, so no list is kept. */
function visitValues(
  name: Uint8Array,
  lanes: readonly CountedLane[],
  visit: (reader: HeadReader, pair: number, seriesCount: number) => void,
): void {
  for (const [index, { reader, seriesCountOf }] of lanes.entries()) {
    const earlier = lanes.slice(0, index);
    const later = lanes.slice(index + 1);
    for (const pair of reader.pairsOfName(name)) {
      let seriesCount = seriesCountOf(pair);
      if (seriesCount === 0) continue;
      // Only other lanes need a copy of the value.
      if (lanes.length > 1) {
        const value = reader.pairValue(pair);
        const countIn = (lane: CountedLane): number => lane.seriesCountOf(lane.reader.findPair(name, value));
        if (earlier.some((lane) => countIn(lane) > 0)) continue;
        seriesCount = later.reduce((sum, lane) => sum + countIn(lane), seriesCount);
      }
      visit(reader, pair, seriesCount);
    }
  }
}

/** `readers`: the lanes of a head. */
export function tsdbStatus(
  readers: readonly HeadReader[],
  generations: readonly GenerationView[],
  limit: number,
  check: Check,
): TsdbStatus {
  const tick = throttled(check);
  const byMetric = new TopRows(limit);
  const byValueCount = new TopRows(limit);
  const byMemory = new TopRows(limit);
  const byPair = new TopRows(limit);
  const census = new SeriesCensus(readers);
  const lanes = census.hiddenRefs().map((hidden, lane) => countedLane(readers[lane] as HeadReader, hidden));
  const names = new Map(
    readers.flatMap((reader) => reader.labelNames().map((name) => [utf8Text(name), name] as const)),
  );
  // An internal label, which no client has sent.
  names.delete(valueKindLabel);
  let labelPairsCount = 0;
  for (const [name, nameBytes] of names) {
    let valuesCount = 0;
    let memoryBytes = 0;
    visitValues(nameBytes, lanes, (reader, pair, seriesCount) => {
      tick();
      valuesCount++;
      memoryBytes += reader.pairValueBytes(pair) * seriesCount;
      byPair.add(seriesCount, () => `${name}=${utf8Text(reader.pairValue(pair))}`);
      if (name === metricNameLabel) byMetric.add(seriesCount, () => utf8Text(reader.pairValue(pair)));
    });
    if (valuesCount === 0) continue;
    labelPairsCount += valuesCount;
    byValueCount.add(valuesCount, () => name);
    byMemory.add(memoryBytes, () => name);
  }
  const samplesCount = generations.reduce((sum, each) => sum + each.samplesCount, 0);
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
export function seriesCountOfPart(part: Part, check: Check): number {
  const select = (...matchers: Matcher[]): Uint32Array => part.select(matchers, undefined, check);
  let count = part.meta.seriesCount - select(new Matcher(valueKindLabel, '=~', 'start|exemplar')).length;
  for (const metric of part.labelValues(metricNameLabel, [histograms], undefined, undefined, check)) {
    check();
    const keysOf = (kind: Matcher): string[] =>
      mapChecked(select(nameMatcher(metric), kind), (at) => part.labels(at).without(valueKindLabel).key(), check);
    // Mostly the stale markers of histograms.
    const withFloats = new Set(keysOf(floats));
    if (withFloats.size > 0) count -= keysOf(histograms).filter((key) => withFloats.has(key)).length;
  }
  return count;
}
