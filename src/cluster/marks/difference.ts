// Finds the partitions in which two versions of a layer of marks differ. Equal stretches are skipped by comparing their memory,
// which takes a few microseconds for a whole layer.
import { partitionsCount } from '../../base/index.ts';
import { type HeardLayer, notMarked } from './layer.ts';

const noMarks: HeardLayer = { lists: new Uint16Array(partitionsCount), owners: [] };
/** Up to this length, a loop is quicker than another division. */
const loopedMax = 256;

type Visit = (partition: number) => void;

/** A missing layer has no marks. A partition may be visited twice. */
export function forEachDifference(visit: Visit, first: HeardLayer, second = noMarks): void {
  if (first === second) return;
  // Otherwise equal numbers may stand for different lists, and every mark counts as changed.
  const comparedCount = haveSameNumbers(first, second) ? Math.min(first.lists.length, second.lists.length) : 0;
  bisect(first.lists, second.lists, 0, comparedCount, visit);
  for (const { lists } of [first, second]) bisect(lists, noMarks.lists, comparedCount, lists.length, visit);
}

function haveSameNumbers({ owners: first }: HeardLayer, { owners: second }: HeardLayer): boolean {
  return first === second || first.every((list, number) => number === notMarked || list === (second[number] ?? list));
}

function bisect(first: Uint16Array, second: Uint16Array, from: number, to: number, visit: Visit): void {
  if (to - from <= loopedMax) {
    for (let partition = from; partition < to; partition++)
      if (first[partition] !== second[partition]) visit(partition);
    return;
  }
  const bytesOf = ({ buffer, byteOffset }: Uint16Array): Uint8Array =>
    new Uint8Array(buffer, byteOffset + 2 * from, 2 * (to - from));
  if (Buffer.compare(bytesOf(first), bytesOf(second)) === 0) return;
  const middle = (from + to) >>> 1;
  bisect(first, second, from, middle, visit);
  bisect(first, second, middle, to, visit);
}
