// All that the reads of a node know of the members' health. Each *sign* lasts for a while, and only changes which members a read asks and
// how long it waits. No sign makes an answer incomplete.
//
//   failed        60 s  It has failed in a read, or can't read its store. It is *avoided*: still surveyed, but a source only if need be.
//   slow-samples  10 s  It was hedged while it sent samples. It is avoided too.
//   slow-marks    10 s  It was hedged in a survey. Surveys leave it out, if all others answer.
//   silent        10 s  It has not answered a survey. Surveys wait only 250 ms for it, and no single copy is read there.
//   late          60 s  It has kept a read waiting. It is hedged after 100 ms, instead of a second.
import type { Clock } from '../../ports/index.ts';
import type { NodeName } from '../contracts.ts';
import type { ClusterTiming } from '../timing.ts';

export type HealthSign = 'failed' | 'slow-samples' | 'slow-marks' | 'silent' | 'late';

export class HealthTable {
  readonly #clock: Clock;
  readonly #lastsMs: Readonly<Record<HealthSign, number>>;
  /** Monotonic. */
  readonly #untilMs = new Map<NodeName, Partial<Record<HealthSign, number>>>();

  constructor(clock: Clock, { readDeadlineMs, doubtMs, lateRememberedMs }: ClusterTiming) {
    this.#clock = clock;
    this.#lastsMs = {
      failed: 3 * readDeadlineMs,
      'slow-samples': doubtMs,
      'slow-marks': doubtMs,
      silent: doubtMs,
      late: lateRememberedMs,
    };
  }

  note(name: NodeName, sign: HealthSign): void {
    this.#untilMs.set(name, { ...this.#untilMs.get(name), [sign]: this.#clock.monotonicMs() + this.#lastsMs[sign] });
  }

  clear(name: NodeName, sign: HealthSign): void {
    delete this.#untilMs.get(name)?.[sign];
  }

  shows(name: NodeName, sign: HealthSign): boolean {
    return (this.#untilMs.get(name)?.[sign] ?? Number.NEGATIVE_INFINITY) > this.#clock.monotonicMs();
  }

  membersWith(sign: HealthSign): NodeName[] {
    return [...this.#untilMs.keys()].filter((name) => this.shows(name, sign));
  }

  get avoided(): Set<NodeName> {
    return new Set([...this.membersWith('failed'), ...this.membersWith('slow-samples')]);
  }
}
