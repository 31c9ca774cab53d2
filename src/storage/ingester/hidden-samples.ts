// Leaves the samples out of a batch that tombstones would hide.
import { decodeLabels, type Labels } from '../../model/index.ts';
import { rejectedRef, type SampleBatch } from '../../wasm/index.ts';
import type { LiveHead } from '../head/generations.ts';
import { isDeleted, type TombstoneIndex } from '../tombstones.ts';

/** The columns without samples in deleted ranges. Deletes are rare, so this copies only if there is something to leave out. */
export function withoutDeleted(
  columns: SampleBatch,
  { reader }: LiveHead,
  tombstones: TombstoneIndex,
): { readonly kept: SampleBatch; readonly droppedCount: number; readonly firstDropped: string | undefined } {
  const { refs, samplesEnd, timestampsMs, valueBits } = columns;
  const [minMs, maxMs] = [BigInt(tombstones.minMs), BigInt(tombstones.maxMs)];
  // Most new samples are newer than all deleted ranges.
  if (!timestampsMs.some((timestampMs) => timestampMs >= minMs && timestampMs <= maxMs)) {
    return { kept: columns, droppedCount: 0, firstDropped: undefined };
  }
  const kept: number[] = [];
  const keptEnd = new Uint32Array(refs.length);
  let firstDropped: string | undefined;
  let first = 0;
  for (let row = 0; row < refs.length; row++) {
    const ref = refs[row] as number;
    const end = samplesEnd[row] as number;
    const labels = (): Labels => decodeLabels(reader.labelBytes(ref));
    const intervals = ref < rejectedRef ? tombstones.intervals(reader.fingerprint(ref), labels) : [];
    for (let i = first; i < end; i++) {
      const timestampMs = Number(timestampsMs[i]);
      if (isDeleted(timestampMs, intervals)) {
        firstDropped ??= `series ${labels()}: the sample at ${timestampMs} is in a deleted range`;
      } else kept.push(i);
    }
    keptEnd[row] = kept.length;
    first = end;
  }
  if (firstDropped === undefined) return { kept: columns, droppedCount: 0, firstDropped };
  const keptTimestampsMs = new BigInt64Array(kept.length);
  const keptBits = new BigUint64Array(kept.length);
  for (const [at, index] of kept.entries()) {
    keptTimestampsMs[at] = timestampsMs[index] as bigint;
    keptBits[at] = valueBits[index] as bigint;
  }
  return {
    kept: { refs: refs.slice(), samplesEnd: keptEnd, timestampsMs: keptTimestampsMs, valueBits: keptBits },
    droppedCount: timestampsMs.length - kept.length,
    firstDropped,
  };
}
