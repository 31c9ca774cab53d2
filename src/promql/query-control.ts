// The QueryControl of one query. It limits the samples that are in memory at one time and the memory of the whole query, and it stops the
// query. As in Prometheus, samples that are no longer in memory do not count.
import { mib, TimbalaError } from '../base/index.ts';
import type { QueryControl } from './queryable.ts';

export interface QueryLimits {
  /** Samples in memory at one time, those of the result included. Default 50 million, as Prometheus's query.max-samples. */
  readonly samplesMax?: number;
  /** Default 1 GiB. */
  readonly bytesMax?: number;
  /** Called for each batch of work, so it must be cheap. 'run': the query goes on. */
  readonly state?: () => 'run' | 'cancelled' | 'timeout';
}

export class LimitedQueryControl implements QueryControl {
  readonly bytesMax: number;
  readonly #samplesMax: number;
  readonly #state: () => 'run' | 'cancelled' | 'timeout';
  #samplesCount = 0;
  #bytesCount = 0;

  constructor(limits: QueryLimits = {}) {
    this.#samplesMax = limits.samplesMax ?? 50_000_000;
    this.bytesMax = limits.bytesMax ?? 1024 * mib;
    this.#state = limits.state ?? ((): 'run' => 'run');
  }

  check(): void {
    const state = this.#state();
    if (state === 'run') return;
    if (state === 'timeout') throw new TimbalaError('QUERY_TIMEOUT', 'query timed out in expression evaluation');
    throw new TimbalaError('QUERY_CANCELLED', 'query was canceled in expression evaluation');
  }

  /** If it throws, nothing was counted. */
  addSamples(count: number): void {
    if (count > 0 && this.#samplesCount + count > this.#samplesMax) {
      throw new TimbalaError(
        'QUERY_TOO_MANY_SAMPLES',
        'query processing would load too many samples into memory in query execution',
      );
    }
    this.#samplesCount += count;
  }

  /** If it throws, nothing was counted. */
  addBytes(count: number): void {
    if (count > 0 && this.#bytesCount + count > this.bytesMax) {
      const limit = `${Math.floor(this.bytesMax / mib)} MiB for intermediate results`;
      throw new TimbalaError(
        'QUERY_TOO_MUCH_MEMORY',
        `query processing would take more than ${limit}; narrow its selectors or its range`,
      );
    }
    this.#bytesCount += count;
  }
}

/** The control of a part of a query whose result may be dropped. It counts the memory of that part, so that it can release it. */
export class CountedControl implements QueryControl {
  readonly remainingMs?: () => number;
  readonly #control: QueryControl;
  #bytesCount = 0;

  constructor(control: QueryControl) {
    this.#control = control;
    if (control.remainingMs) this.remainingMs = () => control.remainingMs?.() ?? Infinity;
  }

  check(): void {
    this.#control.check();
  }

  addSamples(count: number): void {
    this.#control.addSamples(count);
  }

  addBytes(count: number): void {
    this.#control.addBytes(count);
    this.#bytesCount += count;
  }

  countRead(samplesCount: number): void {
    this.#control.countRead?.(samplesCount);
  }

  giveBack(): void {
    this.#control.addBytes(-this.#bytesCount);
    this.#bytesCount = 0;
  }
}
