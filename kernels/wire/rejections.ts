// Refused series: for each reason, the number of series and samples, and the first series. src/wasm/wire-rejections.ts turns the records
// into messages. A record has 32 bytes: series, samples, message and its end, label name and its length, all u32, then the timestamp as
// i64.
import { rejectionsAddress } from './layout.ts';

export const outOfBoundsOld: u32 = 0;
export const outOfBoundsFuture: u32 = 1;
export const labelReferenceInvalid: u32 = 2;
export const metricNameMissing: u32 = 3;
export const labelNameEmpty: u32 = 4;
export const labelNameInvalid: u32 = 5;
export const labelValueInvalid: u32 = 6;
export const labelNameDuplicate: u32 = 7;
export const labelsTooMany: u32 = 8;
export const labelNameTooLong: u32 = 9;
export const labelValueTooLong: u32 = 10;
export const labelsTooLong: u32 = 11;
export const labelReserved: u32 = 12;
const reasonsCount: usize = 13;
const recordBytes: usize = 32;
export const rejectionsBytes: usize = reasonsCount * recordBytes;

export let hasRejections: bool = false;

export function clearRejections(): void {
  memory.fill(rejectionsAddress, 0, rejectionsBytes);
  hasRejections = false;
}

/** Counts one series and `samplesCount` of its samples under `reason`. Keeps the first one for the error message. */
export function reject(
  reason: u32,
  samplesCount: u32,
  message: usize,
  messageEnd: usize,
  nameAt: usize,
  nameBytes: u32,
  timestampMs: i64,
): void {
  const record = rejectionsAddress + <usize>reason * recordBytes;
  const seriesCount = load<u32>(record);
  store<u32>(record, seriesCount + 1);
  store<u32>(record, load<u32>(record, 4) + samplesCount, 4);
  if (seriesCount > 0) return;
  hasRejections = true;
  store<u32>(record, message, 8);
  store<u32>(record, messageEnd, 12);
  store<u32>(record, nameAt, 16);
  store<u32>(record, nameBytes, 20);
  store<i64>(record, timestampMs, 24);
}
