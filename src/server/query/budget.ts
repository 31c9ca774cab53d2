// The main thread's side of the memory that all queries share (docs/decisions/0003-queries-and-workers.md#memory): an account in the ledger
// for each thread, the reservations that the scheduler orders, and notices to all threads.
import { RpcPeer } from '../../base/index.ts';
import type { Channel, WorkerHandle, Workers } from '../../ports/index.ts';
import { type MemoryAction, type MemoryUse, memoryUses } from '../../scheduler/index.ts';
import type { QueryBudgetPlan } from '../common/memory-plan.ts';
import { Ledger, type LedgerAccount, newLedgerMemory } from './ledger.ts';
import type { BudgetHandlers, BudgetListener } from './protocol.ts';

export class QueryBudget {
  readonly #plan: QueryBudgetPlan;
  readonly #ofNode = newLedgerMemory();
  readonly #ledger: Ledger;
  readonly #threads = new Set<RpcPeer<BudgetHandlers>>();

  constructor(plan: QueryBudgetPlan) {
    this.#plan = plan;
    this.#ledger = new Ledger(plan, this.#newAccount());
  }

  #newAccount(): LedgerAccount {
    return { ofNode: this.#ofNode, ofThread: newLedgerMemory() };
  }

  freeBytes(use: MemoryUse): number {
    return this.#ledger.freeBytes(use);
  }

  carryOut(action: MemoryAction): void {
    if (action.kind === 'free-memory') this.#tellThreads('makeRoom');
    else if (action.isHigh) this.#ledger.countHighReservations(action.kind === 'reserve' ? 1 : -1);
    else this.#ledger.clientReservationBytes = action.kind === 'reserve' ? this.#plan.queryBytesMax : 0;
  }

  /** The same workers, which also get what `QueryMemory` needs. Their memory is free again when they have ended. */
  sharedBy(workers: Workers): Workers {
    const spawn = (role: string, start: unknown, channels?: Readonly<Record<string, Channel>>): WorkerHandle => {
      const account = this.#newAccount();
      const [ownEnd, budget] = workers.createChannel();
      const handle = workers.spawn(role, { ...(start as object), account }, { ...channels, budget });
      const listener: BudgetListener = { runsShort: () => this.#tellThreads('collect') };
      const thread = new RpcPeer<BudgetHandlers>(ownEnd, listener);
      this.#threads.add(thread);
      void handle.ended.then(() => this.#forget(thread, account));
      return handle;
    };
    return { spawn, createChannel: () => workers.createChannel() };
  }

  #forget(thread: RpcPeer<BudgetHandlers>, account: LedgerAccount): void {
    this.#threads.delete(thread);
    const ledger = new Ledger(this.#plan, account);
    for (const use of memoryUses) ledger.set(use, 0);
  }

  #tellThreads(what: keyof BudgetHandlers): void {
    for (const thread of this.#threads) thread.notify(what, undefined);
  }
}
