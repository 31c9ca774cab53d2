// Tells the log why a node is not in a cluster with others yet. That is normal while the members start, and a warning only if it lasts.
import { type Clock, type Log, StartGrace, startGraceMs, type Timer } from '../../ports/index.ts';
import { clusterQuietMs, clusterRetryLogMs } from '../common/bounds.ts';

export class FormingLog {
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #grace: StartGrace;
  #nextMs: number;

  constructor({ clock, log }: { readonly clock: Clock; readonly log: Log }) {
    this.#clock = clock;
    this.#log = log;
    this.#grace = new StartGrace(clock);
    this.#nextMs = clock.monotonicMs() + clusterQuietMs;
  }

  /** To be called after each attempt to find the cluster that has failed. */
  notJoined(reason: string): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs < this.#nextMs) return;
    this.#nextMs = nowMs + clusterRetryLogMs;
    this.#log[this.#grace.level]('cluster-not-joined', { reason });
  }

  /** To be called when the node has a cluster. `whyAlone` gives undefined unless it lacks other members. */
  watchAlone(whyAlone: () => string | undefined): Timer {
    const tellAfter = (delayMs: number, level: 'info' | 'warn'): Timer =>
      this.#clock.setTimer(delayMs, () => {
        const reason = whyAlone();
        if (reason !== undefined) this.#log[level]('cluster-alone', { reason });
      });
    const timers = [tellAfter(clusterQuietMs, 'info'), tellAfter(startGraceMs, 'warn')];
    return { cancel: () => timers.forEach((timer) => timer.cancel()) };
  }
}
