// The binding of the rows kernel, which computes a selector, `irate`, `rate` or `increase` of one series at all steps. An instance belongs
// to one thread, and keeps nothing between calls.

/** Must equal `initialMemory` in scripts/build-kernels.mjs. */
const pagesCount = 3;
/** The most samples, and steps. The kernel has the same limit, the same addresses and the same numbers of functions. */
const lengthMax = 2048;
const columnAt = (index: number): number => 1024 + index * (8 * lengthMax + 64);
const functionNumbers = { last: 0, irate: 1, increase: 2 };
/** Up to this length, to copy a whole buffer costs less than to make a view of its samples. */
const wholeLengthMax = 512;

interface RowsExports {
  fillRow(
    functionNumber: number,
    count: number,
    stepsCount: number,
    firstEndMs: number,
    stepMs: number,
    rangeMs: number,
    divisor: number,
  ): number;
}

/** src/promql/operators/kernel-rows.ts describes these. */
interface EvenWindows {
  readonly function: keyof typeof functionNumbers;
  readonly firstEndMs: number;
  readonly stepMs: number;
  readonly rangeMs: number;
  readonly divisor: number;
}

export class RowsKernel {
  readonly #exports: RowsExports;
  readonly #times: Float64Array;
  readonly #values: Float64Array;
  /** As long as the last row. */
  #results: Float64Array = new Float64Array();
  #presence: Uint8Array = new Uint8Array();

  constructor(module: WebAssembly.Module) {
    const memory = new WebAssembly.Memory({ initial: pagesCount });
    this.#exports = new WebAssembly.Instance(module, { env: { memory } }).exports as unknown as RowsExports;
    this.#times = new Float64Array(memory.buffer, columnAt(0), lengthMax);
    this.#values = new Float64Array(memory.buffer, columnAt(1), lengthMax);
  }

  /** The samples must have no stale marker. Returns false, and leaves the row as it is, if they are too many or the counter has a reset. */
  fillRow(
    row: { readonly values: Float64Array; readonly presence: Uint8Array; presentCount: number },
    { timestampsMs, values, count }: { timestampsMs: Float64Array; values: Float64Array; count: number },
    { function: name, firstEndMs, stepMs, rangeMs, divisor }: EvenWindows,
  ): boolean {
    const stepsCount = row.values.length;
    if (count === 0 || count > lengthMax || stepsCount > lengthMax) return false;
    const isShort = timestampsMs.length <= wholeLengthMax;
    this.#times.set(isShort ? timestampsMs : timestampsMs.subarray(0, count));
    this.#values.set(isShort ? values : values.subarray(0, count));
    const number = functionNumbers[name];
    const presentCount = this.#exports.fillRow(number, count, stepsCount, firstEndMs, stepMs, rangeMs, divisor);
    if (presentCount < 0) return false;
    if (this.#results.length !== stepsCount) {
      this.#results = new Float64Array(this.#times.buffer, columnAt(2), stepsCount);
      this.#presence = new Uint8Array(this.#times.buffer, columnAt(3), stepsCount);
    }
    row.values.set(this.#results);
    if (presentCount < stepsCount || row.presentCount < stepsCount) row.presence.set(this.#presence);
    row.presentCount = presentCount;
    return true;
  }
}
