// A layer of marks as bytes, for other nodes before a read, and for saving. Marks that list no owner, which are most marks of
// an open window, are a bitmap. Marks with lists are grouped by list, with partitions as differences. A node that knows an earlier
// shape of a layer gets only its changes (docs/formats/peer.md).
import { addPartition, partitionsCount } from '../../base/index.ts';
import { type Encoded, bytes, integer, list, optional, struct, text, uvarint } from '../codec.ts';
import { nobodyListed, notMarked, OwnerLists, type ToldLayer } from './layer.ts';

const groupsCodec = list(struct({ owners: list(text), partitionSteps: list(uvarint) }));

export const layerCodec = struct({
  windowStartMs: optional(integer),
  /** Equal for one window of one table as long as its marks do not change. */
  shape: uvarint,
  /** Little-endian bitmap of the partitions marked with nobody listed. */
  unconfirmed: bytes,
  confirmed: groupsCodec,
});

export const changesCodec = struct({
  windowStartMs: optional(integer),
  shape: uvarint,
  clearedSteps: list(uvarint),
  marked: groupsCodec,
});

type Groups = Encoded<typeof groupsCodec>;
export type PackedLayer = Encoded<typeof layerCodec>;
export type PackedChanges = Encoded<typeof changesCodec>;

export function packLayer(layer: ToldLayer): PackedLayer {
  const { windowStartMs, shape, lists } = layer;
  const unconfirmed = new Uint8Array((lists.lastIndexOf(nobodyListed) + 8) >> 3);
  const confirmed: number[] = [];
  for (let partition = 0; partition < lists.length; partition++) {
    if (lists[partition] === nobodyListed) addPartition(unconfirmed, partition);
    else if (lists[partition] !== notMarked) confirmed.push(partition);
  }
  return { windowStartMs, shape, unconfirmed, confirmed: grouped(layer, confirmed) };
}

/** Layers that are unpacked with the same `numbers` can be compared quickly (difference.ts). */
export function unpackLayer(
  { windowStartMs, shape, unconfirmed, confirmed }: PackedLayer,
  numbers = new OwnerLists(),
): ToldLayer {
  const lists = listsFor(unconfirmed.length * 8, confirmed);
  for (let index = 0; index < unconfirmed.length; index++) {
    for (let bits = unconfirmed[index] as number; bits !== 0; bits &= bits - 1)
      lists[index * 8 + 31 - Math.clz32(bits & -bits)] = nobodyListed;
  }
  for (const { owners, partitionSteps } of confirmed) setAll(lists, partitionSteps, numbers.numberOf(owners));
  return { windowStartMs, shape, lists, owners: numbers.all };
}

/** What the layer says of these partitions. */
export function packChanges(layer: ToldLayer, partitions: readonly number[]): PackedChanges {
  const { windowStartMs, shape, lists } = layer;
  const { cleared = [], marked = [] } = Object.groupBy(Uint16Array.from(new Set(partitions)).sort(), (partition) =>
    lists[partition] === notMarked ? 'cleared' : 'marked',
  );
  return { windowStartMs, shape, clearedSteps: stepsOf(cleared), marked: grouped(layer, marked) };
}

/** `known` must have been unpacked with `numbers`, and stays as it is. */
export function withChanges(
  known: ToldLayer,
  { windowStartMs, shape, clearedSteps, marked }: PackedChanges,
  numbers: OwnerLists,
): ToldLayer {
  const lists = listsFor(known.lists.length, marked);
  lists.set(known.lists);
  setAll(lists, clearedSteps, notMarked);
  for (const { owners, partitionSteps } of marked) setAll(lists, partitionSteps, numbers.numberOf(owners));
  return { windowStartMs, shape, lists, owners: numbers.all };
}

function grouped({ lists, owners }: ToldLayer, ascending: readonly number[]): Groups {
  const byList = Map.groupBy(ascending, (partition) => lists[partition] as number);
  return Array.from(byList, ([number, partitions]) => ({
    owners: owners[number] ?? [],
    partitionSteps: stepsOf(partitions),
  }));
}

function stepsOf(ascending: readonly number[]): number[] {
  return ascending.map((partition, index) => partition - (ascending[index - 1] ?? 0));
}

/** Empty, and long enough for the partitions of the groups. */
function listsFor(lengthMin: number, groups: Groups): Uint16Array {
  const ends = groups.map(({ partitionSteps }) => partitionSteps.reduce((sum, step) => sum + step, 1));
  return new Uint16Array(Math.min(Math.max(lengthMin, ...ends), partitionsCount));
}

function setAll(lists: Uint16Array, partitionSteps: readonly number[], number: number): void {
  let partition = 0;
  for (const step of partitionSteps) lists[(partition += step)] = number;
}
