// A simulated world in virtual time. It runs events one after another in one thread: the earliest first, and those of the same
// time in the order in which they were scheduled. The same seed and the same calls give the same events, which the trace hash
// proves. `run` and `runUntil` run no microtasks between events. So asynchronous calls, such as opening a socket, are made
// between two runs, while time stands still.
import { crc32 } from 'node:zlib';
import { SeededRandom } from '../src/base/index.ts';
import type { Clock, Timer } from '../src/ports/index.ts';

interface Scheduled {
  dueMs: number;
  readonly order: number;
  /** Undefined if the event was cancelled. It then stays in the heap until it is due. */
  callback: (() => void) | undefined;
}

const isBefore = (a: Scheduled, b: Scheduled): boolean =>
  a.dueMs < b.dueMs || (a.dueMs === b.dueMs && a.order < b.order);

export class SimWorld {
  /** Random numbers of the world. Nodes should have generators of their own. */
  readonly random: SeededRandom;
  readonly clock: Clock;
  #nowMs = 0;
  #scheduledCount = 0;
  readonly #heap: Scheduled[] = [];
  #traceHash = 0;
  #tracedCount = 0;

  constructor(seed: number, startMs = 1_700_000_000_000) {
    this.random = new SeededRandom(seed);
    this.clock = {
      nowMs: () => startMs + this.#nowMs,
      monotonicMs: () => this.#nowMs,
      setTimer: (delayMs, callback) => this.schedule(delayMs, callback),
    };
  }

  get nowMs(): number {
    return this.#nowMs;
  }

  /** Equal for two runs if the same events were traced at the same times. Otherwise it is equal by chance, once in 2³². */
  get traceHash(): string {
    return `${this.#tracedCount}-${this.#traceHash.toString(16).padStart(8, '0')}`;
  }

  /** Adds an event of this moment to the trace. */
  trace(what: string, bytes?: Uint8Array): void {
    this.#tracedCount++;
    this.#traceHash = crc32(`${this.#nowMs} ${what}`, this.#traceHash);
    if (bytes) this.#traceHash = crc32(bytes, this.#traceHash);
  }

  schedule(delayMs: number, callback: () => void): Timer {
    const event: Scheduled = {
      dueMs: this.#nowMs + Math.max(0, delayMs),
      order: this.#scheduledCount++,
      callback,
    };
    this.#push(event);
    return {
      cancel: () => {
        event.callback = undefined;
      },
    };
  }

  /** Advances the time, and runs all events that are due until then. */
  run(durationMs: number): void {
    this.#runTo(this.#nowMs + durationMs, () => false);
  }

  /** Runs events until the condition holds, which is checked after each. Returns false if it does not hold in this time. */
  runUntil(condition: () => boolean, withinMs: number): boolean {
    return condition() || this.#runTo(this.#nowMs + withinMs, condition);
  }

  /** Like `runUntil`, but for code with promises: all microtasks run after each event. */
  async runSettledUntil(condition: () => boolean, withinMs: number): Promise<boolean> {
    const endMs = this.#nowMs + withinMs;
    await settle();
    for (let next = this.#heap[0]; next && next.dueMs <= endMs && !condition(); next = this.#heap[0]) {
      this.#pop();
      const { callback } = next;
      if (!callback) continue;
      this.#nowMs = next.dueMs;
      callback();
      await settle();
    }
    if (condition()) return true;
    this.#nowMs = endMs;
    return false;
  }

  /**
   * Advances the time at once, so that a day costs no more events than a moment. Events that are due within `keptMs` keep their
   * distance, so nothing that is under way times out. Others that fall due meanwhile run late.
   */
  leap(durationMs: number, keptMs: number): void {
    const events = this.#heap.splice(0).filter(({ callback }) => callback);
    const endMs = this.#nowMs + durationMs;
    for (const event of events) {
      event.dueMs = event.dueMs - this.#nowMs <= keptMs ? event.dueMs + durationMs : Math.max(event.dueMs, endMs);
      this.#push(event);
    }
    this.#nowMs = endMs;
  }

  #runTo(endMs: number, isOver: () => boolean): boolean {
    for (let next = this.#heap[0]; next && next.dueMs <= endMs; next = this.#heap[0]) {
      this.#pop();
      const { callback } = next;
      if (!callback) continue;
      this.#nowMs = next.dueMs;
      callback();
      if (isOver()) return true;
    }
    this.#nowMs = endMs;
    return false;
  }

  #push(event: Scheduled): void {
    let at = this.#heap.length;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      const above = this.#heap[parent];
      if (!above || !isBefore(event, above)) break;
      this.#heap[at] = above;
      at = parent;
    }
    this.#heap[at] = event;
  }

  #pop(): void {
    const last = this.#heap.pop();
    const { length } = this.#heap;
    if (!last || length === 0) return;
    let at = 0;
    for (;;) {
      let child = at * 2 + 1;
      const left = this.#heap[child];
      const right = this.#heap[child + 1];
      if (left && right && isBefore(right, left)) child++;
      const below = this.#heap[child];
      if (!below || !isBefore(below, last)) break;
      this.#heap[at] = below;
      at = child;
    }
    this.#heap[at] = last;
  }
}

/** Resolves when no microtask is left. */
function settle(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
