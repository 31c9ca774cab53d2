// The shared memory through which a query's own thread, the *owner*, hands batches of series to helper threads and gets their rows back.
// Messages would not do, because the owner reads none while it evaluates. The board has a fixed number of slots, each for one batch.
//
//   free ─claim→ held ─offer→ offered ─take→ taken ─deliver→ delivered or refused ─release→ free
//                                │             └─release→ abandoned ─deliver→ free
//                                └─release→ free
//
// Only the helper that has taken a slot touches its bytes, until it delivers. In all other states only the owner does. The owner never
// depends on a helper: it waits only briefly for a batch that is taken, and computes every batch that it does not get.
import { kib } from '../../base/index.ts';

export const slotBytes = 128 * kib;

const state = { free: 0, held: 1, offered: 2, taken: 3, delivered: 4, refused: 5, abandoned: 6 };
const word = { round: 0, helpersCount: 1, offersCount: 2, firstSlot: 4 };
/** A slot has its state, and the number of its offer. */
const wordsPerSlot = 2;
const headerBytes = 4 * kib;

const stateWord = (slot: number): number => word.firstSlot + wordsPerSlot * slot;

export class RowBoard {
  /** For other threads. */
  readonly memory: SharedArrayBuffer;
  readonly slotsCount: number;
  readonly #words: Int32Array;

  constructor(memory: SharedArrayBuffer) {
    this.memory = memory;
    this.slotsCount = (memory.byteLength - headerBytes) / slotBytes;
    this.#words = new Int32Array(memory, 0, stateWord(this.slotsCount));
  }

  static withSlots(slotsCount: number): RowBoard {
    return new RowBoard(new SharedArrayBuffer(headerBytes + slotsCount * slotBytes));
  }

  bytesOf(slot: number): Uint8Array<SharedArrayBuffer> {
    return new Uint8Array(this.memory, headerBytes + slot * slotBytes, slotBytes);
  }

  /** Helpers are called for one round, which is one evaluation. */
  get round(): number {
    return Atomics.load(this.#words, word.round);
  }

  get helpersCount(): number {
    return Atomics.load(this.#words, word.helpersCount);
  }

  #change(slot: number, from: number, to: number): boolean {
    return Atomics.compareExchange(this.#words, stateWord(slot), from, to) === from;
  }

  #stateOf(slot: number): number {
    return Atomics.load(this.#words, stateWord(slot));
  }

  // The owner's side.

  /** Undefined if no slot is free. The lowest one is preferred, so that the pages of the others stay untouched. */
  claim(): number | undefined {
    for (let slot = 0; slot < this.slotsCount; slot++) if (this.#change(slot, state.free, state.held)) return slot;
    return undefined;
  }

  offer(slot: number): void {
    Atomics.store(this.#words, stateWord(slot) + 1, Atomics.load(this.#words, word.offersCount));
    Atomics.store(this.#words, stateWord(slot), state.offered);
    this.#ring();
  }

  #ring(): void {
    Atomics.add(this.#words, word.offersCount, 1);
    Atomics.notify(this.#words, word.offersCount, 1);
  }

  /** The outcome of an offer. It waits only if a helper is at work on it. The slot must be released in any case. */
  collect(slot: number, waitMsMax: number): 'delivered' | 'refused' | 'missing' {
    if (this.#change(slot, state.offered, state.held)) return 'missing';
    Atomics.wait(this.#words, stateWord(slot), state.taken, waitMsMax);
    const found = this.#stateOf(slot);
    return found === state.delivered ? 'delivered' : found === state.refused ? 'refused' : 'missing';
  }

  release(slot: number): void {
    if (this.#change(slot, state.offered, state.free) || this.#change(slot, state.taken, state.abandoned)) return;
    Atomics.store(this.#words, stateWord(slot), state.free);
  }

  /** Sends the helpers away. All slots must be released. */
  endRound(): void {
    Atomics.add(this.#words, word.round, 1);
    Atomics.add(this.#words, word.offersCount, 1);
    Atomics.notify(this.#words, word.offersCount);
  }

  /** Between rounds, these are the slots of helpers that are late, or have died. */
  get abandonedCount(): number {
    let count = 0;
    for (let slot = 0; slot < this.slotsCount; slot++) if (this.#stateOf(slot) === state.abandoned) count++;
    return count;
  }

  // A helper's side.

  /** Without helpers, the owner offers nothing. */
  countHelper(change: 1 | -1): void {
    Atomics.add(this.#words, word.helpersCount, change);
  }

  /** Takes the newest offer, which the owner will need last. If there is none, it waits for one, and returns undefined. */
  take(waitMsMax: number): number | undefined {
    const offersCount = Atomics.load(this.#words, word.offersCount);
    for (let slot = this.#newestOffer(); slot !== undefined; slot = this.#newestOffer())
      if (this.#change(slot, state.offered, state.taken)) return slot;
    Atomics.wait(this.#words, word.offersCount, offersCount, waitMsMax);
    return undefined;
  }

  #newestOffer(): number | undefined {
    let newest: number | undefined = undefined;
    let newestNumber: number = 0;
    for (let slot = 0; slot < this.slotsCount; slot++) {
      const number = Atomics.load(this.#words, stateWord(slot) + 1);
      // The numbers wrap around.
      if (this.#stateOf(slot) === state.offered && (newest === undefined || ((number - newestNumber) | 0) > 0))
        [newest, newestNumber] = [slot, number];
    }
    return newest;
  }

  isAbandoned(slot: number): boolean {
    return this.#stateOf(slot) === state.abandoned;
  }

  /** Ends the work on a slot. `hasRows`: false if the helper cannot compute the batch. Returns whether the owner still wanted it. */
  deliver(slot: number, hasRows: boolean): boolean {
    const isWanted = this.#change(slot, state.taken, hasRows ? state.delivered : state.refused);
    if (isWanted) Atomics.notify(this.#words, stateWord(slot));
    else Atomics.store(this.#words, stateWord(slot), state.free);
    return isWanted;
  }
}
