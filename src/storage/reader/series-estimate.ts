// Estimates how many series a request selects, for much less than the selection costs. Most series go on from one generation or window to
// the next, so only the largest of those counts. Its lanes, and its ranges of labels, share no series and add up.
import type { Check } from '../../base/index.ts';
import type { Matcher } from '../../model/index.ts';
import { layersOf } from '../compact/layers.ts';
import type { PartEntry } from '../manifest/manifest-edit.ts';
import { isPartDamage, labelRangeOf, type Part, type TimeInterval } from '../part/index.ts';
import type { ReadRequest } from './selection.ts';
import type { Search } from './view.ts';

const probesCount = 64;

export function countSeries(search: Search, request: ReadRequest): number {
  const { store, generations, check } = search;
  const { matchers, startMs } = request;
  const lanes = Map.groupBy(generations, ({ generation }) => generation).values();
  return Math.max(
    largestSum(lanes, ({ headId, slot }) => store.head(headId).index.countUnended(matchers, slot, startMs, check)),
    largestSum(disjointSets(search), (entry) => estimateWithin(store.part(entry), matchers, request, check)),
  );
}

function largestSum<Item>(sets: Iterable<readonly Item[]>, countOf: (item: Item) => number): number {
  let largest = 0;
  for (const set of sets) {
    const total = set.reduce((sum, item) => sum + countOf(item), 0);
    largest = Math.max(largest, total);
  }
  return largest;
}

/** Divides the parts into sets within which no series occurs twice. */
function* disjointSets({ store, parts }: Search): Generator<readonly PartEntry[]> {
  const metaOf = (entry: PartEntry) => store.part(entry).meta;
  for (const ofWindow of Map.groupBy(parts, ({ startMs }) => startMs).values()) {
    for (const [generation, own] of Map.groupBy(ofWindow, (entry) => metaOf(entry).generation)) {
      if (generation !== undefined) yield own;
      else for (const layer of layersOf(own, (entry) => labelRangeOf(metaOf(entry)))) yield layer.parts;
    }
  }
}

/** About how many matching series have samples in the range. It probes a few of them, and rounds up. */
function estimateWithin(part: Part, matchers: readonly Matcher[], range: TimeInterval, check: Check): number {
  const positions = part.select(matchers, undefined, check);
  if (part.liesWithin(range) || positions.length <= probesCount) return positions.length;
  const stride = positions.length / probesCount;
  let heldCount = 0;
  try {
    for (let probe = 0; probe < probesCount; probe++) {
      // Label order repeats itself, such as the same pods for each handler. So each probe has another offset within its stride.
      const offset = (probe * Math.SQRT2) % 1;
      if (part.holds(positions[Math.floor((probe + offset) * stride)] as number, range)) heldCount++;
    }
  } catch (error) {
    if (!isPartDamage(error)) throw error;
    return positions.length;
  }
  return Math.ceil(Math.max(heldCount, 1) * stride);
}
