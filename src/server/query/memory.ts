// A worker's side of the memory that all queries share (docs/decisions/0003-queries-and-workers.md#memory). It also counts array buffers,
// which the limit of the JavaScript heap does not include. Nothing waits here: work that gets no memory fails, and the scheduler retries
// it.
//
// What a large query has released stays in the ledger until this thread has collected its garbage.
import { mib, present, RpcPeer, TimbalaError } from '../../base/index.ts';
import type { AnswerMemory } from '../../distributed/read/index.ts';
import { LimitedQueryControl, type QueryControl, type QueryLimits } from '../../promql/index.ts';
import { type MemoryLimit, type MemoryUse, memoryUses, queryTimeoutMs } from '../../scheduler/index.ts';
import type { QueryBudgetPlan } from '../common/memory-plan.ts';
import type { RoleContext, StorageStart, ThreadPorts } from '../common/role.ts';
import { Ledger, type LedgerAccount } from './ledger.ts';
import type { BudgetHandlers, BudgetListener } from './protocol.ts';

/** The garbage of a query up to this size dies in the young generation, so it is not counted. */
const smallBytesMax = 4 * mib;
/** A collection takes tens of milliseconds. It must free this fraction of the budget, unless a query waits. */
const garbageFractionMin = 1 / 32;
/** If less of the budget is free after a query, all threads collect. Otherwise an idle thread would keep its garbage. */
const freeFractionMin = 1 / 4;

/** One query or read. */
interface Holder {
  readonly use: MemoryUse;
  readonly memoryLimit: MemoryLimit;
  bytes: number;
  /** True if it has ever held more than `smallBytesMax`. */
  isLarge: boolean;
  /** A read may outlast its failed query for a moment. What it counts then would stay in the ledger for ever. */
  isReleased?: true;
}

/** A worker that `QueryBudget.sharedBy` has started. */
type SharingRole = Pick<RoleContext, 'start' | 'channels'> & { readonly ports: Pick<ThreadPorts, 'collectGarbage'> };

const sumOf = ({ client, rule, read }: Record<MemoryUse, number>): number => client + rule + read;

export class QueryMemory {
  readonly plan: QueryBudgetPlan;
  readonly #ledger: Ledger;
  readonly #main: RpcPeer<BudgetListener>;
  readonly #ports: SharingRole['ports'];
  readonly #giveUp: (isAwaited: boolean) => boolean;
  readonly #heldBytes = { client: 0, rule: 0, read: 0 };
  readonly #garbageBytes = { client: 0, rule: 0, read: 0 };

  /** `giveUp` releases an answer that its client reads too slowly, or returns false. `isAwaited`: a query waits for memory. */
  constructor({ start, channels, ports }: SharingRole, giveUp: (isAwaited: boolean) => boolean = () => false) {
    const { memory, account } = start as StorageStart & { readonly account: LedgerAccount };
    this.plan = memory.queryBudget;
    this.#ledger = new Ledger(this.plan, account);
    this.#ports = ports;
    this.#giveUp = giveUp;
    const handlers: BudgetHandlers = {
      collect: () => void this.#collectIfWorthwhile(),
      makeRoom: () => this.#makeRoom(),
    };
    this.#main = new RpcPeer(present(channels['budget'], 'channel to the budget'), handlers);
  }

  get heldBytes(): number {
    return sumOf(this.#heldBytes);
  }

  get #isAwaited(): boolean {
    return this.#ledger.clientReservationBytes + this.#ledger.highReservationsBytes > 0;
  }

  /** A negative `count` releases memory. False: others hold too much, and nothing was added. */
  add(holder: Holder, count: number): boolean {
    if (holder.isReleased) return true;
    if (count > 0) {
      if (holder.memoryLimit === 'share' && holder.bytes + count > this.plan.shareBytesMax) return false;
      while (!this.#take(holder, count)) if (!this.#freeFor(holder)) return false;
    } else if (holder.isLarge) this.#garbageBytes[holder.use] -= count;
    this.#heldBytes[holder.use] += count;
    holder.bytes += count;
    holder.isLarge ||= holder.bytes > smallBytesMax;
    return true;
  }

  release(holder: Holder): void {
    const { use, bytes, isLarge } = holder;
    this.add(holder, -bytes);
    holder.isReleased = true;
    this.#ledger.set(use, this.#heldBytes[use] + this.#garbageBytes[use]);
    if (isLarge && this.#ledger.freeBytes(use) < freeFractionMin * this.plan.bytesMax)
      this.#main.notify('runsShort', undefined);
  }

  #take(holder: Holder, count: number): boolean {
    const { use, memoryLimit } = holder;
    const bytes = this.#heldBytes[use] + this.#garbageBytes[use] + count;
    if (bytes <= this.#ledger.takenBytes(use)) return true;
    if (holder.bytes + count <= smallBytesMax) return this.#ledger.raise(use, bytes, 0);
    if (this.heldBytes + count > this.plan.threadBytesMax) return false;
    if (use !== 'client') return this.#ledger.raise(use, bytes, 0);
    const ofOthersBytes =
      memoryLimit === 'reserved' ? 0 : this.#ledger.clientReservationBytes + this.#ledger.highReservationsBytes;
    if (!this.#ledger.raise(use, bytes, this.plan.forSmallBytes + ofOthersBytes)) return false;
    if (memoryLimit === 'reserved') this.#ledger.lowerClientReservation(this.plan.queryBytesMax - holder.bytes - count);
    return true;
  }

  /** False if this thread has nothing to free. */
  #freeFor({ use, memoryLimit }: Holder): boolean {
    // No answer is cut off for a query that can join those that wait.
    const canWait = use === 'client' && memoryLimit !== 'reserved' && this.#isAwaited;
    return this.#collectIfWorthwhile() || (!canWait && this.#giveUp(false));
  }

  #makeRoom(): void {
    // The request is outdated if this thread was busy.
    if (!this.#isAwaited) return;
    if (sumOf(this.#garbageBytes) === 0) this.#giveUp(true);
    if (sumOf(this.#garbageBytes) > 0) this.#collect(true);
  }

  #collectIfWorthwhile(): boolean {
    const isWorthwhile = sumOf(this.#garbageBytes) >= garbageFractionMin * this.plan.bytesMax;
    if (isWorthwhile) this.#collect(false);
    return isWorthwhile;
  }

  #collect(shrinksHeap: boolean): void {
    this.#ports.collectGarbage?.(shrinksHeap);
    for (const use of memoryUses) {
      this.#garbageBytes[use] = 0;
      this.#ledger.set(use, this.#heldBytes[use]);
    }
  }

  /** The memory of one read of another member. */
  forAnswer(memoryLimit: MemoryLimit): AnswerMemory {
    const holder: Holder = { use: 'read', memoryLimit, bytes: 0, isLarge: false };
    const addBytes = (count: number): void => {
      if (holder.bytes + count > this.plan.answerBytesMax) {
        const what = `a node would need more than ${Math.floor(this.plan.answerBytesMax / mib)} MiB for its part of the query`;
        throw new TimbalaError('READ_TOO_LARGE', `${what}; select fewer series or a shorter range`);
      }
      if (!this.add(holder, count)) throw new TimbalaError('MEMORY_REFUSED', refusalText(this.plan));
    };
    return { addBytes, release: () => this.release(holder) };
  }
}

function refusalText({ bytesMax }: QueryBudgetPlan): string {
  return `this query and the other running queries need more than their part of ${Math.floor(bytesMax / mib)} MiB; try again later`;
}

interface SharedQueryLimits extends Omit<QueryLimits, 'bytesMax'>, Pick<Holder, 'use' | 'memoryLimit'> {
  readonly remainingMs?: () => number;
  readonly countRead?: (samplesCount: number) => void;
}

/** The limits of one query, which shares the memory of its node with other queries. */
export class SharedQueryControl implements QueryControl {
  readonly #own: LimitedQueryControl;
  readonly #memory: QueryMemory;
  readonly #holder: Holder;
  readonly remainingMs: () => number;
  readonly countRead: (samplesCount: number) => void;
  /** True if it was refused memory because of other queries. */
  wasRefused = false;

  constructor(limits: SharedQueryLimits, memory: QueryMemory) {
    this.#own = new LimitedQueryControl({ ...limits, bytesMax: memory.plan.queryBytesMax });
    this.#memory = memory;
    this.#holder = { use: limits.use, memoryLimit: limits.memoryLimit, bytes: 0, isLarge: false };
    this.remainingMs = limits.remainingMs ?? ((): number => queryTimeoutMs);
    this.countRead = limits.countRead ?? ((): void => {});
  }

  get bytesMax(): number {
    return this.#own.bytesMax;
  }

  get heldBytes(): number {
    return this.#holder.bytes;
  }

  check(): void {
    this.#own.check();
  }

  addSamples(count: number): void {
    this.#own.addSamples(count);
  }

  /** If it throws, nothing was counted, and the query may go on with less. */
  addBytes(count: number): void {
    this.#own.addBytes(count);
    if (this.#memory.add(this.#holder, count)) return;
    this.#own.addBytes(-count);
    this.wasRefused = true;
    throw new TimbalaError('QUERY_TOO_MUCH_MEMORY', refusalText(this.#memory.plan));
  }

  /** Call this when the query has ended and its answer has been sent. */
  release(): void {
    this.#memory.release(this.#holder);
  }
}
