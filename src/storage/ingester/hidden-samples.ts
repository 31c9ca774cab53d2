// Leaves the samples out of a batch that deletes or retention by selector would hide. Both are rare, so a batch is copied only if there is
// something to leave out.
import { decodeLabels, type Labels, noHorizonMs } from '../../model/index.ts';
import { rejectedRef, type SampleBatch } from '../../wasm/index.ts';
import type { LimitRemedies } from '../active-series/limit-remedies.ts';
import type { LiveHead } from '../head/generations.ts';
import type { TimeInterval } from '../part/index.ts';
import type { Horizons } from '../retention/horizons.ts';
import { isDeleted, type TombstoneIndex } from '../tombstones.ts';

export interface Sifted {
  readonly kept: SampleBatch;
  readonly droppedCount: number;
  /** Names the first sample that was left out, and says why. */
  readonly firstDropped: string | undefined;
}

interface Hiding {
  /** No sample outside this range is hidden. */
  readonly range: TimeInterval;
  intervals(ref: number, labels: () => Labels): readonly TimeInterval[];
  why(labels: Labels): string;
}

export function withoutDeleted(columns: SampleBatch, live: LiveHead, tombstones: TombstoneIndex): Sifted {
  if (tombstones.isEmpty) return whole(columns);
  return without(columns, live, {
    range: { startMs: tombstones.minMs, endMs: tombstones.maxMs },
    intervals: (ref, labels) => tombstones.intervals(live.reader.fingerprint(ref), labels),
    why: () => 'is in a deleted range',
  });
}

export function withoutExpired(
  columns: SampleBatch,
  live: LiveHead,
  horizons: Horizons,
  remedies: LimitRemedies,
): Sifted {
  if (horizons.latestMs === noHorizonMs) return whole(columns);
  const before = (horizonMs: number): TimeInterval => ({ startMs: noHorizonMs, endMs: horizonMs - 1 });
  return without(columns, live, {
    range: before(horizons.latestMs),
    intervals: (_ref, labels) => [before(horizons.of(labels()))],
    why: (labels) => `is past the retention that the limits set for this series; ${remedies.ofExpired(labels)}`,
  });
}

const whole = (kept: SampleBatch): Sifted => ({ kept, droppedCount: 0, firstDropped: undefined });

function without(columns: SampleBatch, { reader }: LiveHead, hiding: Hiding): Sifted {
  const { refs, samplesEnd, timestampsMs, valueBits } = columns;
  const minMs = BigInt(hiding.range.startMs);
  const maxMs = BigInt(hiding.range.endMs);
  // Most new samples are newer than all that is hidden.
  if (!timestampsMs.some((timestampMs) => timestampMs >= minMs && timestampMs <= maxMs)) return whole(columns);
  const kept: number[] = [];
  const keptEnd = new Uint32Array(refs.length);
  let firstDropped: string | undefined;
  let first = 0;
  for (let row = 0; row < refs.length; row++) {
    const ref = refs[row] as number;
    const end = samplesEnd[row] as number;
    const labels = (): Labels => decodeLabels(reader.labelBytes(ref));
    const intervals = ref < rejectedRef ? hiding.intervals(ref, labels) : [];
    for (let i = first; i < end; i++) {
      const timestampMs = Number(timestampsMs[i]);
      if (isDeleted(timestampMs, intervals)) {
        firstDropped ??= `series ${labels()}: the sample at ${timestampMs} ${hiding.why(labels())}`;
      } else kept.push(i);
    }
    keptEnd[row] = kept.length;
    first = end;
  }
  if (firstDropped === undefined) return whole(columns);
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
