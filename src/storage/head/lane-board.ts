// The shared memory through which the ingester offers the calls of its lanes to other threads (lane-threads.ts). A message would cost more
// than the call itself.
//
// The thread that takes a call first makes it, and is the only writer of that lane until it reports the end. The atomic operations order
// all changes of the lane before and after.
import { type HeadCall, lanesMax } from '../../wasm/index.ts';

const names = ['append', 'registerQueued'] as const satisfies readonly HeadCall['name'][];

/** Words that different threads write lie in different cache lines. */
const lineWords = 16;
const word = { round: 0, unfinished: lineWords, failed: 2 * lineWords, lanes: 3 * lineWords } as const;
/** The words of a lane. `head` is 0 unless a call is offered. */
const field = { head: 0, name: 1, first: 2, second: 3 } as const;

export class LaneBoard {
  readonly buffer: SharedArrayBuffer;
  readonly #words: Int32Array<SharedArrayBuffer>;

  constructor(buffer = new SharedArrayBuffer(4 * (word.lanes + lanesMax * lineWords))) {
    this.buffer = buffer;
    this.#words = new Int32Array(buffer);
  }

  /** Offers a call for each of some lanes, and wakes so many threads. `head`: the number by which they know its memories. */
  offer(head: number, calls: readonly (HeadCall | undefined)[], threadsCount: number): void {
    const words = this.#words;
    Atomics.store(words, word.unfinished, calls.filter(Boolean).length);
    for (const [lane, call] of calls.entries()) {
      if (!call) continue;
      const at = word.lanes + lane * lineWords;
      words[at + field.name] = names.indexOf(call.name);
      words[at + field.first] = call.first;
      words[at + field.second] = call.second;
      Atomics.store(words, at + field.head, head);
    }
    Atomics.add(words, word.round, 1);
    Atomics.notify(words, word.round, threadsCount);
  }

  /** Makes the call of this lane, if one is offered for this head and nobody has taken it. */
  take(head: number, lane: number, make: (call: HeadCall) => void): void {
    const words = this.#words;
    const at = word.lanes + lane * lineWords;
    if (Atomics.compareExchange(words, at + field.head, head, 0) !== head) return;
    try {
      const name = names[words[at + field.name] as number] as HeadCall['name'];
      make({ name, first: words[at + field.first] as number, second: words[at + field.second] as number });
    } catch (error) {
      Atomics.store(words, word.failed, 1);
      throw error;
    } finally {
      if (Atomics.sub(words, word.unfinished, 1) === 1) Atomics.notify(words, word.unfinished);
    }
  }

  /** A call has thrown, so its lane may be in any state. */
  get hasFailed(): boolean {
    return Atomics.load(this.#words, word.failed) !== 0;
  }

  /** Blocks until all offered calls have ended. Returns false if they make no progress for this long. */
  waitForEnd(timeoutMs: number): boolean {
    for (;;) {
      const count = Atomics.load(this.#words, word.unfinished);
      if (count === 0) return true;
      Atomics.wait(this.#words, word.unfinished, count, timeoutMs);
      if (Atomics.load(this.#words, word.unfinished) === count) return false;
    }
  }

  /** Changes with each offer. */
  get round(): number {
    return Atomics.load(this.#words, word.round);
  }

  /** Blocks until there is an offer after this round. Returns false after the timeout. */
  waitForOffer(round: number, timeoutMs: number): boolean {
    return Atomics.wait(this.#words, word.round, round, timeoutMs) !== 'timed-out';
  }

  /** The same without a timeout, and without blocking. It wakes the thread later, and costs more. */
  async offered(round: number): Promise<void> {
    await Atomics.waitAsync(this.#words, word.round, round).value;
  }
}
