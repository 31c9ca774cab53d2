// Keeps one group going on one node. The owner of rank 0 evaluates each slot. Each further owner looks at the board a little later, and
// evaluates a slot that is not done. There is no election: if two nodes evaluate one slot, they write the same timestamps.
//
// Slots are taken in time order, so that each builds on the state of the one before. A node that is too far behind goes on with the newest
// slot, and leaves the others to CatchUp.
import { dayMs, errorMessage, minuteMs, secondMs } from '../base/index.ts';
import type { Timer } from '../ports/index.ts';
import { type BoardEntry, isStored, readBoard, writeBoard } from './board.ts';
import { CatchUp, lateMsMax, outageMsMin } from './catch-up.ts';
import type { AlertNotice, Delivery, Duty, RulePorts } from './contracts.ts';
import { partitionOf, type RuleGroup, slotsOf } from './definitions.ts';
import { GroupEvaluator } from './evaluator.ts';
import { lookBackMs } from './stored-state.ts';

/** How long a slot is left to a living owner that has begun it. The alerts that were last sent two minutes before must not expire. */
const patienceMs = minuteMs;
/** The wall clock and the owners may change meanwhile. */
const sleepMsMax = 30 * secondMs;

/** Time between the turns of two owners. */
const turnOf = ({ intervalMs }: RuleGroup): number => Math.min(intervalMs / 4, 10 * secondMs);

export class GroupRunner {
  readonly evaluator: GroupEvaluator;
  /** Since the start of the node. */
  readonly counts = { slots: 0, takenOver: 0, failed: 0, missed: 0 };
  /** The last slot that this node has evaluated. */
  last: { readonly slotMs: number; readonly durationMs: number } | undefined;
  /** Why the last attempt has failed. Empty if it has not. */
  trouble = '';
  readonly #ports: RulePorts;
  readonly #catchUp: CatchUp;
  #group: RuleGroup;
  #slotAt: (timeMs: number) => number;
  /** The newest slot that needs nothing more from this node. Undefined: it has not followed the board. */
  #handledMs: number | undefined;
  /** Slots before the chosen one that nobody has evaluated. */
  #skippedCount = 0;
  #timer: Timer | undefined;
  #running: Promise<void>;
  #isStopped = false;

  constructor(group: RuleGroup, ports: RulePorts) {
    this.#group = group;
    this.#slotAt = slotsOf(group);
    this.#ports = ports;
    this.evaluator = new GroupEvaluator(ports);
    this.#catchUp = new CatchUp(ports);
    this.#running = this.#run();
  }

  get group(): RuleGroup {
    return this.#group;
  }

  /** Applies from the next slot on. */
  update(group: RuleGroup): void {
    const hasOtherSlots = group.intervalMs !== this.#group.intervalMs;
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
  }

  /** Stops, and ends the series of the group if this node has evaluated it last. Never rejects. */
  async remove(): Promise<void> {
    this.stop();
    await this.#running;
    const group = this.#group;
    await this.evaluator.retire(group, this.#ports.clock.nowMs() - group.queryOffsetMs).catch(() => undefined);
  }

  #sleep(delayMs: number): void {
    this.#timer?.cancel();
    if (!this.#isStopped) this.#timer = this.#ports.clock.setTimer(delayMs, () => void (this.#running = this.#run()));
  }

  async #run(): Promise<void> {
    const { clock, log } = this.#ports;
    const group = this.#group;
    let wakeMs: number;
    try {
      wakeMs = await this.#step(group, this.#slotAt);
      this.trouble = '';
    } catch (error) {
      const reason = errorMessage(error);
      if (this.trouble === '' && !this.#isStopped)
        log.warn('rule-slot-failed', { tenant: group.tenant, namespace: group.namespace, group: group.group, reason });
      this.trouble = reason;
      wakeMs = clock.nowMs() + turnOf(group);
    }
    this.#sleep(Math.min(sleepMsMax, Math.ceil(wakeMs - clock.nowMs())));
  }

  /** Does what is due, and returns when to go on. */
  async #step(group: RuleGroup, slotAt: (timeMs: number) => number): Promise<number> {
    const { intervalMs } = group;
    const duty = await this.#ports.duty(partitionOf(group));
    const nowMs = this.#ports.clock.nowMs();
    // A clock that was set back must not wait for the time that it showed.
    if (!duty || (this.#handledMs ?? 0) > nowMs + intervalMs) this.#handledMs = undefined;
    if (!duty) return slotAt(nowMs) + intervalMs;
    const delayMs = duty.rank * turnOf(group);
    const dueMs = slotAt(nowMs - delayMs);
    const nextMs = dueMs + intervalMs + delayMs;
    if ((this.#handledMs ?? Number.NEGATIVE_INFINITY) >= dueMs)
      return (await this.#catchUp.step(group, duty.rank, dueMs)) ? nowMs : nextMs;
    // No other owner has had its turn yet, so the board can say nothing new.
    const isFirst = duty.rank === 0 && this.#handledMs === dueMs - intervalMs && nowMs < dueMs + turnOf(group);
    const slotMs = isFirst ? dueMs : await this.#choose(group, duty, dueMs, nowMs);
    if (slotMs === 'wait') return nowMs + Math.min(turnOf(group), 2 * secondMs);
    if (slotMs !== 'none') await this.#evaluate(group, duty, slotMs);
    this.#handledMs = Math.max(this.#handledMs ?? 0, slotMs === 'none' ? dueMs : slotMs);
    return nowMs;
  }

  /** The slot that this node must evaluate now. */
  async #choose(
    group: RuleGroup,
    { rank, areDead }: Duty,
    dueMs: number,
    nowMs: number,
  ): Promise<number | 'wait' | 'none'> {
    const { intervalMs } = group;
    const board = await this.#readBoard(group, nowMs);
    const storedMs = [
      ...(this.#handledMs === undefined ? [] : [this.#handledMs]),
      ...[...board].flatMap(([ms, entry]) => (isStored(entry) ? ms : [])),
    ];
    for (const [index, slotMs] of storedMs.entries()) {
      const expectedMs = (storedMs[index - 1] ?? slotMs) + intervalMs;
      if (slotMs > expectedMs) this.#catchUp.noteGap(group, expectedMs, slotMs);
    }
    for (const [slotMs, { stage }] of board) if (stage === 'early') this.#catchUp.shareCare(slotMs);
    const newestMs = storedMs.at(-1);
    const [oldestMs = dueMs] = board.keys();
    const firstMs =
      newestMs === undefined ? this.#slotAt(Math.min(oldestMs, dueMs)) : this.#slotAt(newestMs) + intervalMs;
    if (firstMs > dueMs) {
      const entry = board.get(dueMs);
      return entry?.stage === 'unsent' && entry.rank < rank && newestMs === dueMs ? dueMs : 'none';
    }
    const slotMs = nowMs - firstMs > lateMsMax ? dueMs : firstMs;
    const entry = board.get(slotMs);
    const isInOtherHands = entry?.stage === 'begun' && entry.rank !== rank && areDead[entry.rank] === false;
    if (isInOtherHands && nowMs < slotMs + patienceMs + rank * turnOf(group)) return 'wait';
    if (newestMs !== undefined && nowMs - firstMs > outageMsMin) this.#catchUp.noteGap(group, firstMs, nowMs);
    this.#skippedCount = (slotMs - firstMs) / intervalMs;
    return slotMs;
  }

  /** If there is nothing recent, an older entry tells a long outage from a new group. */
  async #readBoard(group: RuleGroup, nowMs: number): Promise<Map<number, BoardEntry>> {
    const { storage } = this.#ports;
    if (this.#handledMs !== undefined) return readBoard(storage, group, this.#handledMs + 1, nowMs);
    const board = await readBoard(storage, group, nowMs - lookBackMs(group), nowMs);
    return [...board.values()].some(isStored)
      ? board
      : readBoard(storage, group, nowMs - lookBackMs(group) - 2 * dayMs, nowMs);
  }

  async #evaluate(group: RuleGroup, { rank, areDead }: Duty, slotMs: number): Promise<void> {
    const { storage, clock } = this.#ports;
    const startedMs = clock.monotonicMs();
    // If such a write fails, the next owner evaluates the slot too, which does no harm.
    const tell = (stage: 'begun' | 'failed'): void => {
      if (areDead.length > 1) writeBoard(storage, group, slotMs, { stage, rank }).catch(() => undefined);
    };
    tell('begun');
    try {
      const notify = (notices: readonly AlertNotice[]): Promise<Delivery> => this.#notify(group, slotMs, notices);
      const isCareful = this.#catchUp.needsCare;
      if (isCareful) this.#catchUp.noteEarly(slotMs);
      const isSent = await this.evaluator.evaluate(group, { slotMs, isCareful, notify });
      const durationMs = clock.monotonicMs() - startedMs;
      const isLast = rank === areDead.length - 1;
      const stored = isCareful ? 'early' : 'done';
      await writeBoard(storage, group, slotMs, { stage: isSent || isLast ? stored : 'unsent', rank, durationMs });
      this.last = { slotMs, durationMs };
    } catch (error) {
      tell('failed');
      this.counts.failed++;
      throw error;
    }
    this.counts.slots++;
    this.counts.missed += this.#skippedCount;
    this.#skippedCount = 0;
    this.counts.takenOver += Number(rank > 0);
  }

  /** A node that was paused sends nothing if another has come to a later slot: its message could fire a resolved alert again. */
  async #notify(group: RuleGroup, slotMs: number, notices: readonly AlertNotice[]): Promise<Delivery> {
    const { storage, clock, notify } = this.#ports;
    const nowMs = clock.nowMs();
    if (nowMs >= slotMs + group.intervalMs) {
      const later = await readBoard(storage, group, slotMs + 1, nowMs);
      // The pause may also come during this read.
      if (later.size > 0 || clock.nowMs() - nowMs > Math.max(secondMs, turnOf(group))) return 'failed';
    }
    return notify(notices, turnOf(group));
  }
}
