// Tells a request that is too large for any head from one that has met a full head. Only the second gets 503: a sender repeats that for
// ever, and loses all that waits behind it.
import { hasCode, mib, TimbalaError } from '../../base/index.ts';
import { ScratchFull } from '../../wasm/index.ts';
import type { LiveHead } from '../head/generations.ts';

/** A request that takes this fraction of an empty head will not fit into the next head either. */
const requestFractionMax = 0.5;
/** A flush may leave this much, because a head with a smaller registry is only replaced when it is full (generations.ts). */
const nearlyEmptyFraction = 0.35;

export interface HeadUse {
  readonly bytes: number;
  readonly fullestFraction: number;
}

export const useOf = ({ head }: LiveHead): HeadUse => ({
  bytes: head.stats().bytes,
  fullestFraction: head.fullestFraction,
});

export const differenceOf = (a: HeadUse, b: HeadUse): HeadUse => ({
  bytes: a.bytes - b.bytes,
  fullestFraction: a.fullestFraction - b.fullestFraction,
});

/** WIRE_TOO_LARGE, if `error` says that the head is full and that is due to the request. `before`: the use without the request. */
export function permanentRefusal(error: unknown, { head }: LiveHead, before: HeadUse): TimbalaError | undefined {
  if (!hasCode(error, 'HEAD_MEMORY_FULL') || error instanceof ScratchFull) return undefined;
  const { bytes, bytesMax } = head.stats();
  if (bytes - before.bytes < requestFractionMax * bytesMax && before.fullestFraction > nearlyEmptyFraction)
    return undefined;
  const need = `the series of one request do not fit into the ${Math.floor(bytesMax / mib)} MiB for recent samples`;
  return new TimbalaError('WIRE_TOO_LARGE', `${need}; send fewer at once, or give the node more --memory`);
}
