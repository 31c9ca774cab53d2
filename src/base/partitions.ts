// How samples are divided among nodes and compared: by partition (the first 16 bits of a series' fingerprint) and by
// aligned windows of time. The kernels, the files on disk and the protocols use the same numbers.
import { hourMs } from './units.ts';

export const partitionsCount = 65_536;
/** Size of a bitmap of partitions. */
export const partitionsBytes = partitionsCount / 8;
export const windowMs = 2 * hourMs;

/** Whether a bitmap of partitions contains `partition`. */
export function holdsPartition(bitmap: Uint8Array, partition: number): boolean {
  return (((bitmap[partition >> 3] as number) >> (partition & 7)) & 1) === 1;
}

export function addPartition(bitmap: Uint8Array, partition: number): void {
  bitmap[partition >> 3] = (bitmap[partition >> 3] as number) | (1 << (partition & 7));
}
