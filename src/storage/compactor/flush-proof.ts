// The balance of a flush: the hashes that the head has added up as it took the samples are those of the parts, and of what was deleted
// or has lost against another value.
import { decodeLabels, SampleBuffer, standsForBodies } from '../../model/index.ts';
import { type HeadReader, sumGroupsCount } from '../../wasm/index.ts';
import { type Balance, Mismatch, nameOf, namesText } from '../part/index.ts';

/** `balance` has all but the head. `leftOut`: the groups of partitions that were not flushed. Throws Mismatch. */
export function settleFlush(balance: Balance, reader: HeadReader, slot: number, leftOut: ReadonlySet<number>): void {
  const { sum, ofGroups } = reader.generationSums(slot);
  if (leftOut.size > 0 || balance.total !== sum) {
    for (const [partition, own] of balance.sums) {
      const group = partition % sumGroupsCount;
      ofGroups[group] = (ofGroups[group] as number) - Number(BigInt.asUintN(32, own));
    }
    // The number of a group is also one of its partitions.
    const groups = [...ofGroups.keys()].filter((group) => ofGroups[group] !== 0 && !leftOut.has(group));
    if (groups.length > 0 || leftOut.size === 0) {
      const names = refsIn(reader, slot, new Set(groups)).subarray(0, 4);
      const reason = 'the new data files do not match the samples that the node has received';
      throw new Mismatch(
        'source',
        reason + namesText(Array.from(names, (ref) => nameOf(reader.labelBytes(ref)))),
        groups,
      );
    }
  }
  if (balance.lackingCount > 0 && balance.lackingCount > lackingCountOf(reader, slot))
    throw new Mismatch('source', 'histograms or exemplars got lost', balance.withLacking);
}

/** The series of a frozen generation in some groups of partitions. */
export function refsIn(reader: HeadReader, slot: number, groups: ReadonlySet<number>): Uint32Array {
  const refs = reader.sortedRefs(slot);
  const partitions = reader.partitions(refs);
  return refs.filter((_, index) => groups.has((partitions[index] as number) % sumGroupsCount));
}

/** Samples that have arrived without their body. Repair brings them from members whose parts lack it. */
function lackingCountOf(reader: HeadReader, slot: number): number {
  const { minMs, maxMs } = reader.generationStats(slot);
  const samples = new SampleBuffer();
  let count = 0;
  for (const ref of reader.sortedRefs(slot)) {
    if (!standsForBodies(decodeLabels(reader.labelBytes(ref)))) continue;
    samples.clear();
    reader.readSeries(slot, ref, minMs, maxMs, samples);
    const withBody = new Set(reader.bodies(slot, ref, minMs, maxMs).map(({ timestampMs }) => timestampMs));
    count += samples.timestampsMs.subarray(0, samples.count).filter((timeMs) => !withBody.has(timeMs)).length;
  }
  return count;
}
