// What the other members of a cluster may still owe their receivers. A member's queue and gaps are only on its own disk, so they would
// vanish with it, and nobody could tell the missing range. Each member therefore tells the others its *debt* every few seconds. When its
// store is no longer a member's, they list the last debt as gaps of their own, up to the present, since it may have gone on unheard.
// That holds for a member that has left in order too: it takes samples until its last moment, and can't speak afterwards.
import { type ForwardGap, queuedBetween, type SampleTimes, spanning } from './gaps.ts';

/** What is sent between members (docs/formats/forwarding.md). */
export interface MemberDebt {
  /** For each entry, the times of the samples that its receiver may lack. */
  readonly unsent: readonly (SampleTimes & { readonly entry: string })[];
  readonly gaps: readonly ForwardGap[];
}

export interface MemberStore {
  readonly name: string;
  readonly store: string;
}

export interface HeardDebt extends MemberStore, MemberDebt {}

export class MemberDebts {
  /** By store. */
  readonly #debts: Map<string, HeardDebt>;

  constructor(saved: readonly HeardDebt[]) {
    this.#debts = new Map(saved.map((debt) => [debt.store, debt]));
  }

  get all(): HeardDebt[] {
    return [...this.#debts.values()];
  }

  hear(debt: HeardDebt): void {
    this.#debts.set(debt.store, debt);
  }

  /** Returns the gaps of the stores that are gone, and forgets these. A member that is never heard owes all since it was first seen. */
  settle(members: readonly MemberStore[], entries: readonly string[], nowMs: number): Omit<ForwardGap, 'notedMs'>[] {
    const recent = queuedBetween(nowMs, nowMs);
    const unsent = entries.map((entry) => ({ entry, ...recent }));
    for (const member of members) this.#debts.getOrInsert(member.store, { ...member, unsent, gaps: [] });
    const gone = this.all.filter(({ store }) => !members.some((member) => member.store === store));
    for (const { store } of gone) this.#debts.delete(store);
    return gone.flatMap((debt) => [
      ...debt.gaps,
      ...debt.unsent.map((each) => ({
        ...each,
        ...spanning(each, recent),
        reason: 'damaged' as const,
        formerMember: debt.name,
      })),
    ]);
  }
}
