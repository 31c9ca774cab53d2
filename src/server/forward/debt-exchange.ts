// Tells the other members what this one may owe its receivers, and hands their debts to the worker (src/forward/member-debts.ts).
import { reportIfBug, secondMs } from '../../base/index.ts';
import { type Members, struct, text } from '../../cluster/members/index.ts';
import type { HeardDebt, MemberDebt, MemberStore } from '../../forward/index.ts';
import { since } from '../../model/index.ts';
import type { Clock, Timer } from '../../ports/index.ts';

const everyMs = 5 * secondMs;
const debtQuestion = {
  kind: 'read',
  topic: 'forward-debt',
  isSlow: false,
  request: struct({ store: text, json: text }),
  reply: struct({}),
} as const;

export interface DebtKeeper {
  /** Resolves to this node's debt, or to undefined without a worker. `members`: all others. */
  settle(members: readonly MemberStore[]): Promise<MemberDebt | undefined>;
  hear(debt: HeardDebt): void;
}

export class DebtExchange {
  readonly #members: Members;
  readonly #clock: Clock;
  readonly #keeper: DebtKeeper;
  #timer: Timer | undefined;

  /** To be called before the node has found its cluster. */
  constructor(members: Members, clock: Clock, keeper: DebtKeeper) {
    this.#members = members;
    this.#clock = clock;
    this.#keeper = keeper;
    members.answer(debtQuestion, async ({ store, json }, name) => {
      keeper.hear({ ...(JSON.parse(json) as MemberDebt), name, store });
      return {};
    });
  }

  /** Tells the debt now, and then regularly until `stop`. Never rejects. */
  tell(): Promise<void> {
    this.#timer?.cancel();
    this.#timer = this.#clock.setTimer(everyMs, () => void this.tell());
    return this.#tell().catch(reportIfBug);
  }

  stop(): void {
    this.#timer?.cancel();
  }

  async #tell(): Promise<void> {
    const stores = this.#members.stores();
    if (!stores || stores.protocolVersion < since.forwardDebts) return;
    const debt = await this.#keeper.settle(stores.others);
    if (debt) await this.#members.gather(debtQuestion, { store: stores.own, json: JSON.stringify(debt) });
  }
}
