// Limits the memory that all queries of one worker use together, in addition to the limit of each query. It counts
// array buffers, which the limit of the JavaScript heap does not include.
import { mib, TimbalaError } from '../../base/index.ts';
import { queryTimeoutMs } from '../bounds.ts';
import { LimitedQueryControl, type QueryControl, type QueryLimits } from '../../promql/index.ts';

export class QueryMemory {
  readonly bytesMax: number;
  readonly #giveUp: () => boolean;
  #bytes = 0;

  /** `giveUp` frees memory that is not strictly needed, such as a cache. It returns false if there is none. */
  constructor(bytesMax: number, giveUp: () => boolean = () => false) {
    this.bytesMax = bytesMax;
    this.#giveUp = giveUp;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** A negative `count` frees memory. If this throws QUERY_TOO_MUCH_MEMORY, nothing was added. */
  add(count: number): void {
    const isTooMuch = (): boolean => count > 0 && this.#bytes + count > this.bytesMax;
    while (isTooMuch() && this.#giveUp());
    if (isTooMuch()) {
      const others = 'this query and the other running queries would take more than';
      throw new TimbalaError(
        'QUERY_TOO_MUCH_MEMORY',
        `${others} ${Math.floor(this.bytesMax / mib)} MiB; try again later`,
      );
    }
    this.#bytes += count;
  }
}

interface SharedQueryLimits extends QueryLimits {
  readonly remainingMs?: () => number;
  readonly countRead?: (samplesCount: number) => void;
}

/** The limits of one query, which shares the memory of its worker with other queries. */
export class SharedQueryControl implements QueryControl {
  readonly #own: LimitedQueryControl;
  readonly #memory: QueryMemory;
  readonly remainingMs: () => number;
  readonly countRead: (samplesCount: number) => void;
  /** True if it has failed for the memory that other queries hold. */
  wasCrowded = false;
  #takenBytes = 0;

  constructor(limits: SharedQueryLimits, memory: QueryMemory) {
    this.#own = new LimitedQueryControl(limits);
    this.#memory = memory;
    this.remainingMs = limits.remainingMs ?? ((): number => queryTimeoutMs);
    this.countRead = limits.countRead ?? ((): void => {});
  }

  get bytesMax(): number {
    return this.#own.bytesMax;
  }

  check(): void {
    this.#own.check();
  }

  addSamples(count: number): void {
    this.#own.addSamples(count);
  }

  addBytes(count: number): void {
    this.#own.addBytes(count);
    try {
      this.#memory.add(count);
    } catch (error) {
      this.#own.addBytes(-count);
      this.wasCrowded = true;
      throw error;
    }
    this.#takenBytes += count;
  }

  /** Call this when the query has ended and its answer has been sent. */
  release(): void {
    this.#memory.add(-this.#takenBytes);
    this.#takenBytes = 0;
  }
}
