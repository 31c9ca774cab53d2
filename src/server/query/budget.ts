// The main thread's side of the memory that all queries share (docs/decisions/0054-query-memory.md). Work that has found too little
// memory frees all that it holds, and waits here for its turn to begin again. So nothing waits for memory while it holds some.
//
// Rules and reads of other members have queues of their own, and wait only for a short time. The query that holds their memory may
// itself wait for another member.
import { RpcPeer, secondMs } from '../../base/index.ts';
import { type Channel, type Clock, sleep, type WorkerHandle, type Workers } from '../../ports/index.ts';
import { queryTimeoutMs } from '../bounds.ts';
import type { QueryBudgetPlan } from '../memory-plan.ts';
import { QueryGate, type RulePace } from './gate.ts';
import { Ledger, type LedgerAccount, type MemoryUse, memoryUses, newLedgerMemory } from './ledger.ts';
import { inPlace, Places } from './places.ts';
import type { BudgetHandlers, BudgetListener } from './protocol.ts';

const lookMs = 20;
/** After this time, work begins again with the memory that is free. It may well need less than a query may use. */
const waitMsMax: Readonly<Record<MemoryUse, number>> = {
  client: queryTimeoutMs / 2,
  rule: 5 * secondMs,
  read: 3 * secondMs,
};

export class QueryBudget {
  /** The queries of clients that wait for their turn, and the one that has it. */
  readonly turns: QueryGate;
  readonly #clock: Clock;
  readonly #plan: QueryBudgetPlan;
  readonly #ofNode = newLedgerMemory();
  readonly #ledger: Ledger;
  readonly #threads = new Set<RpcPeer<BudgetHandlers>>();
  readonly #urgentTurns = { quick: new Places(1), slow: new Places(1), read: new Places(1) };

  constructor(clock: Clock, plan: QueryBudgetPlan) {
    this.#clock = clock;
    this.#plan = plan;
    this.#ledger = new Ledger(plan, this.#newAccount());
    this.turns = new QueryGate(clock, 1);
  }

  #newAccount(): LedgerAccount {
    return { ofNode: this.#ofNode, ofThread: newLedgerMemory() };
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

  /** Runs the query of a client when all that it may use is free. Tenants take turns. Throws as `QueryGate.enter`. */
  async inTurn<Result>(tenant: string, cancelled: Promise<void>, work: () => Promise<Result>): Promise<Result> {
    const leave = await this.turns.enter(cancelled, tenant);
    let untilMs = this.#clock.monotonicMs() + waitMsMax.client;
    void cancelled.then(() => (untilMs = -Infinity));
    this.#ledger.claimedBytes = this.#plan.queryBytesMax;
    try {
      await this.#makeRoom('client', () => untilMs);
      return await work();
    } finally {
      this.#ledger.claimedBytes = 0;
      leave();
    }
  }

  /** The same for rules of a pace, and for reads of other members. They go before the clients that wait. */
  inUrgentTurn<Result>(queue: RulePace | 'read', tenant: string, work: () => Promise<Result>): Promise<Result> {
    const use = queue === 'read' ? 'read' : 'rule';
    const untilMs = this.#clock.monotonicMs() + waitMsMax[use];
    return inPlace(this.#urgentTurns[queue], tenant, async () => {
      this.#ledger.countUrgent(1);
      try {
        await this.#makeRoom(use, () => untilMs);
        return await work();
      } finally {
        this.#ledger.countUrgent(-1);
      }
    });
  }

  async #makeRoom(use: MemoryUse, untilMs: () => number): Promise<void> {
    const { queryBytesMax, forSmallBytes } = this.#plan;
    while (this.#clock.monotonicMs() < untilMs()) {
      const freeBytes = this.#ledger.freeBytes(use) - (use === 'client' ? this.#ledger.urgentBytes : 0);
      if (freeBytes >= queryBytesMax + forSmallBytes) return;
      this.#tellThreads('makeRoom');
      await sleep(this.#clock, lookMs);
    }
  }
}
