// Shows the progress of a command: on a terminal as one line with a bar and the remaining time, otherwise as a line now
// and then.
import { durationText, secondMs } from '../base/index.ts';
import type { Clock } from '../ports/index.ts';

const redrawMs = secondMs / 4;
const lineMs = 30 * secondMs;
const barCharacters = 24;

export interface ProgressPorts {
  readonly clock: Clock;
  readonly isTerminal: boolean;
  /** Writes to stderr. */
  readonly tell: (text: string) => void;
}

export interface ProgressState {
  /** The finished share, from 0 to 1. Undefined if it is unknown. */
  readonly share: number | undefined;
  readonly samplesCount?: number;
  /** Description of the finished part, such as "2 of 9 blocks". */
  readonly what?: string;
}

export class Progress {
  readonly #ports: ProgressPorts;
  readonly #startMs: number;
  #shownMs: number;
  #isDrawn = false;

  constructor(ports: ProgressPorts) {
    this.#ports = ports;
    this.#startMs = ports.clock.monotonicMs();
    this.#shownMs = this.#startMs;
  }

  /** May be called often. Most calls print nothing. */
  show(state: ProgressState): void {
    const { clock, isTerminal, tell } = this.#ports;
    const nowMs = clock.monotonicMs();
    if (nowMs - this.#shownMs < (isTerminal ? redrawMs : lineMs)) return;
    this.#shownMs = nowMs;
    this.#isDrawn = isTerminal;
    tell(isTerminal ? `\r${barOf(state.share)}${this.describe(state)}\u001b[K` : `${this.describe(state)}\n`);
  }

  describe({ share, samplesCount, what }: ProgressState): string {
    const elapsedMs = Math.max(1, this.#ports.clock.monotonicMs() - this.#startMs);
    const parts: string[] = [];
    if (samplesCount !== undefined) {
      const perSecond = Math.round((samplesCount / elapsedMs) * secondMs);
      parts.push(`${count(samplesCount, 'sample')}, ${perSecond.toLocaleString('en')} a second`);
    }
    if (what !== undefined) parts.unshift(what);
    if (share !== undefined) {
      parts.unshift(`${Math.floor(100 * share)} %`);
      if (share > 0) parts.push(`${durationText(elapsedMs * (1 / share - 1))} left`);
    }
    return parts.join(', ');
  }

  /** Removes the bar, so that other text can follow. */
  end(): void {
    if (this.#isDrawn) this.#ports.tell('\r\u001b[K');
    this.#isDrawn = false;
  }
}

function barOf(share: number | undefined): string {
  if (share === undefined) return '';
  const done = Math.floor(barCharacters * Math.min(1, share));
  return `[${'#'.repeat(done)}${'-'.repeat(barCharacters - done)}] `;
}

export const count = (number: number, what: string): string =>
  `${number.toLocaleString('en')} ${what}${number === 1 ? '' : 's'}`;
