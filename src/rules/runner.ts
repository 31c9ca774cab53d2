// Keeps one group going on one node, in *steps*, one at a time. A step asks failover/turns.ts what to do, does it, and says when the next
// one is due. There is no election: if two owners evaluate one slot, they write the same timestamps. docs/failover.md has the rules.
//
// A step that fails is tried again a turn later. If it has met a bug, the runner first forgets what it has concluded, and reads it from
// the stored progress again, as after a start of the node. Other groups go on.
import { assert, errorMessage, isBug, minuteMs, present, reportIfBug } from '../base/index.ts';
import type { Timer } from '../ports/index.ts';
import { CatchUp } from './catch-up.ts';
import type { RuleSample } from './contracts.ts';
import { partitionOf, type Rule, type RuleGroup, slotsOf } from './definitions.ts';
import { GroupEvaluator, type SlotTerms } from './evaluator.ts';
import { afterRead, unproven } from './failover/health.ts';
import { Heartbeat } from './failover/heartbeat.ts';
import { isOfWrongClock, phaseAt, type RecoveryPhase } from './failover/recovery.ts';
import { claimValidMsOf, longOutageMs, pollMsOf, sleepMsMax, startSpreadMsMax, turnMsOf } from './failover/timings.ts';
import {
  chooseSlot,
  finalStage,
  firstTurnMsOf,
  type GroupSlots,
  nextAction,
  type OwnerTurn,
  type OwnEvaluation,
  type ProgressView,
  type RunnerPosition,
  turnOf,
  unknownPosition,
  whenToClaim,
} from './failover/turns.ts';
import { type RulePorts, withOrder } from './ports.ts';
import { Claims, type GroupProgress, newestStoredIn, readProgress, writeProgress } from './progress.ts';
import { lookBackMs } from './stored-state.ts';

export interface RunnerTerms {
  /** The groups of this node, of all tenants. */
  readonly allGroups: () => readonly RuleGroup[];
  /** True if the group is new to the node. Its earlier slots were then never due, even if it has run before. */
  readonly isAdded: boolean;
  /** True if another group may have evaluated its rules until now. It then leaves the past to that one, and begins at its next slot. */
  readonly isSuccessor: boolean;
  /** True if many groups are added with it. */
  readonly isOfMany?: boolean;
}

/** Steps that have failed in a row. */
interface StepFailures {
  /** Why the last one has failed. */
  readonly reason: string;
  readonly sinceMs: number;
  readonly count: number;
}

interface ScheduledGroup extends GroupSlots {
  readonly group: RuleGroup;
}

/** A larger change of the query offset takes effect at once, because alerts would expire while the group waits. */
const bridgedShiftMsMax = minuteMs;

const scheduled = (group: RuleGroup): ScheduledGroup => ({
  group,
  intervalMs: group.intervalMs,
  slotAt: slotsOf(group),
});

export class GroupRunner {
  readonly evaluator: GroupEvaluator;
  /** Since the start of the node. */
  readonly counts = { slots: 0, takenOver: 0, failed: 0, missed: 0 };
  last: OwnEvaluation | undefined;
  /** How many of its latest evaluations have outlasted the interval, as long as no other owner has taken over. */
  overrunsCount = 0;
  /** Undefined if the last step has succeeded. */
  failures: StepFailures | undefined;
  readonly #ports: RulePorts;
  readonly #catchUp: CatchUp;
  readonly #heartbeat: Heartbeat;
  #scheduled: ScheduledGroup;
  readonly #isAdded: boolean;
  readonly #foundMs: number;
  #position = unknownPosition;
  /** The last reading, if it has shown another owner's claim. */
  #awaited: { readonly view: ProgressView; readonly readMs: number } | undefined;
  /** The last slot before the query offset has changed, and the time of its samples. */
  #beforeShift: { readonly slotMs: number; readonly timeMs: number } | undefined;
  /** Resolves when no step is under way. */
  #stepEnded: Promise<void>;
  #nextStep: Timer | 'stopped' | undefined;

  constructor(group: RuleGroup, ports: RulePorts, { allGroups, isAdded, isSuccessor, isOfMany }: RunnerTerms) {
    this.#scheduled = scheduled(group);
    this.#ports = ports;
    this.evaluator = new GroupEvaluator(
      withOrder(ports, () => this.#catchUp.orderOf(this.group)),
      allGroups,
    );
    this.#catchUp = new CatchUp(ports, allGroups);
    this.#heartbeat = new Heartbeat(ports, isAdded ? { state: 'unbroken' } : unproven, () =>
      this.evaluator.sendAgain(this.group, this.#termsOf(this.group, this.#currentSlotMs)),
    );
    this.#isAdded = isAdded;
    this.#foundMs = ports.clock.nowMs();
    const isNextSlotNear = this.#currentSlotMs + group.intervalMs - this.#foundMs <= startSpreadMsMax;
    const beginsWithNextSlot = isSuccessor || (isOfMany && isNextSlotNear);
    if (isAdded) this.#advance('handled', this.#currentSlotMs - (beginsWithNextSlot ? 0 : group.intervalMs));
    this.#stepEnded = this.#runStep();
  }

  get group(): RuleGroup {
    return this.#scheduled.group;
  }

  get #currentSlotMs(): number {
    return this.#scheduled.slotAt(this.#ports.clock.nowMs());
  }

  /** The group was added, and this node has not come beyond the slot that was past by then. */
  get #isNew(): boolean {
    const { slotMs } = this.#position;
    return (
      this.#isAdded &&
      slotMs !== undefined &&
      slotMs < this.#scheduled.slotAt(this.#foundMs) &&
      this.#ports.clock.nowMs() >= this.#foundMs
    );
  }

  /** Applies from the next step on. */
  update(group: RuleGroup): void {
    const before = this.group;
    const shiftMs = Math.abs(group.queryOffsetMs - before.queryOffsetMs);
    const slotMs = this.#currentSlotMs;
    if (shiftMs > 0 && this.#beforeShift?.slotMs !== slotMs) {
      this.#beforeShift = shiftMs <= bridgedShiftMsMax ? { slotMs, timeMs: slotMs - before.queryOffsetMs } : undefined;
    }
    this.#scheduled = scheduled(group);
    if (group.rules !== before.rules) this.#catchUp.noteChange(before, group);
    if (group.intervalMs === before.intervalMs) return;
    // The new slots before now were never due, so they are not missed.
    if (this.#position.state !== 'unknown') this.#position = { state: 'handled', slotMs: this.#currentSlotMs };
    void this.#stepEnded.then(() => this.#sleep(0));
  }

  stop(): void {
    if (this.#nextStep !== 'stopped') this.#nextStep?.cancel();
    this.#nextStep = 'stopped';
    this.#heartbeat.stop();
  }

  /** For each of these rules, which are being removed, the times at which this node has written series that nobody has ended. */
  async openTimesMs(rules: readonly Rule[]): Promise<number[][]> {
    await this.#stepEnded;
    const all = [this.evaluator.openSeries, this.#catchUp.openSeries];
    return rules.map(({ id }) => all.flatMap((open) => open?.timeMsOf(id) ?? []));
  }

  #sleep(delayMs: number): void {
    if (this.#nextStep === 'stopped') return;
    this.#nextStep?.cancel();
    this.#nextStep = this.#ports.clock.setTimer(delayMs, () => void (this.#stepEnded = this.#runStep()));
  }

  async #runStep(): Promise<void> {
    const { clock } = this.#ports;
    let wakeMs: number;
    try {
      wakeMs = await this.#step(this.#scheduled);
      this.failures = undefined;
    } catch (error) {
      reportIfBug(error);
      this.#noteFailure(error);
      wakeMs = clock.nowMs() + turnMsOf(this.group.intervalMs);
    }
    this.#heartbeat.endStep();
    this.#sleep(Math.min(sleepMsMax, Math.ceil(wakeMs - clock.nowMs())));
  }

  #noteFailure(error: unknown): void {
    const { clock, log } = this.#ports;
    const { tenant, namespace, group } = this.group;
    const { sinceMs = clock.nowMs(), count = 0 } = this.failures ?? {};
    const reason = errorMessage(error);
    this.failures = { reason, sinceMs, count: count + 1 };
    // If the first retry succeeds, the operator has nothing to do.
    if (this.failures.count === 2 && this.#nextStep !== 'stopped')
      log.warn('rule-slot-failed', { tenant, namespace, group, reason });
    this.#heartbeat.health = unproven;
    if (!isBug(error)) return;
    this.#position = unknownPosition;
    this.#catchUp.reset();
  }

  /** Does what is due, and returns when to go on. */
  async #step({ group, ...slots }: ScheduledGroup): Promise<number> {
    const duty = await this.#ports.duty(partitionOf(group));
    const nowMs = this.#ports.clock.nowMs();
    this.#forgetFuture(nowMs);
    if (!duty) {
      this.#leaveToOthers(Infinity);
      this.#position = unknownPosition;
      this.#heartbeat.health = unproven;
      return slots.slotAt(nowMs) + slots.intervalMs;
    }
    const turn = turnOf(slots, duty, nowMs);
    const { recovery } = this.#catchUp;
    this.#heartbeat.beginStep(group, turn);
    switch (nextAction(this.#position, turn, phaseAt(recovery, nowMs))) {
      case 'evaluate-due-slot':
        await this.#takeSlot(group, turn, turn.dueMs);
        return nowMs;
      case 'read-progress':
        if (this.#isNew && nowMs < firstTurnMsOf(turn, this.#foundMs)) return nowMs + pollMsOf(group.intervalMs);
        return (await this.#followProgress(group, turn)) === 'wait' ? nowMs + pollMsOf(group.intervalMs) : nowMs;
      case 'wait-for-hold':
        return Math.min(turn.nextTurnMs, present(recovery.holdUntilMs, 'the end of a hold'));
      case 'catch-up':
        return (await this.#catchUp.step(group, turn)) === 'idle' ? turn.nextTurnMs : nowMs;
    }
  }

  /** The troubles of this node's evaluations are over once a later slot is stored. They have no other end but a success. */
  #leaveToOthers(storedMs: number): void {
    this.evaluator.endFailuresBefore(storedMs);
    if (this.last && this.last.slotMs < storedMs) this.overrunsCount = 0;
  }

  /** After the wall clock was set back, the group must not wait for the time that it showed before. */
  #forgetFuture(nowMs: number): void {
    const { slotMs } = this.#position;
    if (slotMs !== undefined && slotMs > nowMs + this.group.intervalMs) this.#position = unknownPosition;
    if (isOfWrongClock(this.#catchUp.recovery, nowMs)) this.#catchUp.reset();
  }

  /** A change of the interval during the step may have moved the position further already. */
  #advance(state: Exclude<RunnerPosition['state'], 'unknown'>, slotMs: number): void {
    if (this.#position.state === 'unknown' || this.#position.slotMs <= slotMs) this.#position = { state, slotMs };
  }

  /** Learns what the other owners have done, and evaluates a slot that they have left open. */
  async #followProgress(group: RuleGroup, turn: OwnerTurn): Promise<'wait' | 'go-on'> {
    const awaited = this.#awaited;
    const isRecent =
      awaited && turn.nowMs >= awaited.readMs && turn.nowMs < awaited.readMs + turnMsOf(group.intervalMs);
    // A claimant that dies, and a claim that expires, need no reading to be noticed.
    if (isRecent && chooseSlot(turn, awaited.view).kind === 'claimed-by-other') return 'wait';
    this.#awaited = undefined;
    const progress = await this.#readProgress(group, turn, awaited === undefined);
    // The time of this turn lies before the pause, which would then not count as an outage.
    if (this.#heartbeat.wasStepPaused()) return 'wait';
    this.#learnFrom(group, turn, progress);
    const storedMs = newestStoredIn(progress) ?? this.#position.slotMs;
    this.#leaveToOthers(newestStoredIn(progress) ?? -Infinity);
    if (storedMs !== undefined) await this.evaluator.handOver(group, this.#termsOf(group, storedMs));
    const view = { progress, storedMs, last: this.last };
    const choice = chooseSlot(turn, view);
    switch (choice.kind) {
      case 'nothing-due':
        this.#advance('handled', turn.dueMs);
        return 'go-on';
      case 'claimed-by-other':
        if (storedMs !== undefined) this.#advance('handled', storedMs);
        this.#awaited = { view, readMs: turn.nowMs };
        return 'wait';
      case 'evaluate': {
        const { firstOpenMs, slotMs } = choice;
        if (firstOpenMs < slotMs) this.#catchUp.noteMissed(group, { fromMs: firstOpenMs, untilMs: slotMs });
        await this.#takeSlot(group, turn, slotMs);
        this.counts.missed += (slotMs - firstOpenMs) / group.intervalMs;
        return 'go-on';
      }
    }
  }

  /** The entries after the position, or the recent ones if that is unknown. */
  async #readProgress(group: RuleGroup, turn: OwnerTurn, isFirstLook: boolean): Promise<GroupProgress> {
    const { nowMs, slotAt, rank, areDead } = turn;
    const { storage } = this.#ports;
    if (this.#position.state === 'unknown') {
      const fromMs = nowMs - lookBackMs(group);
      const recent = await readProgress(storage, group, fromMs, nowMs);
      return newestStoredIn(recent) === undefined ? readProgress(storage, group, fromMs - longOutageMs, nowMs) : recent;
    }
    const slotMs = slotAt(nowMs);
    // Usually another owner has done the only new slot, and no copy can say more than that. If it is at work, the next look reads all.
    if (isFirstLook && this.#position.slotMs === slotMs - group.intervalMs && !this.failures) {
      const ofOneCopy = await readProgress(storage, group, slotMs, slotMs, true);
      const entry = ofOneCopy.get(slotMs);
      const isClaimed = entry?.stage === 'begun' && entry.rank < rank && areDead[entry.rank] === false;
      if (entry?.stage === 'done' || (isClaimed && nowMs < slotMs + claimValidMsOf(group.intervalMs))) return ofOneCopy;
    }
    return readProgress(storage, group, this.#position.slotMs + 1, nowMs);
  }

  #learnFrom(group: RuleGroup, { nowMs, intervalMs }: OwnerTurn, progress: GroupProgress): void {
    const heartbeat = this.#heartbeat;
    heartbeat.health = afterRead(heartbeat.health, nowMs);
    for (const entry of progress.values()) if (entry.stage === 'done') heartbeat.usualMs = entry.durationMs;
    const reading = { progress, handledMs: this.#position.slotMs, intervalMs, nowMs };
    this.#catchUp.noteProgress(group, reading, heartbeat.health);
  }

  /** Evaluates a slot under a claim. A failure gives the claim up, so that the next owner need not wait for it to expire. */
  async #takeSlot(group: RuleGroup, turn: OwnerTurn, slotMs: number): Promise<void> {
    assert(slotMs === turn.slotAt(slotMs), 'a group must be evaluated at its slots');
    assert(slotMs <= turn.dueMs, 'an owner must wait for its turn');
    const { storage, clock } = this.#ports;
    const phase = phaseAt(this.#catchUp.recovery, clock.nowMs());
    const claims = new Claims(storage, group, turn.rank, slotMs);
    const when = whenToClaim(turn, { phase, lateMs: clock.nowMs() - slotMs, usualMs: this.#heartbeat.usualMs });
    const delayedClaim = typeof when === 'number' ? clock.setTimer(when, () => claims.begin()) : undefined;
    if (when === 'at-once') claims.begin();
    this.#heartbeat.beginEvaluation(claims);
    try {
      this.last = await this.#evaluate(group, turn, slotMs, phase);
    } catch (error) {
      // Whether this claim is acknowledged tells the other owners if the failure was an outage.
      if (when !== 'never') claims.begin();
      claims.giveUp();
      this.counts.failed++;
      throw error;
    } finally {
      delayedClaim?.cancel();
    }
    if (phase === 'hold') return this.#advance('held', slotMs);
    this.#advance('handled', slotMs);
    this.#heartbeat.usualMs = this.last.durationMs;
    this.overrunsCount = this.last.durationMs > group.intervalMs ? this.overrunsCount + 1 : 0;
    this.counts.slots++;
    if (turn.rank > 0) this.counts.takenOver++;
  }

  /** Evaluates the rules, or only resends their alerts in a hold. Then it writes the slot into the progress. */
  async #evaluate(group: RuleGroup, turn: OwnerTurn, slotMs: number, phase: RecoveryPhase): Promise<OwnEvaluation> {
    const { storage, clock } = this.#ports;
    const startedMs = clock.monotonicMs();
    // A completion is a sample which says that the results of a rule are stored. Those that tell nothing new wait here for one write.
    const unhurried: RuleSample[] = [];
    const terms = { ...this.#termsOf(group, slotMs), unhurried, isRecovering: phase !== 'normal' };
    if (terms.isRecovering) this.#catchUp.noteOwnEarlySlot(slotMs);
    const isSent = await (phase === 'hold'
      ? this.evaluator.sendAgain(group, terms)
      : this.#evaluateRules(group, terms));
    // In a cluster, a write that is cut off may leave any of its samples, and a slot that is done must have its completions.
    const ownersCount = turn.areDead.length;
    if (ownersCount > 1 && unhurried.length > 0) await storage.append(unhurried.splice(0));
    const durationMs = clock.monotonicMs() - startedMs;
    // If the next slot is due already, it is claimed before this one is stored. Otherwise the next owner would begin it too.
    await this.#heartbeat.coverDueSlot();
    const entry = { stage: finalStage(turn, phase, isSent), rank: turn.rank, durationMs };
    await writeProgress(storage, group, slotMs, entry, unhurried);
    return { slotMs, durationMs };
  }

  /** After a change of the query offset, this repeats no time that has its results, and leaves out none. */
  async #evaluateRules(group: RuleGroup, terms: SlotTerms): Promise<boolean> {
    const shift = this.#beforeShift;
    const { slotMs } = terms;
    if (slotMs === shift?.slotMs)
      return this.evaluator.evaluate({ ...group, queryOffsetMs: slotMs - shift.timeMs }, terms);
    if (shift && slotMs > shift.slotMs) {
      const timeMs = slotMs - group.queryOffsetMs;
      if (timeMs <= shift.timeMs) return true;
      const isFirst = slotMs === shift.slotMs + group.intervalMs;
      const untilMs = isFirst ? timeMs : -Infinity;
      for (let leftOutMs = shift.timeMs + group.intervalMs; leftOutMs < untilMs; leftOutMs += group.intervalMs)
        await this.evaluator.evaluate({ ...group, queryOffsetMs: slotMs - leftOutMs }, terms);
    }
    return this.evaluator.evaluate(group, terms);
  }

  /** Alertmanager gets one turn to answer, because then the next owner can try. */
  #termsOf({ intervalMs }: RuleGroup, slotMs: number): Pick<SlotTerms, 'slotMs' | 'notify'> {
    return { slotMs, notify: (notices) => this.#ports.notify(notices, turnMsOf(intervalMs)) };
  }
}
