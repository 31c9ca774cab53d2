// To *hedge* a member is to go on without it, although it has not failed. A read does that with a *straggler*: the only member that it
// still waits for, three times as long as it had taken until then. A fixed delay would begin every heavy query again.
//
// A read without a member is dearer for all others, and one late answer is usually a pause or a cold cache. So a member that has not been
// late recently gets more time. One member at most is hedged at a time: if several are slow, none is worth leaving out.
import type { Clock, Timer } from '../../ports/index.ts';
import type { NodeName } from '../contracts.ts';
import type { ClusterTiming } from '../timing.ts';
import type { HealthTable } from './health.ts';

const slownessMin = 3;

/** Sees what a survey, or the reading of the sources, waits for. */
export interface StragglerWatch {
  /** Returns `answer`. Without a name, the wait is for the coordinator itself. */
  awaiting<Result>(answer: Promise<Result>, name?: NodeName): Promise<Result>;
  /** Resolves if the read should go on without a member. */
  readonly straggler: Promise<NodeName>;
  end(): void;
}

export class Hedging {
  readonly #clock: Clock;
  readonly #timing: ClusterTiming;
  readonly #health: HealthTable;

  constructor(clock: Clock, timing: ClusterTiming, health: HealthTable) {
    this.#clock = clock;
    this.#timing = timing;
    this.#health = health;
  }

  /**
   * `sign` is noted of a straggler. `mayLeaveOut`: whether the answer would be complete without this member. `excusedMs`: a member may have
   * to wait this long for others before it answers.
   */
  watch(sign: 'slow-marks' | 'slow-samples', mayLeaveOut: (name: NodeName) => boolean, excusedMs = 0): StragglerWatch {
    const beganMs = this.#clock.monotonicMs();
    const found = Promise.withResolvers<NodeName>();
    const awaited = new Map<NodeName | undefined, number>();
    let timer: Timer | undefined;
    let isOver = false;
    const hedge = (name: NodeName): void => {
      if (this.#health.membersWith(sign).some((other) => other !== name) || !mayLeaveOut(name)) return;
      this.#health.note(name, sign);
      found.resolve(name);
    };
    const count = (name: NodeName | undefined, change: number): void => {
      awaited.set(name, (awaited.get(name) ?? 0) + change);
      if (awaited.get(name) === 0) awaited.delete(name);
      timer?.cancel();
      const [last] = awaited.keys();
      timer =
        isOver || awaited.size > 1 || last === undefined ? undefined : this.#whenLate(last, beganMs, excusedMs, hedge);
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

  #whenLate(name: NodeName, beganMs: number, excusedMs: number, hedge: (name: NodeName) => void): Timer {
    const clock = this.#clock;
    const { stragglerMsMin, firstStragglerMsMin } = this.#timing;
    const patienceMs = Math.max(stragglerMsMin, slownessMin * (clock.monotonicMs() - beganMs));
    const wasLate = this.#health.shows(name, 'late');
    let timer = clock.setTimer(excusedMs + patienceMs, () => {
      this.#health.note(name, 'late');
      // If it was this thread that paused, the answer is already waiting, and is read before another timer fires.
      timer = clock.setTimer(Math.max(1, wasLate ? 0 : firstStragglerMsMin - patienceMs), () => hedge(name));
    });
    return { cancel: () => timer.cancel() };
  }
}
