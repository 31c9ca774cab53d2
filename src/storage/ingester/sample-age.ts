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

/** The oldest and the newest timestamp; ∞ and −∞ if there are none. */
export interface TimeSpan {
  readonly oldestMs: number;
  readonly newestMs: number;
}

/** Leaves out the rows of refused series. It reads the timestamps in halves, because a bigint for each would be allocated. */
export function timeSpanOf({ refs, samplesEnd, timestampsMs }: SampleBatch): TimeSpan {
  const halves = new Int32Array(timestampsMs.buffer, timestampsMs.byteOffset, 2 * timestampsMs.length);
  let oldestMs = Number.POSITIVE_INFINITY;
  let newestMs = Number.NEGATIVE_INFINITY;
  for (let row = 0, at = 0; row < refs.length; row++) {
    const end = samplesEnd[row] as number;
    if ((refs[row] as number) >= rejectedRef) at = end;
    for (; at < end; at++) {
      const timeMs = (halves[2 * at + 1] as number) * 2 ** 32 + ((halves[2 * at] as number) >>> 0);
      if (timeMs < oldestMs) oldestMs = timeMs;
      if (timeMs > newestMs) newestMs = timeMs;
    }
  }
  return { oldestMs, newestMs };
}

/** Undefined if nothing is stored before `beforeMs`. */
export function pastSamplesIn(
  { refs, samplesEnd, timestampsMs }: SampleBatch,
  { firstStartRow, firstExemplarRow }: RowKinds,
  beforeMs: number,
  { reader }: LiveHead,
): PastSamples | undefined {
  const boundMs = BigInt(Math.floor(beforeMs));
  let samplesCount = 0;
  let exemplarsCount = 0;
  let oldestMs = boundMs;
  let oldestRef = rejectedRef;
  for (let row = 0; row < refs.length; row++) {
    const ref = refs[row] as number;
    const end = samplesEnd[row] as number;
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
