// Sets of partitions as plans have them: a bit each. Undefined stands for no partition.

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

export const areEqual = (first: Uint8Array, second: Uint8Array): boolean => Buffer.compare(first, second) === 0;

/** Returns a copy, even if it is empty. */
export function without(bitmap: Uint8Array, partitions: Uint16Array): Uint8Array {
  const rest = bitmap.slice();
  for (const partition of partitions) rest[partition >> 3] = (rest[partition >> 3] as number) & ~(1 << (partition & 7));
  return rest;
}
