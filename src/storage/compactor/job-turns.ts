// Decides when each job that writes parts may run. Flushes go before merges, and a flush never waits for a merge, which can take hours: one
// writer is kept for flushes. With fewer than two writers, merges therefore run in the compactor's own thread.
import type { PartJob } from './writer-protocol.ts';

type Kind = PartJob['kind'];

export class JobTurns {
  /** Jobs of each kind that may run at the same time. */
  readonly countsMax: Readonly<Record<Kind, number>>;
  readonly #writersCount: number;
  readonly #running: Record<Kind, number> = { flush: 0, merge: 0 };
  readonly #waiting: Record<Kind, (() => void)[]> = { flush: [], merge: [] };

  constructor(writersCount: number) {
    this.#writersCount = writersCount;
    this.countsMax = { flush: Math.max(1, writersCount), merge: Math.max(1, writersCount - 1) };
  }

  /** False if such jobs run in the compactor's own thread. */
  hasWriter(kind: Kind): boolean {
    return this.#writersCount >= (kind === 'flush' ? 1 : 2);
  }

  /** Resolves when the job may run. Dispose of the result when it has ended. */
  async take(kind: Kind): Promise<Disposable> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#waiting[kind].push(resolve);
    this.#startWaiting();
    await promise;
    return {
      [Symbol.dispose]: () => {
        this.#running[kind]--;
        this.#startWaiting();
      },
    };
  }

  #startWaiting(): void {
    const running = this.#running;
    const hasRoom = (kind: Kind): boolean =>
      running[kind] < this.countsMax[kind] && running.flush + running.merge < Math.max(2, this.#writersCount);
    for (const kind of ['flush', 'merge'] as const) {
      while (this.#waiting[kind].length > 0 && hasRoom(kind)) {
        running[kind]++;
        this.#waiting[kind].shift()?.();
      }
    }
  }
}
