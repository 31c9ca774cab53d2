// The age of the samples that senders write: `max_sample_age` of the limits closes the past, and older samples that are stored are counted
// for the audit log. Only the node that gets a request judges it. Owners store what they are sent.
import { dayMs, retentionText } from '../../base/index.ts';
import type { Limits } from '../../limits/index.ts';
import {
  type ClosedPast,
  decodeLabels,
  defaultTenant,
  tenantLabel,
  valueKindLabel,
  type WriteTerms,
} from '../../model/index.ts';
import { rejectedRef, type SampleBatch } from '../../wasm/index.ts';
import type { PastSamples } from '../contracts.ts';
import type { LiveHead } from '../head/generations.ts';

/** A sample of this age counts as a change of the past. */
const pastAgeMs = 7 * dayMs;

/** What a request's age is judged by. */
export interface AgeBounds {
  /** Undefined: the sender may write as far back as the retention reaches. */
  readonly closed: ClosedPast | undefined;
  /** Older samples are counted. Undefined for what the node itself writes. */
  readonly pastBeforeMs: number | undefined;
}

/**
 * The limit counts from `presentMs`, so that a wrong clock refuses nothing. The audit counts from the clock: a store whose senders have
 * stopped would otherwise let its last week be rewritten unnoticed.
 */
export function ageBoundsOf(terms: WriteTerms, limits: Limits | undefined, ownMs: number): AgeBounds {
  const { sender, tenant = defaultTenant, nowMs = ownMs, presentMs = nowMs, fromMs = -Infinity } = terms;
  const pastBeforeMs = sender && nowMs - pastAgeMs;
  const ageMs = limits?.tenants.get(tenant)?.sampleAgeMsMax ?? limits?.sampleAgeMsMax ?? Infinity;
  const beforeMs = Math.floor(presentMs - ageMs);
  if (!sender?.isAgeLimited || beforeMs <= fromMs) return { closed: undefined, pastBeforeMs };
  const reason = `older than max_sample_age of the limits, which is ${retentionText(ageMs)}; older samples need the role import`;
  return { closed: { beforeMs, reason }, pastBeforeMs };
}

/** The rows of a batch are those of samples, then those of start timestamps, and then those of exemplars. */
export interface RowKinds {
  readonly firstStartRow: number;
  readonly firstExemplarRow: number;
}

/** Reads the halves of each timestamp, because this runs for every sample of every write, and a BigInt may be allocated. */
function hasBefore({ buffer, byteOffset, length }: BigInt64Array, beforeMs: number): boolean {
  const halves = new Int32Array(buffer, byteOffset, 2 * length);
  for (let at = 0; at < halves.length; at += 2)
    if ((halves[at + 1] as number) * 2 ** 32 + ((halves[at] as number) >>> 0) < beforeMs) return true;
  return false;
}

/** Undefined if nothing is stored before `beforeMs`. */
export function pastSamplesIn(
  { refs, samplesEnd, timestampsMs }: SampleBatch,
  { firstStartRow, firstExemplarRow }: RowKinds,
  beforeMs: number,
  { reader }: LiveHead,
): PastSamples | undefined {
  // Nearly all requests end here.
  if (!hasBefore(timestampsMs, Math.floor(beforeMs))) return undefined;
  const boundMs = BigInt(Math.floor(beforeMs));
  let [samplesCount, exemplarsCount, oldestMs, oldestRef] = [0, 0, boundMs, rejectedRef];
  for (let row = 0; row < refs.length; row++) {
    const [ref, end] = [refs[row] as number, samplesEnd[row] as number];
    if (ref >= rejectedRef || (row >= firstStartRow && row < firstExemplarRow)) continue;
    for (let i = samplesEnd[row - 1] ?? 0; i < end; i++) {
      const timestampMs = timestampsMs[i] as bigint;
      if (timestampMs >= boundMs) continue;
      if (row < firstStartRow) samplesCount++;
      else exemplarsCount++;
      if (timestampMs < oldestMs) [oldestMs, oldestRef] = [timestampMs, ref];
    }
  }
  if (oldestRef === rejectedRef) return undefined;
  const series = String(decodeLabels(reader.labelBytes(oldestRef)).without(valueKindLabel, tenantLabel));
  return { samplesCount, exemplarsCount, oldestMs: Number(oldestMs), series };
}
