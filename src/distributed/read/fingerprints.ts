// Reads the result of `fingerprintsOf`. With it, a read of a cluster needs no labels while the copies agree.

export const fingerprintWords = 4;

export const partitionAt = (fingerprints: Int32Array, index: number): number =>
  (fingerprints[fingerprintWords * index] as number) & 0xffff;
