// Sets of partitions as plans have them: a bit each. Undefined stands for no partition.
import { holdsPartition } from '../../base/index.ts';

export const intersection = (first: Uint8Array, second: Uint8Array): Uint8Array | undefined => masked(first, second, 0);
export const difference = (first: Uint8Array, second: Uint8Array): Uint8Array | undefined =>
  masked(first, second, 0xff);

function masked(bitmap: Uint8Array, mask: Uint8Array, inverted: number): Uint8Array | undefined {
  const result = new Uint8Array(bitmap.length);
  let any = 0;
  for (let i = 0; i < bitmap.length; i++) any |= result[i] = (bitmap[i] as number) & ((mask[i] ?? 0) ^ inverted);
  return any === 0 ? undefined : result;
}

export function* partitionsIn(bitmap: Uint8Array): Generator<number> {
  for (const [index, byte] of bitmap.entries()) {
    for (let bit = 0; bit < 8; bit++) if ((byte & (1 << bit)) !== 0) yield index * 8 + bit;
  }
}

/** Changes a bitmap that others may be using. It is copied when a bit differs for the first time. */
export class CopiedOnWrite {
  bitmap: Uint8Array;
  /** The number of partitions in it. */
  count: number;
  #isCopy = false;

  constructor({ bitmap, count }: Pick<CopiedOnWrite, 'bitmap' | 'count'>) {
    this.bitmap = bitmap;
    this.count = count;
  }

  set(partition: number, isHeld: boolean): void {
    if (holdsPartition(this.bitmap, partition) === isHeld) return;
    if (!this.#isCopy) [this.bitmap, this.#isCopy] = [this.bitmap.slice(), true];
    this.bitmap[partition >> 3] = (this.bitmap[partition >> 3] as number) ^ (1 << (partition & 7));
    this.count += isHeld ? 1 : -1;
  }
}
