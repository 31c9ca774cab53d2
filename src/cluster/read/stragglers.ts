// Finds the member that holds up a read: it alone is still awaited, and takes several times as long as all the rest did. A fixed
// delay would not do, because it would begin every heavy query again.
//
// A read without a member is dearer for all others, and one late answer is usually a pause or a cold cache. So a member that has not
// been late recently gets more time.
import type { Clock, Timer } from '../../ports/index.ts';
import type { NodeName } from '../contracts.ts';
import type { ClusterTiming } from '../timing.ts';

const slownessMin = 3;

/** Sees what one step of a read waits for. */
export interface StragglerWatch {
  /** Returns `answer`. Without a name, the step waits for the reading node itself. */
  awaiting<Result>(answer: Promise<Result>, name?: NodeName): Promise<Result>;
  /** Resolves if the step should go on without a member. */
  readonly straggler: Promise<NodeName>;
  end(): void;
}

export class Stragglers {
  readonly #clock: Clock;
  readonly #timing: ClusterTiming;
  readonly #lateAtMs = new Map<NodeName, number>();
  #current: { readonly name: NodeName; readonly untilMs: number } | undefined;

  constructor(clock: Clock, timing: ClusterTiming) {
    this.#clock = clock;
    this.#timing = timing;
  }

  /** The straggler of the last seconds. There is one at a time: if several members are slow, none is worth skipping. */
  get current(): NodeName | undefined {
    return this.#current && this.#current.untilMs > this.#clock.monotonicMs() ? this.#current.name : undefined;
  }

  /** `maySkip`: whether the result would be complete without this member. */
  watch(maySkip: (name: NodeName) => boolean): StragglerWatch {
    const beganMs = this.#clock.monotonicMs();
    const found = Promise.withResolvers<NodeName>();
    const awaited = new Map<NodeName | undefined, number>();
    let timer: Timer | undefined;
    let isOver = false;
    const giveUp = (name: NodeName): void => {
      if ((this.current ?? name) !== name || !maySkip(name)) return;
      this.#current = { name, untilMs: this.#clock.monotonicMs() + this.#timing.doubtMs };
      found.resolve(name);
    };
    const count = (name: NodeName | undefined, change: number): void => {
      awaited.set(name, (awaited.get(name) ?? 0) + change);
      if (awaited.get(name) === 0) awaited.delete(name);
      timer?.cancel();
      const [last] = awaited.keys();
      timer = isOver || awaited.size > 1 || last === undefined ? undefined : this.#whenLate(last, beganMs, giveUp);
    };
    return {
      straggler: found.promise,
      awaiting: (answer, name) => {
        const answered = (): void => count(name, -1);
        count(name, 1);
        answer.then(answered, answered);
        return answer;
      },
      end: () => {
        isOver = true;
        timer?.cancel();
      },
    };
  }

  #whenLate(name: NodeName, beganMs: number, giveUp: (name: NodeName) => void): Timer {
    const clock = this.#clock;
    const { stragglerMsMin, firstStragglerMsMin, lateRememberedMs } = this.#timing;
    const patienceMs = Math.max(stragglerMsMin, slownessMin * (clock.monotonicMs() - beganMs));
    const wasLate = clock.monotonicMs() - (this.#lateAtMs.get(name) ?? Number.NEGATIVE_INFINITY) < lateRememberedMs;
    let timer = clock.setTimer(patienceMs, () => {
      this.#lateAtMs.set(name, clock.monotonicMs());
      // If it was this thread that paused, the answer is already waiting, and is read before another timer fires.
      timer = clock.setTimer(Math.max(1, wasLate ? 0 : firstStragglerMsMin - patienceMs), () => giveUp(name));
    });
    return { cancel: () => timer.cancel() };
  }
}
