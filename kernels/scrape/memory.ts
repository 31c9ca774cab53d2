// The memory of the scrape kernel. After the fixed areas comes what one answer needs. It is freed as a whole before the next answer.
import { rawHashKeyBytes } from '../common/raw-hash.ts';
import { growTo } from './host.ts';

/** Random bytes: the key of the raw hash, 16 for longer texts, and 8 for tables. */
export const keyAddress: usize = 4096;
export const longKeyAddress: usize = keyAddress + rawHashKeyBytes;
export const tableKeyAddress: usize = longKeyAddress + 16;
export const digestAddress: usize = 12288;

/** For the bytes of one argument. */
export const scratchAddress: usize = 16384;
export const scratchBytes: usize = 256 * 1024;

export const outputAddress: usize = scratchAddress + scratchBytes;
/** The output is handed over at this size. One more message fits: its own labels, the common ones, and a histogram. */
export const outputBytesUsual: usize = 256 * 1024;
const heapAddress: usize = outputAddress + outputBytesUsual + 3 * scratchBytes + 64;

/** Vectors are loaded past the end of a text. */
const overreadBytes: u64 = 64;

let heapEnd: usize = heapAddress;
/** Each answer asks anew, so that what it may take does not depend on the answers before it. */
let grantedBytes: f64 = 0;

export function freeAll(granted: f64): void {
  heapEnd = heapAddress;
  grantedBytes = granted;
}

/** The bytes are not cleared. */
export function allocate(bytesCount: usize): usize {
  const start = heapEnd;
  const needed = <f64>(<u64>start + <u64>bytesCount + overreadBytes);
  if (needed > grantedBytes) grantedBytes = growTo(needed);
  heapEnd += bytesCount;
  return start;
}
