// Describes what the wire kernel has refused: for each reason, the first series and the number of series and samples.
// The kernel has one record per reason (kernels/wire/rejections.ts).
import { present } from '../base/index.ts';
import { formatSeries } from './wire-series-text.ts';
import type { SymbolTexts } from './wire-symbols.ts';

/** A refused part of a request. The rest is accepted. */
export interface WireRejection {
  /** A stable code from `rejectionReasons`. */
  readonly reason: RejectionReason;
  /** The reason, with the name of the first series that was refused for it. */
  readonly text: string;
  /** That series, and for samples out of range the timestamp of its first one. */
  readonly series: string;
  readonly timestampMs: number;
  /** Number of refused series. For samples out of range, the number of series that have any. */
  readonly seriesCount: number;
  /** Number of samples that were refused for this reason. */
  readonly samplesCount: number;
}

/** In the kernel's order. */
export const rejectionReasons = [
  'OUT_OF_BOUNDS_OLD',
  'OUT_OF_BOUNDS_FUTURE',
  'LABEL_REFERENCE_INVALID',
  'METRIC_NAME_MISSING',
  'LABEL_NAME_EMPTY',
  'LABEL_NAME_INVALID',
  'LABEL_VALUE_INVALID',
  'LABEL_NAME_DUPLICATE',
  'LABELS_TOO_MANY',
  'LABEL_NAME_TOO_LONG',
  'LABEL_VALUE_TOO_LONG',
  'LABELS_TOO_LONG',
  'LABEL_RESERVED',
] as const;
export type RejectionReason = (typeof rejectionReasons)[number];

/** Limits for the labels of a series. kernels/wire/limits.ts has the same values. */
export const labelLimits = {
  countMax: 256,
  nameBytesMax: 1024,
  valueBytesMax: 65_536,
  /** Limit for the canonical bytes of all labels together. */
  seriesBytesMax: 131_072,
} as const;

// Record of a reason: series, samples, address and end of the series' message, address and length of the label name in
// question, then the timestamp as i64.
const recordBytes = 32;

/** Reads the kernel's records at `address`. `symbols`: for a request of remote write 2.0. */
export function readRejections(memory: ArrayBufferLike, address: number, symbols?: SymbolTexts): WireRejection[] {
  const rejections: WireRejection[] = [];
  const view = new DataView(memory);
  for (const [index, reason] of rejectionReasons.entries()) {
    const at = address + index * recordBytes;
    const seriesCount = view.getUint32(at, true);
    if (seriesCount === 0) continue;
    const message = slice(memory, view.getUint32(at + 8, true), view.getUint32(at + 12, true));
    const nameAt = view.getUint32(at + 16, true);
    const name = printable(slice(memory, nameAt, nameAt + view.getUint32(at + 20, true)));
    const timestampMs = Number(view.getBigInt64(at + 24, true));
    const series = formatSeries(message, symbols);
    const text = `series ${series}: ${why(reason, name, timestampMs)}`;
    rejections.push({ reason, text, series, timestampMs, seriesCount, samplesCount: view.getUint32(at + 4, true) });
  }
  return rejections;
}

function why(reason: RejectionReason, name: string, timestampMs: number): string {
  switch (reason) {
    case 'OUT_OF_BOUNDS_OLD':
      return `timestamp ${timestampMs} ms is older than the retention period; raise the time or the size in --retention`;
    case 'OUT_OF_BOUNDS_FUTURE':
      return `timestamp ${timestampMs} ms is too far in the future; check the unit of the times, and the clocks`;
    case 'LABEL_REFERENCE_INVALID':
      return 'its labels refer to symbols that the request does not have, or lack a value';
    case 'METRIC_NAME_MISSING':
      return 'the metric name is missing';
    case 'LABEL_NAME_EMPTY':
      return 'a label name is empty';
    case 'LABEL_NAME_INVALID':
      return `label name ${name} is not valid UTF-8`;
    case 'LABEL_VALUE_INVALID':
      return `the value of label ${name} is not valid UTF-8`;
    case 'LABEL_NAME_DUPLICATE':
      return `label name ${name} is there twice`;
    case 'LABELS_TOO_MANY':
      return `more than ${labelLimits.countMax} labels`;
    case 'LABEL_NAME_TOO_LONG':
      return `label name ${name} is longer than ${labelLimits.nameBytesMax} bytes`;
    case 'LABEL_VALUE_TOO_LONG':
      return `the value of label ${name} is longer than ${labelLimits.valueBytesMax} bytes`;
    case 'LABELS_TOO_LONG':
      return `its labels are longer than ${labelLimits.seriesBytesMax} bytes in all`;
    case 'LABEL_RESERVED':
      return `label name ${name} is reserved; give the label another name`;
  }
}

const namePrintedBytesMax = 128;
const lenient = new TextDecoder('utf-8', { ignoreBOM: true });

function slice(memory: ArrayBufferLike, start: number, end: number): Uint8Array {
  return new Uint8Array(memory, start, present(end, 'end') - start);
}

function printable(name: Uint8Array): string {
  return JSON.stringify(lenient.decode(name.subarray(0, namePrintedBytesMax)));
}
