// WriteRequests that wait, in memory or on disk. Every sample repeats the labels of its target, so zstd makes them ten times smaller.
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { kib } from '../base/index.ts';

const packOptions = { params: { [constants.ZSTD_c_compressionLevel]: 1 } };

/** The result has a buffer of its own, of exactly its size. */
export const packRequest = (request: Uint8Array): Uint8Array<ArrayBuffer> =>
  new Uint8Array(zstdCompressSync(request, packOptions));

/** With enough `expectedBytes`, the result need not be put together from pieces. */
export const unpackRequest = (packed: Uint8Array, expectedBytes = 20 * packed.length): Uint8Array =>
  zstdDecompressSync(packed, { chunkSize: expectedBytes + kib });
