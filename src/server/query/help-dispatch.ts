// The main thread's side of help with rows (row-helpers.ts): it sends idle workers to a heavy query, and recalls them. A helper still
// counts as idle, and uses only a processor that no query, rule or read wants. So help makes other work wait for one batch at most.
import { reportIfBug, type RpcPeer } from '../../base/index.ts';
import { QueryProgress } from './progress.ts';
import type { HelpWanted, QueryHandlers } from './protocol.ts';

interface Worker {
  readonly peer: RpcPeer<QueryHandlers>;
}

interface Help {
  readonly owner: Worker;
  readonly recall: QueryProgress;
}

export class HelpDispatch {
  readonly #helps = new Map<Worker, Help>();
  readonly #unusedCount: () => number;
  /** How often a worker has delivered rows to the query of another. */
  helpsCount = 0;

  /** `unusedCount`: the processors for queries that no worker needs for work of its own. */
  constructor(unusedCount: () => number) {
    this.#unusedCount = unusedCount;
  }

  isHelping(worker: Worker): boolean {
    return this.#helps.has(worker);
  }

  get #unrecalled(): Help[] {
    return [...this.#helps.values()].filter(({ recall }) => !recall.isCancelled);
  }

  send(owner: Worker, { count, ...call }: HelpWanted, idle: readonly Worker[]): void {
    const helps = this.#unrecalled;
    const lackingCount = count - helps.filter((help) => help.owner === owner).length;
    const sentCount = Math.max(0, Math.min(lackingCount, this.#unusedCount() - helps.length));
    for (const helper of idle.filter((each) => !this.isHelping(each)).slice(0, sentCount)) {
      const recall = new QueryProgress();
      this.#helps.set(helper, { owner, recall });
      void this.#await(helper, helper.peer.call('help', { ...call, recall: recall.memory }));
    }
  }

  async #await(helper: Worker, delivered: Promise<number>): Promise<void> {
    // The query does not depend on a helper, so its failure concerns nobody.
    if (await delivered.catch(reportIfBug)) this.helpsCount++;
    this.#helps.delete(helper);
  }

  /** To be called when a worker has got work of its own. */
  makeWayFor(worker: Worker): void {
    this.#helps.get(worker)?.recall.cancel();
    if (this.#helps.size === 0) return;
    for (const { recall } of this.#unrecalled.slice(Math.max(0, this.#unusedCount()))) recall.cancel();
  }
}
