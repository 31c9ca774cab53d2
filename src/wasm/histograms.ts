// The binding of the histograms kernel, which compares and subtracts native histograms in their canonical bytes. An instance belongs to one
// thread. It keeps nothing between calls, and results are the caller's.

/** Must equal the value in the kernel. */
const inputBytesMax = 16 * 1024;
/** Must equal `initialMemory` in scripts/build-kernels.mjs. */
const pagesCount = 7;

interface HistogramsExports {
  inputAddress(): number;
  outputAddress(): number;
  read(length: number): number;
  hasGrown(): number;
  subtractSide(isNegative: 0 | 1): number;
  subtractZeroCounts(): number;
}

interface Side {
  readonly indexes: readonly number[];
  readonly counts: readonly number[];
}

const emptySide: Side = { indexes: [], counts: [] };

export class HistogramsKernel {
  readonly #exports: HistogramsExports;
  readonly #input: Uint8Array;
  readonly #output: Float64Array;
  /** Results are gathered here and then copied, because arrays that grow would be made several times. The counts are doubles. */
  readonly #indexes = [0];
  readonly #counts = [0.5];

  constructor(module: WebAssembly.Module) {
    const memory = new WebAssembly.Memory({ initial: pagesCount });
    this.#exports = new WebAssembly.Instance(module, { env: { memory } }).exports as unknown as HistogramsExports;
    this.#input = new Uint8Array(memory.buffer, this.#exports.inputAddress(), inputBytesMax);
    this.#output = new Float64Array(memory.buffer, this.#exports.outputAddress());
  }

  /**
   * True if these are counters of one resolution, and no count of one is lower than in the one before. False also for float counts, custom
   * bounds, and thousands of buckets.
   */
  haveOnlyGrown(encoded: readonly Uint8Array[]): boolean {
    return encoded.every((bytes, i) => this.#read(bytes) && (i === 0 || this.#exports.hasGrown() !== 0));
  }

  /** The growth between two histograms for which `haveOnlyGrown` holds, without empty buckets. */
  subtract(last: Uint8Array, first: Uint8Array): { zeroCount: number; positive: Side; negative: Side } {
    this.#read(first);
    this.#read(last);
    return { zeroCount: this.#exports.subtractZeroCounts(), positive: this.#side(0), negative: this.#side(1) };
  }

  #read(bytes: Uint8Array): boolean {
    if (bytes.length > inputBytesMax) return false;
    this.#input.set(bytes);
    return this.#exports.read(bytes.length) !== 0;
  }

  #side(isNegative: 0 | 1): Side {
    const length = this.#exports.subtractSide(isNegative);
    if (length === 0) return emptySide;
    const indexes = this.#indexes;
    const counts = this.#counts;
    for (let i = 0; i < length; i++) {
      indexes[i] = (this.#output[2 * i] as number) | 0;
      counts[i] = this.#output[2 * i + 1] as number;
    }
    return { indexes: indexes.slice(0, length), counts: counts.slice(0, length) };
  }
}
