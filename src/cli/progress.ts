// Shows the progress of a command: on a terminal as one line with a bar and the remaining time, otherwise as a line now
// and then.
import { count, durationText, secondMs } from '../base/index.ts';
import type { Clock, ProgressDisplay, ProgressState } from '../ports/index.ts';

const redrawMs = secondMs / 4;
const lineMs = 30 * secondMs;
const barCharacters = 24;

export interface ProgressPorts {
  readonly clock: Clock;
  readonly isTerminal: boolean;
  /** Writes to stderr. */
  readonly tell: (text: string) => void;
}

export class Progress implements ProgressDisplay {
  readonly #ports: ProgressPorts;
  readonly #startMs: number;
  #shownMs: number;
  #isDrawn = false;

  constructor(ports: ProgressPorts) {
    this.#ports = ports;
    this.#startMs = ports.clock.monotonicMs();
    this.#shownMs = this.#startMs;
  }

  show(state: ProgressState): void {
    const { clock, isTerminal, tell } = this.#ports;
    const nowMs = clock.monotonicMs();
    if (nowMs - this.#shownMs < (isTerminal ? redrawMs : lineMs)) return;
    this.#shownMs = nowMs;
    this.#isDrawn = isTerminal;
    tell(isTerminal ? `\r${barOf(state.fraction)}${this.describe(state)}\u001b[K` : `${this.describe(state)}\n`);
  }

  describe({ fraction, samplesCount, what }: ProgressState): string {
    const elapsedMs = Math.max(1, this.#ports.clock.monotonicMs() - this.#startMs);
    const parts: string[] = [];
    if (samplesCount !== undefined) {
      const perSecond = Math.round((samplesCount / elapsedMs) * secondMs);
      parts.push(`${count(samplesCount, 'sample')}, ${perSecond.toLocaleString('en')} a second`);
    }
    if (what !== undefined) parts.unshift(what);
    if (fraction !== undefined) {
      parts.unshift(`${Math.floor(100 * fraction)} %`);
      if (fraction > 0 && fraction < 1) parts.push(`${durationText(elapsedMs * (1 / fraction - 1))} left`);
    }
    return parts.join(', ');
  }

  end(): void {
    if (this.#isDrawn) this.#ports.tell('\r\u001b[K');
    this.#isDrawn = false;
  }
}

function barOf(fraction: number | undefined): string {
  if (fraction === undefined) return '';
  const done = Math.floor(barCharacters * Math.min(1, fraction));
  return `[${'#'.repeat(done)}${'-'.repeat(barCharacters - done)}] `;
}
