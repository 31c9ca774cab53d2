// Counts the memory of all queries of a node, in memory that its threads share. Messages would not do, because a worker reads none
// while it evaluates. There is no lock: a thread adds first, and takes that back if it was too much. So a race can refuse two threads,
// but never admits too much.
import { kib } from '../../base/index.ts';
import { type MemoryUse, memoryUses } from '../../scheduler/index.ts';
import type { QueryBudgetPlan } from '../common/memory-plan.ts';

/** The ledger counts in these units, so that most allocations do not touch it. */
const unitBytes = 64 * kib;
const word = { client: 0, rule: 1, read: 2, clientReservation: 3, highReservationsCount: 4 } as const;

export const newLedgerMemory = (): SharedArrayBuffer =>
  new SharedArrayBuffer(Object.keys(word).length * Int32Array.BYTES_PER_ELEMENT);

/** What a thread needs to use the ledger. */
export interface LedgerAccount {
  readonly ofNode: SharedArrayBuffer;
  /** The thread's part of the counts. The main thread takes it out when the thread has ended. */
  readonly ofThread: SharedArrayBuffer;
}

export class Ledger {
  readonly #plan: QueryBudgetPlan;
  readonly #ofNode: Int32Array;
  readonly #ofThread: Int32Array;

  constructor(plan: QueryBudgetPlan, { ofNode, ofThread }: LedgerAccount) {
    this.#plan = plan;
    this.#ofNode = new Int32Array(ofNode);
    this.#ofThread = new Int32Array(ofThread);
  }

  /** What is neither taken nor reserved for another use. */
  freeBytes(use: MemoryUse): number {
    let bytes = this.#plan.bytesMax;
    for (const each of memoryUses) {
      const takenBytes = unitBytes * Atomics.load(this.#ofNode, word[each]);
      bytes -= each === use ? takenBytes : Math.max(takenBytes, this.#plan.reservedBytes[each]);
    }
    return bytes;
  }

  /** What this thread has taken. */
  takenBytes(use: MemoryUse): number {
    return unitBytes * (this.#ofThread[word[use]] as number);
  }

  /** Raises what this thread has taken to `bytes`. False if less than `leftBytesMin` would stay free. */
  raise(use: MemoryUse, bytes: number, leftBytesMin: number): boolean {
    const beforeBytes = this.takenBytes(use);
    // A request that is far too large must not make other threads fail, even for a moment.
    if (this.freeBytes(use) - (bytes - beforeBytes) < leftBytesMin) return false;
    this.set(use, bytes);
    if (this.freeBytes(use) >= leftBytesMin) return true;
    this.set(use, beforeBytes);
    return false;
  }

  /** Sets what this thread has taken, without a check. */
  set(use: MemoryUse, bytes: number): void {
    const units = Math.ceil(bytes / unitBytes);
    Atomics.add(this.#ofNode, word[use], units - Atomics.exchange(this.#ofThread, word[use], units));
  }

  /** What large queries of clients must leave for the one that is retried. */
  get clientReservationBytes(): number {
    return unitBytes * Atomics.load(this.#ofNode, word.clientReservation);
  }

  set clientReservationBytes(bytes: number) {
    Atomics.store(this.#ofNode, word.clientReservation, Math.ceil(bytes / unitBytes));
  }

  /** Never raises the reservation, because a query may still grow after its job has ended. */
  lowerClientReservation(bytes: number): void {
    const units = Atomics.load(this.#ofNode, word.clientReservation);
    Atomics.compareExchange(this.#ofNode, word.clientReservation, units, Math.min(units, Math.ceil(bytes / unitBytes)));
  }

  /** What they must also leave for rules and reads that are retried. */
  get highReservationsBytes(): number {
    return this.#plan.queryBytesMax * Atomics.load(this.#ofNode, word.highReservationsCount);
  }

  countHighReservations(change: 1 | -1): void {
    Atomics.add(this.#ofNode, word.highReservationsCount, change);
  }
}
