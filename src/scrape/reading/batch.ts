// Samples of one target that are stored together: a scrape, or stale markers. They are held as chunks, each of which is a WriteRequest.
// Every sample repeats the labels of its target, so the chunks are often ten times as large as the answer, and compress very well.
import { discardUnlessPooled } from '../../base/index.ts';
import { packRequest, unpackRequest } from '../../wire/index.ts';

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
    return this.#isPacked ? unpackRequest(this.#bytes, this.plainBytes) : this.#bytes;
  }

  get #isPacked(): boolean {
    return this.sizeBytes < this.plainBytes;
  }

  packedCopy(): Uint8Array {
    return this.#isPacked ? new Uint8Array(this.#bytes) : packRequest(this.#bytes);
  }

  pack(): void {
    if (!this.#isPacked) this.#bytes = packed(this.#bytes) ?? this.#bytes;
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

/** Undefined if it saves nothing. */
function packed(request: Uint8Array): Uint8Array | undefined {
  const result = packRequest(request);
  return result.length < request.length ? result : undefined;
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

  /** For forwarding. `up` joins the last chunk, because alone it would cost nearly as much as one. */
  packedCopies(): Uint8Array[] {
    const last = this.chunks.at(-1);
    const { up } = this;
    if (!up) return this.chunks.map((chunk) => chunk.packedCopy());
    const joined = Buffer.concat(last ? [last.request, up] : [up]);
    const copies = [...this.chunks.slice(0, -1).map((chunk) => chunk.packedCopy()), packRequest(joined)];
    discardUnlessPooled(joined);
    return copies;
  }
}
