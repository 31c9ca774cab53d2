// Samples of one target that are stored together: a scrape, or stale markers. They are held as chunks, each of which is a WriteRequest.
// Every sample repeats the labels of its target, so the chunks are often ten times as large as the answer, and compress very well.
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { discardUnlessPooled, kib } from '../../base/index.ts';

const packOptions = { params: { [constants.ZSTD_c_compressionLevel]: 1 } };

/** Holds a WriteRequest in a buffer of its own. */
export class SampleChunk {
  /** Without compression. */
  readonly plainBytes: number;
  #bytes: Uint8Array;

  /** Takes a copy. */
  constructor(request: Uint8Array, isPacked: boolean) {
    this.plainBytes = request.length;
    this.#bytes = (isPacked && packed(request)) || copyOf(request);
  }

  get sizeBytes(): number {
    return this.#bytes.length;
  }

  get request(): Uint8Array {
    const isPacked = this.sizeBytes < this.plainBytes;
    return isPacked ? zstdDecompressSync(this.#bytes, { chunkSize: this.plainBytes + kib }) : this.#bytes;
  }

  pack(): void {
    if (this.sizeBytes === this.plainBytes) this.#bytes = packed(this.#bytes) ?? this.#bytes;
  }

  discard(): void {
    discardUnlessPooled(this.#bytes);
  }
}

function copyOf(bytes: Uint8Array): Uint8Array {
  const copy = Buffer.allocUnsafeSlow(bytes.length);
  copy.set(bytes);
  return copy;
}

/** Undefined if it saves nothing. The result of zlib is part of a larger buffer. */
function packed(request: Uint8Array): Uint8Array | undefined {
  const result = zstdCompressSync(request, packOptions);
  return result.length < request.length ? copyOf(result) : undefined;
}

export class ScrapeBatch {
  readonly chunks: SampleChunk[] = [];
  /** A WriteRequest with the one sample of `up` that the node has made for the target. */
  up: Uint8Array | undefined;
  readonly #demand: (bytes: number) => void;
  #plainBytesLeft: number;

  /** Chunks after the first `plainBytesMax` are compressed. `demand` is called with the size of each, and may throw. */
  constructor(plainBytesMax: number, demand: (bytes: number) => void = () => {}) {
    this.#plainBytesLeft = plainBytesMax;
    this.#demand = demand;
  }

  /** Takes a copy. */
  readonly add = (request: Uint8Array): void => {
    const chunk = new SampleChunk(request, (this.#plainBytesLeft -= request.length) < 0);
    this.#demand(chunk.sizeBytes);
    this.chunks.push(chunk);
  };

  /** Takes a copy. */
  readonly setUp = (request: Uint8Array): void => {
    this.up = new Uint8Array(request);
  };
}
