// Writes a piece of a file that may grow to gigabytes. If such a file were only synced at its end, the disk would get all of it at once,
// and every write of a sender would wait behind that for the sync of the WAL.
import { mib } from '../base/index.ts';
import type { DiskFile } from '../ports/index.ts';

const syncStepBytes = 8 * mib;

/** The file must still be synced when it is complete. Throws the disk's errors, also those of a sync. */
export function writeLarge(file: DiskFile, bytes: Uint8Array, offset: number): void {
  file.write(bytes, offset);
  if ((offset % syncStepBytes) + bytes.length >= syncStepBytes) file.sync();
}
