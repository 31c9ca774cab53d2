// The first half of a read: asks every member for its dirty marks in the range, before any data is read. The result says which
// members answered, and whether the answer may leave out the rest. A straggler is left out like a member that is down, but only as long
// as nothing else is missing.
//
// While nothing changes, a read *recalls* the marks instead of asking first. Such a survey is only an assumption, until each member
// has confirmed that its marks have been the same ever since it told them. They were then so when the read began, before any data
// was read.
//
// At most one store may be left out, because an acknowledged sample may be on only two. docs/cluster.md has the proof under "Why a read
// finds every acknowledged sample".
import { errorMessage, present, reportIfBug, type Span } from '../../base/index.ts';
import type { Fallback } from '../../model/index.ts';
import type { NodeName, StoreId } from '../contracts.ts';
import type { AssumedMarks, Voucher } from '../messages.ts';
import type { Member } from '../cluster-state/index.ts';
import type { NodeState } from '../node-state.ts';
import type { ClusterTiming } from '../timing.ts';
import type { HeardNode, MarksAsked, MarksExchange } from './marks-exchange.ts';
import type { HealthTable } from './health.ts';
import { Hedging } from './hedging.ts';

export const slowMember = (member: NodeName): Fallback => ({ reason: 'member_slow', member, detail: 'it is slow' });

export interface Survey {
  readonly heard: ReadonlyMap<NodeName, HeardNode>;
  /** What may be missing; empty if no more is left out than allowed. */
  readonly warnings: readonly string[];
  /** Nothing is left out, so a plan may *spare* one node with a mark in each cell, and not read it. */
  readonly maySpare: boolean;
  /** As in HealthTable, at the time of the survey. All plans that rest on it must choose the same aggregators. */
  readonly avoided: ReadonlySet<NodeName>;
  /** The members that were not heard, and why. */
  readonly leftOut?: readonly Fallback[];
  /** The one of them that was only slow. */
  readonly hedged?: NodeName | undefined;
  /** Of a pinned survey. It differs between the surveys of one pin. */
  readonly number?: number;
  /** Of a survey that has asked for them: one of each member that was heard. */
  readonly vouchers?: ReadonlyMap<NodeName, Voucher> | undefined;
  /** Of a recalled survey: what each other member has to confirm. */
  readonly assumed?: ReadonlyMap<NodeName, AssumedMarks> | undefined;
}

export interface SurveyOptions {
  /** These are not asked, and count as unheard for these reasons. */
  readonly excluded?: ReadonlyMap<NodeName, Fallback>;
  readonly asksVouchers?: boolean;
  /** By default, the survey waits for slow members. */
  readonly mayHedge?: boolean;
  readonly span?: Span | undefined;
}

export class Surveyor {
  readonly #state: NodeState;
  readonly #marks: MarksExchange;
  readonly #timing: ClusterTiming;
  readonly #health: HealthTable;
  readonly #hedging: Hedging;
  /** Since when all members have answered with marks that were known. Infinite if the last answers were not so. */
  #steadySinceMs = Number.POSITIVE_INFINITY;

  constructor(state: NodeState, marks: MarksExchange, timing: ClusterTiming, health: HealthTable) {
    this.#state = state;
    this.#marks = marks;
    this.#timing = timing;
    this.#health = health;
    this.#hedging = new Hedging(state.clock, timing, health);
  }

  /** Whether all other stores together surely have, and can read, every acknowledged sample of this member. */
  mayLeaveOut(name: NodeName): boolean {
    const { clusterState, decisions, name: self } = this.#state;
    const areOthersWhole = decisions.countedLostStores(clusterState).length === 0 && !this.#health.avoided.has(self);
    return areOthersWhole && clusterState.members.some((member) => member.name === name && member.alone === 0);
  }

  /** A member that has lately not answered a survey, or too late. */
  get absent(): Fallback | undefined {
    for (const { name } of this.#state.clusterState.members) {
      if (this.#health.shows(name, 'slow-marks')) return slowMember(name);
      if (this.#health.shows(name, 'silent')) return { reason: 'member_failed', member: name };
    }
    return undefined;
  }

  /** The marks as members told them last. Undefined unless surveys have found them unchanged for a second, with no setback since. */
  recall(fromMs: number, toMs: number): Survey | undefined {
    const { clusterState, decisions, clock, name: self } = this.#state;
    if (clock.monotonicMs() - this.#steadySinceMs < this.#timing.steadyMarksMs) return undefined;
    if (decisions.countedLostStores(clusterState).length > 0) return undefined;
    const heard = new Map([[self, this.#marks.own(fromMs, toMs)]]);
    const assumed = new Map<NodeName, AssumedMarks>();
    for (const { name } of clusterState.members) {
      if (name === self) continue;
      const recalled = this.#marks.recall(name, fromMs, toMs);
      if (!recalled) return undefined;
      heard.set(name, recalled.heard);
      assumed.set(name, recalled.assumed);
    }
    return { heard: ordered(heard), warnings: [], maySpare: true, avoided: this.#health.avoided, assumed };
  }

  /** For a read that need not be complete: this node if it is among the `owners`, or else one that has answered lately. */
  recallOne(owners: readonly NodeName[]): Survey | undefined {
    const { name: self } = this.#state;
    const { avoided } = this.#health;
    const isWell = (owner: NodeName): boolean => !avoided.has(owner) && !this.#health.shows(owner, 'silent');
    const name = owners.includes(self) ? self : owners.find(isWell);
    if (name === undefined) return undefined;
    // The plan heeds no marks, so their range does not matter.
    const heard = name === self ? this.#marks.own(0, 0) : this.#marks.recall(name, 0, 0)?.heard;
    return heard && { heard: new Map([[name, heard]]), warnings: [], maySpare: true, avoided };
  }

  /** Something has changed or failed: nothing is recalled until surveys find the marks steady again. */
  unsettle(): void {
    this.#steadySinceMs = Number.POSITIVE_INFINITY;
  }

  /**
   * Asks every member except the excluded ones. The cluster state may change meanwhile: compare the topology before and after.
   */
  async survey(fromMs: number, toMs: number, options: SurveyOptions = {}): Promise<Survey> {
    const { excluded = new Map<NodeName, Fallback>(), mayHedge = false, asksVouchers = false, span } = options;
    // The time that a voucher waits for an owner says nothing about the member that gives it.
    const excusedMs = asksVouchers ? this.#timing.voucherWaitMsMax : 0;
    const { clusterState, decisions } = this.#state;
    const { changesCount } = this.#marks;
    const heard = new Map<NodeName, HeardNode>();
    const unheard = new Map<NodeName, Fallback>();
    const ask = async (member: Member, deadlineMs: number): Promise<void> => {
      const { name } = member;
      const failure = excluded.get(name);
      if (failure !== undefined) return void unheard.set(name, failure);
      try {
        heard.set(
          name,
          await this.#hear(member, { fromMs, toMs, asksVoucher: asksVouchers, span }, deadlineMs + excusedMs),
        );
        unheard.delete(name);
      } catch (error) {
        reportIfBug(error);
        // A straggler may have been asked twice.
        if (!heard.has(name)) unheard.set(name, { reason: 'member_failed', member: name, detail: errorMessage(error) });
      }
    };
    const lostStores = decisions.countedLostStores(clusterState);
    const isComplete = (): boolean =>
      decisions.mayLeaveOut(unheard.size + lostStores.length) &&
      clusterState.members.every(({ name, alone }) => alone === 0 || heard.has(name));

    const mayLeaveOut = (name: NodeName): boolean =>
      mayHedge && excluded.size + unheard.size === 0 && this.mayLeaveOut(name);
    const straggler = await this.#askAll(ask, mayLeaveOut, excusedMs);
    if (straggler !== undefined) unheard.set(straggler, slowMember(straggler));
    if (!isComplete()) {
      // A member that is only slow should not make an answer incomplete.
      const again = clusterState.members.filter(({ name }) => unheard.has(name) && !excluded.has(name));
      await Promise.all(again.map((member) => ask(member, this.#timing.askDeadlineMs)));
    }
    const warnings = isComplete()
      ? []
      : [...this.#missing(clusterState.members, unheard), ...lostStores.map(lostStoreText)];
    if (unheard.size > 0 || this.#marks.changesCount !== changesCount) this.unsettle();
    else this.#steadySinceMs = Math.min(this.#steadySinceMs, this.#state.clock.monotonicMs());
    const hedged = straggler !== undefined && !heard.has(straggler) ? straggler : undefined;
    const maySpare = unheard.size + lostStores.length === 0;
    const vouchers = asksVouchers
      ? new Map(Array.from(heard, ([name, { voucher }]) => [name, present(voucher, 'a voucher')]))
      : undefined;
    const leftOut = [...unheard.values()];
    return { heard: ordered(heard), vouchers, warnings, leftOut, hedged, maySpare, avoided: this.#health.avoided };
  }

  /** Resolves when all members have answered or failed, or else with the straggler that was not waited for. */
  async #askAll(
    ask: (member: Member, deadlineMs: number) => Promise<void>,
    mayLeaveOut: (name: NodeName) => boolean,
    excusedMs: number,
  ): Promise<NodeName | undefined> {
    const { askDeadlineMs, briefAskDeadlineMs } = this.#timing;
    const [current] = this.#health.membersWith('slow-marks');
    const straggler = current !== undefined && mayLeaveOut(current) ? current : undefined;
    const watch = this.#hedging.watch('slow-marks', (name) => straggler === undefined && mayLeaveOut(name), excusedMs);
    const answers = this.#state.clusterState.members
      .filter(({ name }) => name !== straggler)
      .map((member) =>
        watch.awaiting(
          ask(member, this.#health.shows(member.name, 'silent') ? briefAskDeadlineMs : askDeadlineMs),
          member.name === this.#state.name ? undefined : member.name,
        ),
      );
    try {
      return await Promise.race([Promise.all(answers).then(() => straggler), watch.straggler]);
    } finally {
      watch.end();
    }
  }

  #missing(members: readonly Member[], unheard: ReadonlyMap<NodeName, Fallback>): string[] {
    const { diskTrouble } = this.#state;
    if (diskTrouble) return [`${diskTrouble}, so it can't ask other nodes; samples may be missing. Try another node`];
    return members.flatMap(({ name, alone }) => {
      const reason = unheard.get(name)?.detail;
      if (reason === undefined) return [];
      return [
        `no response from ${name} (${alone > 0 ? 'may have the only copy of some samples; ' : ''}${reason}); samples may be missing`,
      ];
    });
  }

  async #hear(member: Member, asked: MarksAsked, deadlineMs: number): Promise<HeardNode> {
    const { name } = member;
    if (name === this.#state.name) return this.#marks.hearOwn(asked);
    try {
      const heard = await this.#marks.hear(member, asked, deadlineMs);
      this.#health.clear(name, 'silent');
      return heard;
    } catch (error) {
      this.#health.note(name, 'silent');
      throw error;
    }
  }
}

/** Always the same order, because plans are remembered by it. */
function ordered(heard: ReadonlyMap<NodeName, HeardNode>): Map<NodeName, HeardNode> {
  return new Map([...heard].sort(([a], [b]) => (a < b ? -1 : 1)));
}

function lostStoreText(store: StoreId): string {
  return `the data directory ${store} was lost, and its new copies are not complete; samples may be missing`;
}
