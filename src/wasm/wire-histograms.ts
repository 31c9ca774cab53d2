// Reads the wire kernel's records of the native histograms in a request (kernels/wire/columns.ts).
import { rejectedRef } from './head-contract.ts';

/** A native histogram as it is stored (docs/formats/histograms.md). */
export interface ConvertedHistogram {
  /** The canonical bytes, as a copy. */
  readonly encoded: Uint8Array;
  readonly standInBits: bigint;
}

/** A native histogram as the sender encoded it. */
export interface SentHistogram {
  /** Row of the series in the batch. */
  readonly row: number;
  readonly timestampMs: bigint;
  /** The Histogram message as a view. Both versions of remote write have the same fields. */
  readonly message: Uint8Array;
  /** Undefined unless it is valid, has integer counts, and is in the form that senders usually write. */
  readonly converted: ConvertedHistogram | undefined;
}

export interface HistogramsOfRow {
  readonly count: number;
  readonly staleCount: number;
}

// Record of a histogram: row, address of its message (0 for a stale marker), end of the message, length of
// its canonical bytes (0 if it was not converted), timestamp, stand-in.
export const histogramBytes = 32;
const histogramLengthOffset = 12;
const histogramTimestampOffset = 16;
const histogramStandInOffset = 24;

/** Leaves out the series without a reference. `copied`: the canonical bytes of all converted histograms. */
export function readHistograms(
  view: DataView,
  refs: Uint32Array,
  copied: ArrayBufferLike,
): { readonly sent: readonly SentHistogram[]; readonly staleCount: number } {
  const sent: SentHistogram[] = [];
  let staleCount = 0;
  for (let at = 0, copiedEnd = 0; at < view.byteLength; at += histogramBytes) {
    const row = view.getUint32(at, true);
    const length = view.getUint32(at + histogramLengthOffset, true);
    copiedEnd += length;
    if ((refs[row] as number) >= rejectedRef) continue;
    const start = view.getUint32(at + 4, true);
    if (start === 0) {
      staleCount++;
      continue;
    }
    const timestampMs = view.getBigInt64(at + histogramTimestampOffset, true);
    const message = new Uint8Array(view.buffer, start, view.getUint32(at + 8, true) - start);
    const standInBits = view.getBigUint64(at + histogramStandInOffset, true);
    const converted =
      length === 0 ? undefined : { encoded: new Uint8Array(copied, copiedEnd - length, length), standInBits };
    sent.push({ row, timestampMs, message, converted });
  }
  return { sent, staleCount };
}

export function countHistograms(view: DataView): Map<number, HistogramsOfRow> {
  const byRow = new Map<number, HistogramsOfRow>();
  for (let at = 0; at < view.byteLength; at += histogramBytes) {
    const row = view.getUint32(at, true);
    const { count = 0, staleCount = 0 } = byRow.get(row) ?? {};
    byRow.set(row, { count: count + 1, staleCount: staleCount + Number(view.getUint32(at + 4, true) === 0) });
  }
  return byRow;
}
