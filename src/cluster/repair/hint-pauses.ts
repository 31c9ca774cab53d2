// How often the hints of an open window are sent. While an owner is slow, more hints come all the time, and each attempt sends
// everything that the node has of a cell. Without pauses the same samples would be sent and dropped again and again, and make
// slow owners slower. So cells that were written since the last pass over a window wait, longer each time. Hints that could not
// be sent are tried again at once.
import type { Clock } from '../../ports/index.ts';
import type { Mark } from '../marks/index.ts';

/** The first pause doubles up to this many times. */
const doublingsMax = 6;

interface Pause {
  readonly doublings: number;
  /** Position in the marks' history: marks with later versions were written again. */
  readonly position: number;
  readonly untilMs: number;
  /** Later hints begin with the first pause again. */
  readonly forgottenMs: number;
}

export class HintPauses {
  readonly #clock: Clock;
  readonly #firstMs: number;
  /** By window. */
  readonly #pauses = new Map<number, Pause>();
  /** Windows that have hints in the current pass, and had none in earlier ones. */
  readonly #picked = new Set<number>();

  constructor(clock: Clock, firstMs: number) {
    this.#clock = clock;
    this.#firstMs = firstMs;
  }

  rests(windowStartMs: number, { version }: Mark): boolean {
    const pause = this.#pauses.get(windowStartMs);
    return pause !== undefined && version > pause.position && pause.untilMs > this.#clock.monotonicMs();
  }

  picked(windowStartMs: number, { version }: Mark): void {
    if (version > (this.#pauses.get(windowStartMs)?.position ?? -1)) this.#picked.add(windowStartMs);
  }

  /** All marks of the window were looked at, since the marks' history stood at `position`. */
  passed(windowStartMs: number, position: number): void {
    const nowMs = this.#clock.monotonicMs();
    for (const [start, { forgottenMs }] of this.#pauses) if (forgottenMs < nowMs) this.#pauses.delete(start);
    if (!this.#picked.delete(windowStartMs)) return;
    const doublings = Math.min((this.#pauses.get(windowStartMs)?.doublings ?? -1) + 1, doublingsMax);
    const lengthMs = this.#firstMs * 2 ** doublings;
    const untilMs = nowMs + lengthMs;
    const forgottenMs = nowMs + 2 * lengthMs;
    this.#pauses.set(windowStartMs, { doublings, position, untilMs, forgottenMs });
  }
}
