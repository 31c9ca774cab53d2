// Keeps one group going on one node. The owner of rank 0 evaluates each slot. Each further owner looks at the progress a little later,
// and evaluates a slot that is not done. There is no election: if two nodes evaluate one slot, they write the same timestamps.
//
// Slots are taken in time order, so that each builds on the state of the one before. A node that is too far behind, or whose evaluation
// has taken longer than the interval, goes on with the newest slot, and leaves the others to CatchUp. While an evaluation lasts, the node
// *claims* the slots that pass, so that the other owners wait, and it keeps sending the alerts that fire.
import { dayMs, errorMessage, minuteMs, reportIfBug, secondMs } from '../base/index.ts';
import { onNextTick, type Timer } from '../ports/index.ts';
import type { Duty, RulePorts } from './ports.ts';
import { type SlotProgress, Claims, isStored, noRank, readProgress, writeProgress } from './progress.ts';
import { CatchUp, outageMsMin } from './catch-up.ts';
import type { AlertNotice, Delivery, RuleSample } from './contracts.ts';
import { partitionOf, type Rule, type RuleGroup, slotsOf } from './definitions.ts';
import { GroupEvaluator } from './evaluator.ts';
import { lookBackMs } from './stored-state.ts';

/** How often a runner looks whether its work takes long, and whether the process was paused. */
const heartbeatMs = 10 * secondMs;
/** How long a claim of a living owner counts. The alerts that were last sent two minutes before must not expire. */
const claimValidMsOf = ({ intervalMs }: RuleGroup): number => Math.max(minuteMs, intervalMs + 2 * heartbeatMs);
/** Longer work is no longer claimed, so the next owner steps in. If the group has only become slow, that costs one evaluation. */
const claimedMsMaxOf = ({ intervalMs }: RuleGroup, usualMs: number): number =>
  Math.max(minuteMs, 2 * intervalMs, 3 * usualMs);
/** Longer work is taken to be stuck. Then alerts are no longer sent again, so that a watchdog alert expires. */
const busyMsMaxOf = ({ intervalMs }: RuleGroup): number => Math.max(10 * minuteMs, 6 * intervalMs);
/** The wall clock and the owners may change meanwhile. */
const sleepMsMax = 30 * secondMs;

/** Time between the turns of two owners. */
const turnMsOf = ({ intervalMs }: RuleGroup): number => Math.min(intervalMs / 4, 10 * secondMs);

export interface RunnerTerms {
  /** Those of this node, of all tenants. */
  readonly allGroups: () => readonly RuleGroup[];
  /** True if the group is new to the node. Its earlier slots were then never due, even if it has run before. */
  readonly isAdded: boolean;
  /** True if another group may have evaluated its rules until now. It then leaves the past to that one, and begins at its next slot. */
  readonly isSuccessor: boolean;
}

/** A step that is under way. */
interface StepWork {
  readonly sinceMs: number;
  readonly presence: Claims;
  /** Set while it evaluates a slot. */
  claim?: () => Promise<void>;
  isSending?: boolean;
  wasPaused?: boolean;
}

export class GroupRunner {
  readonly evaluator: GroupEvaluator;
  /** Since the start of the node. */
  readonly counts = { slots: 0, takenOver: 0, failed: 0, missed: 0 };
  /** The last slot that this node has evaluated. */
  last: { readonly slotMs: number; readonly durationMs: number } | undefined;
  /** Why the last attempt has failed. Empty if it has not. */
  trouble = '';
  troubleSinceMs = 0;
  /** Steps that have failed in a row. */
  #failuresCount = 0;
  readonly #ports: RulePorts;
  readonly #catchUp: CatchUp;
  #group: RuleGroup;
  #slotAt: (timeMs: number) => number;
  /** The newest slot that needs nothing more from this node. Undefined: it has not followed the progress. */
  #handledMs: number | undefined;
  /** Slots before the chosen one that nobody has evaluated. */
  #skippedCount = 0;
  /** A slot that was passed in a hold. If the hold ends before the next slot, it is evaluated after all. */
  #heldMs: number | undefined;
  /** Since then this node has run without a failure or a pause. So a later gap in the progress is no outage. */
  #healthySinceMs: number;
  /** What the newest slot has taken, on any owner. */
  #usualMs = 0;
  #work: StepWork | undefined;
  #heartbeat: { readonly atMs: number; readonly timer: Timer } | undefined;
  #timer: Timer | undefined;
  #running: Promise<void>;
  #isStopped = false;

  constructor(group: RuleGroup, ports: RulePorts, { allGroups, isAdded, isSuccessor }: RunnerTerms) {
    this.#group = group;
    this.#slotAt = slotsOf(group);
    this.#ports = ports;
    this.evaluator = new GroupEvaluator(ports, allGroups);
    if (isAdded) this.#handledMs = this.#slotAt(ports.clock.nowMs()) - (isSuccessor ? 0 : group.intervalMs);
    this.#catchUp = new CatchUp(ports, allGroups);
    this.#healthySinceMs = isAdded ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
    this.#beat();
    this.#running = this.#run();
  }

  get group(): RuleGroup {
    return this.#group;
  }

  /** Applies from the next slot on. */
  update(group: RuleGroup): void {
    const hasOtherSlots = group.intervalMs !== this.#group.intervalMs;
    if (group.rules !== this.#group.rules) this.#catchUp.noteChange(this.#group, group);
    this.#group = group;
    this.#slotAt = slotsOf(group);
    if (!hasOtherSlots) return;
    // The new slots before now were never due, so they are not missed.
    this.#handledMs &&= this.#slotAt(this.#ports.clock.nowMs());
    void this.#running.then(() => this.#sleep(0));
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#heartbeat?.timer.cancel();
  }

  /** For each of these rules, which are being removed, the times at which this node has written series that nobody has ended. */
  async openTimesMs(rules: readonly Rule[]): Promise<number[][]> {
    await this.#running;
    const all = [this.evaluator.openSeries, this.#catchUp.openSeries];
    return rules.map(({ id }) => all.flatMap((open) => open?.timeMsOf(id) ?? []));
  }

  #sleep(delayMs: number): void {
    this.#timer?.cancel();
    if (!this.#isStopped) this.#timer = this.#ports.clock.setTimer(delayMs, () => void (this.#running = this.#run()));
  }

  /** Notes if the heartbeat is overdue: the process was paused, and took no writes. */
  #notePause(): void {
    const nowMs = this.#ports.clock.nowMs();
    if (!this.#heartbeat || nowMs - this.#heartbeat.atMs <= 2 * heartbeatMs) return;
    this.#healthySinceMs = Math.max(this.#healthySinceMs, nowMs);
    if (this.#work && nowMs - this.#work.sinceMs > heartbeatMs) this.#work.wasPaused = true;
  }

  /**
   * Work for an old slot, or that is overdue, makes nobody wait, but still shows that there is no outage. Work that a pause has
   * interrupted shows nothing, because there may have been one.
   */
  async #claim(isOverdue = false): Promise<void> {
    const work = this.#work;
    this.#notePause();
    if (!work || this.#healthySinceMs > work.sinceMs) return;
    await (work.claim && !isOverdue ? work.claim() : work.presence.extendTo(this.#slotAt(this.#ports.clock.nowMs())));
  }

  #beat(): void {
    const { clock } = this.#ports;
    const [group, work, nowMs] = [this.#group, this.#work, clock.nowMs()];
    this.#notePause();
    this.#heartbeat = { atMs: nowMs, timer: onNextTick(clock, heartbeatMs, () => this.#beat()) };
    if (!work || nowMs - work.sinceMs > busyMsMaxOf(group)) return;
    void this.#claim(nowMs - work.sinceMs > claimedMsMaxOf(group, this.#usualMs));
    if (work.isSending || nowMs - work.sinceMs < heartbeatMs) return;
    work.isSending = true;
    // If the node can't read, the step itself fails, and says why.
    void this.evaluator
      .sendAgain(group, { slotMs: this.#slotAt(nowMs), notify: this.#notifierOf(group) })
      .catch(reportIfBug)
      .finally(() => (work.isSending = false));
  }

  #notifierOf(group: RuleGroup): (notices: readonly AlertNotice[]) => Promise<Delivery> {
    return (notices) => this.#ports.notify(notices, turnMsOf(group));
  }

  async #run(): Promise<void> {
    const { clock, log } = this.#ports;
    const group = this.#group;
    let wakeMs: number;
    try {
      wakeMs = await this.#step(group, this.#slotAt);
      this.trouble = '';
      this.#failuresCount = 0;
    } catch (error) {
      reportIfBug(error);
      const reason = errorMessage(error);
      this.#failuresCount++;
      // If the first retry succeeds, the operator has nothing to do.
      if (this.#failuresCount === 2 && !this.#isStopped)
        log.warn('rule-slot-failed', { tenant: group.tenant, namespace: group.namespace, group: group.group, reason });
      if (this.trouble === '') this.troubleSinceMs = clock.nowMs();
      this.trouble = reason;
      this.#healthySinceMs = Number.POSITIVE_INFINITY;
      wakeMs = clock.nowMs() + turnMsOf(group);
    }
    this.#work = undefined;
    this.#sleep(Math.min(sleepMsMax, Math.ceil(wakeMs - clock.nowMs())));
  }

  /** Does what is due, and returns when to go on. */
  async #step(group: RuleGroup, slotAt: (timeMs: number) => number): Promise<number> {
    const { intervalMs } = group;
    const duty = await this.#ports.duty(partitionOf(group));
    const nowMs = this.#ports.clock.nowMs();
    // A clock that was set back must not wait for the time that it showed.
    if (!duty || (this.#handledMs ?? 0) > nowMs + intervalMs) this.#handledMs = undefined;
    this.#catchUp.checkClock();
    if (!duty) {
      this.#healthySinceMs = Number.POSITIVE_INFINITY;
      return slotAt(nowMs) + intervalMs;
    }
    const delayMs = duty.rank * turnMsOf(group);
    const dueMs = slotAt(nowMs - delayMs);
    // Work that begins between a slot and this owner's turn may outlast the turn. That slot must not look like an outage.
    const presentAfterMs = this.#healthySinceMs <= slotAt(nowMs) ? dueMs : slotAt(nowMs);
    this.#work = { sinceMs: nowMs, presence: new Claims(this.#ports.storage, group, noRank, presentAfterMs) };
    const nextMs = dueMs + intervalMs + delayMs;
    if ((this.#handledMs ?? Number.NEGATIVE_INFINITY) >= dueMs) {
      const livingRank = duty.areDead.slice(0, duty.rank).filter((isDead) => !isDead).length;
      if (this.#heldMs !== dueMs) return (await this.#catchUp.step(group, livingRank, dueMs)) ? nowMs : nextMs;
      if (nowMs < this.#catchUp.holdUntilMs) return Math.min(nextMs, this.#catchUp.holdUntilMs);
      await this.#evaluate(group, duty, dueMs);
      return nowMs;
    }
    // No other owner has had its turn yet, so the progress can say nothing new.
    const isFirst = duty.rank === 0 && this.#handledMs === dueMs - intervalMs && nowMs < dueMs + turnMsOf(group);
    const slotMs = isFirst ? dueMs : await this.#choose(group, duty, dueMs, nowMs);
    if (slotMs === 'wait') return nowMs + Math.min(turnMsOf(group), 2 * secondMs);
    if (slotMs !== 'none') await this.#evaluate(group, duty, slotMs);
    this.#handledMs = Math.max(this.#handledMs ?? 0, slotMs === 'none' ? dueMs : slotMs);
    return nowMs;
  }

  get #wasSlow(): boolean {
    return (this.last?.durationMs ?? 0) > this.#group.intervalMs;
  }

  /** The slot that this node must evaluate now. */
  async #choose(
    group: RuleGroup,
    { rank, areDead }: Duty,
    dueMs: number,
    nowMs: number,
  ): Promise<number | 'wait' | 'none'> {
    const { intervalMs } = group;
    const progress = await this.#readProgress(group, nowMs);
    this.#notePause();
    // `nowMs` lies before the pause, which would then not count as an outage.
    if (this.#work?.wasPaused) return 'wait';
    const newestMs = this.#noteGaps(group, progress, nowMs);
    if (newestMs !== undefined)
      await this.evaluator.handOver(group, { slotMs: newestMs, notify: this.#notifierOf(group) });
    const [oldestMs = dueMs] = progress.keys();
    const firstMs =
      newestMs === undefined ? this.#slotAt(Math.min(oldestMs, dueMs)) : this.#slotAt(newestMs) + intervalMs;
    const newest = newestMs === undefined ? undefined : progress.get(newestMs);
    const unsentRank = newest?.stage === 'unsent' && newest.rank < rank ? newest.rank : undefined;
    if (firstMs > dueMs) return unsentRank !== undefined && newestMs === dueMs ? dueMs : 'none';
    const [claimMs = 0, claim] =
      [...progress].findLast(([, entry]) => entry.stage === 'done' || entry.rank !== noRank) ?? [];
    // An owner that reaches no Alertmanager must not keep a slow group for itself.
    const isClaimedByOther =
      claim?.stage === 'begun' &&
      ![rank, unsentRank].includes(claim.rank) &&
      areDead[claim.rank] === false &&
      nowMs < claimMs + claimValidMsOf(group) + (rank + claim.rank) * turnMsOf(group);
    if (isClaimedByOther) {
      this.#handledMs = newestMs;
      return 'wait';
    }
    const isBehind = nowMs - firstMs > outageMsMin || (this.#wasSlow && this.last?.slotMs === newestMs);
    const slotMs = isBehind ? dueMs : firstMs;
    if (slotMs > firstMs) this.#catchUp.noteMissed(group, firstMs, slotMs);
    this.#skippedCount = (slotMs - firstMs) / intervalMs;
    return slotMs;
  }

  /** Tells CatchUp of missed slots and of outages. Returns the newest slot that is stored. */
  #noteGaps(group: RuleGroup, progress: ReadonlyMap<number, SlotProgress>, nowMs: number): number | undefined {
    this.#healthySinceMs = Math.min(this.#healthySinceMs, nowMs);
    let [storedMs, workedMs] = [this.#handledMs, this.#handledMs];
    const [oldestMs = nowMs] = progress.keys();
    const [firstEarlyMs] = [...progress].find(([, { stage }]) => stage === 'early') ?? [];
    // Owners that start together see each other's first entries, which are for a slot of the outage. So work may begin `lateMs` later.
    const noteWork = (atMs: number, lateMs = 0): void => {
      const fromMs = (workedMs ?? Number.POSITIVE_INFINITY) + group.intervalMs;
      if (fromMs < atMs || (fromMs === atMs && atMs === firstEarlyMs))
        this.#catchUp.noteOutage(group, fromMs, Math.min(atMs + lateMs, this.#healthySinceMs));
      workedMs = atMs;
    };
    for (const [slotMs, entry] of progress) {
      if (entry.stage === 'done') noteWork(slotMs);
      else if (entry.stage !== 'failed') noteWork(slotMs, group.intervalMs + entry.rank * turnMsOf(group));
      if (entry.stage === 'early') this.#catchUp.shareRecovery(slotMs);
      if (entry.stage === 'done') this.#usualMs = entry.durationMs;
      if (!isStored(entry)) continue;
      const missedMs = storedMs === undefined ? oldestMs : storedMs + group.intervalMs;
      if (slotMs > missedMs) this.#catchUp.noteMissed(group, missedMs, slotMs);
      storedMs = slotMs;
    }
    noteWork(nowMs);
    return storedMs;
  }

  /** If there is nothing recent, an older entry tells a long outage from a new group. */
  async #readProgress(group: RuleGroup, nowMs: number): Promise<Map<number, SlotProgress>> {
    const { storage } = this.#ports;
    const slotMs = this.#slotAt(nowMs);
    // The usual case: another owner has done the only new slot. No copy can say more than that.
    if (this.#handledMs === slotMs - group.intervalMs && this.trouble === '') {
      const ofOneCopy = await readProgress(storage, group, slotMs, slotMs, true);
      if (ofOneCopy.get(slotMs)?.stage === 'done') return ofOneCopy;
    }
    if (this.#handledMs !== undefined) return readProgress(storage, group, this.#handledMs + 1, nowMs);
    const progress = await readProgress(storage, group, nowMs - lookBackMs(group), nowMs);
    return [...progress.values()].some(isStored)
      ? progress
      : readProgress(storage, group, nowMs - lookBackMs(group) - 2 * dayMs, nowMs);
  }

  async #evaluate(group: RuleGroup, { rank, areDead }: Duty, slotMs: number): Promise<void> {
    const { storage, clock } = this.#ports;
    const startedMs = clock.monotonicMs();
    const claims = new Claims(storage, group, rank, slotMs);
    const isHeld = clock.nowMs() < this.#catchUp.holdUntilMs;
    // A held slot may lie in the outage, which a claim would hide from the others.
    const isClaimed = areDead.length > 1 && !isHeld;
    // Most evaluations end long before the next owner looks, and need no claim.
    const unclaimedMs = rank === 0 ? slotMs + turnMsOf(group) / 8 - clock.nowMs() : 0;
    const claiming =
      isClaimed && unclaimedMs > this.#usualMs ? clock.setTimer(unclaimedMs, () => claims.begin()) : undefined;
    if (isClaimed && !claiming) claims.begin();
    if (this.#work) this.#work.claim = () => claims.extendTo(slotsOf(group)(clock.nowMs() - rank * turnMsOf(group)));
    void this.#claim();
    try {
      const unhurried: RuleSample[] = [];
      const terms = { slotMs, unhurried, isRecovering: this.#catchUp.isRecovering, notify: this.#notifierOf(group) };
      if (terms.isRecovering) this.#catchUp.noteEarly(slotMs);
      const isSent = await (isHeld ? this.evaluator.sendAgain(group, terms) : this.evaluator.evaluate(group, terms));
      // In a cluster, a write that is cut off may leave any of its samples, and a slot that is done must have its completions.
      if (areDead.length > 1 && unhurried.length > 0) await storage.append(unhurried.splice(0));
      const durationMs = clock.monotonicMs() - startedMs;
      // Before the slot is done, or the next owner would begin the next slot too.
      await this.#claim();
      const isLast = rank === areDead.length - 1;
      const stored = terms.isRecovering ? 'early' : 'done';
      await writeProgress(
        storage,
        group,
        slotMs,
        { stage: isSent || isLast ? stored : 'unsent', rank, durationMs },
        unhurried,
      );
      this.last = { slotMs, durationMs };
      if (!isHeld) this.#usualMs = durationMs;
    } catch (error) {
      if (isClaimed) claims.begin();
      claims.giveUp();
      this.counts.failed++;
      throw error;
    } finally {
      claiming?.cancel();
    }
    this.#heldMs = isHeld ? slotMs : undefined;
    this.counts.slots += Number(!isHeld);
    this.counts.missed += this.#skippedCount;
    this.#skippedCount = 0;
    this.counts.takenOver += Number(!isHeld && rank > 0);
  }
}
