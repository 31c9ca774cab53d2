// Decides when each job of a piece worker runs, and in which thread. A thread runs one job at a time, and all jobs together have the
// memory of one index.
//
// The jobs of the oldest piece go first, so that its window is committed while the next ones travel. A job gets the first free thread, so
// a helper starts only if all threads before it are busy.

export interface TurnNeeds {
  /** Lower ranks go first. */
  readonly rank: number;
  readonly indexBytes: number;
  readonly mayUseHelper: boolean;
}

export interface PieceTurn extends Disposable {
  /** 0 is the piece worker's own thread; the others are its helpers. */
  readonly thread: number;
}

interface Waiting extends TurnNeeds {
  readonly begin: (turn: PieceTurn) => void;
}

export class PieceTurns {
  readonly #isBusy: boolean[];
  #freeIndexBytes: number;
  #waiting: Waiting[] = [];

  constructor(threadsCount: number, indexBytes: number) {
    this.#isBusy = Array.from({ length: threadsCount }, () => false);
    this.#freeIndexBytes = indexBytes;
  }

  get threadsCount(): number {
    return this.#isBusy.length;
  }

  /** Throws the reason of `signal`, if that aborts before the turn has come. */
  async take(needs: TurnNeeds, signal: AbortSignal): Promise<PieceTurn> {
    signal.throwIfAborted();
    const { promise, resolve, reject } = Promise.withResolvers<PieceTurn>();
    const waiting = { ...needs, begin: resolve };
    const giveUp = (): void => {
      this.#waiting = this.#waiting.filter((other) => other !== waiting);
      reject(signal.reason);
      this.#deal();
    };
    this.#waiting.splice(this.#waiting.findLastIndex(({ rank }) => rank <= needs.rank) + 1, 0, waiting);
    signal.addEventListener('abort', giveUp);
    this.#deal();
    return promise.finally(() => signal.removeEventListener('abort', giveUp));
  }

  #deal(): void {
    // Later jobs must not take the memory for which an earlier one waits.
    let isMemoryAwaited = false;
    this.#waiting = this.#waiting.filter(({ indexBytes, mayUseHelper, begin }) => {
      const thread = this.#isBusy.indexOf(false);
      const hasMemory = indexBytes === 0 || (!isMemoryAwaited && indexBytes <= this.#freeIndexBytes);
      isMemoryAwaited ||= !hasMemory;
      if (!hasMemory || thread < 0 || (thread > 0 && !mayUseHelper)) return true;
      begin(this.#occupy(thread, indexBytes));
      return false;
    });
  }

  #occupy(thread: number, indexBytes: number): PieceTurn {
    this.#isBusy[thread] = true;
    this.#freeIndexBytes -= indexBytes;
    const end = (): void => {
      this.#isBusy[thread] = false;
      this.#freeIndexBytes += indexBytes;
      this.#deal();
    };
    return { thread, [Symbol.dispose]: end };
  }
}
