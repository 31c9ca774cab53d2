// Keeps the recovery of a group (failover/recovery.ts), and evaluates the slots that it owes: one at a time, oldest first, and only when
// the runner has no slot due. It evaluates only recording rules, because an alert for the past could fire again after it has resolved.
// It leaves out those that read their own results: a running total has gone on from before the gap, and would fall at its end.
import { assert } from '../base/index.ts';
import type { ResultOrder } from './contracts.ts';
import { type Rule, type RuleGroup, slotsOf } from './definitions.ts';
import { GroupEvaluator } from './evaluator.ts';
import { firstEarlyIn, missedIn, outagesIn, type ProgressGap, type ProgressReading } from './failover/gaps.ts';
import type { RunnerHealth } from './failover/health.ts';
import {
  afterMissed,
  afterOutage,
  afterOwnEarlySlot,
  afterReadingEarlySlot,
  type GroupRecovery,
  mayCatchUp,
  oldestOwedMs,
} from './failover/recovery.ts';
import { catchUpWaitMs, sourcesWaitMs } from './failover/timings.ts';
import type { OwnerTurn } from './failover/turns.ts';
import type { OpenSeries } from './open-series.ts';
import { type EvaluationPorts, withOrder } from './ports.ts';
import { readProgress, writeProgress } from './progress.ts';
import { circularAmong, othersOf, sourcesDelayMs, sourcesOf } from './sources.ts';
import { lookBackMs } from './stored-state.ts';

/** What evaluates the owed slots of one version of a group. */
interface BacklogRecorder {
  readonly group: RuleGroup;
  readonly rules: readonly Rule[];
  readonly sources: readonly RuleGroup[];
  /** The runner's evaluator must keep the state of the newest slot, so this is another one. */
  readonly evaluator: GroupEvaluator;
}

interface Backlog {
  /** In time order, and never empty. */
  readonly slotsMs: number[];
  readonly plannedMs: number;
  recorder: BacklogRecorder;
}

const isRecording = ({ kind }: Rule): boolean => kind === 'recording';

const keyOf = ({ tenant, namespace, group }: RuleGroup): string => JSON.stringify([tenant, namespace, group]);

export class CatchUp {
  readonly #ports: EvaluationPorts;
  readonly #allGroups: () => readonly RuleGroup[];
  #recovery: GroupRecovery = {};
  #backlog: Backlog | undefined;
  /** The owed slot that was evaluated last, until its series are handed over to the slots after it. */
  #last: { readonly slotMs: number; readonly openSeries: OpenSeries } | undefined;
  /** By id: when a rule was added, or got another expression. */
  #changedMs = new Map<string, number>();

  constructor(ports: EvaluationPorts, allGroups: () => readonly RuleGroup[]) {
    this.#ports = ports;
    this.#allGroups = allGroups;
  }

  get recovery(): GroupRecovery {
    return this.#recovery;
  }

  get openSeries(): OpenSeries | undefined {
    return this.#last?.openSeries;
  }

  /** Of the results that the runner writes now. */
  orderOf(group: RuleGroup): ResultOrder {
    if (!this.#backlog && oldestOwedMs(this.#recovery) === undefined) return { group: keyOf(group), kind: 'in-order' };
    const recoveringMs = Math.max(0, (this.#recovery.normalFromMs ?? 0) - this.#ports.clock.nowMs());
    return { group: keyOf(group), kind: 'ahead', patienceMs: recoveringMs + catchUpWaitMs };
  }

  noteProgress(group: RuleGroup, reading: ProgressReading, health: RunnerHealth): void {
    for (const gap of missedIn(reading)) this.noteMissed(group, gap);
    const outages = outagesIn(reading, health);
    const delayMs = outages.length > 0 ? sourcesDelayMs(group, this.#allGroups()) : 0;
    for (const outage of outages) this.#recovery = afterOutage(this.#recovery, outage, delayMs);
    const earlyMs = firstEarlyIn(reading.progress);
    if (earlyMs !== undefined) this.#recovery = afterReadingEarlySlot(this.#recovery, earlyMs);
  }

  noteMissed(group: RuleGroup, gap: ProgressGap): void {
    this.#recovery = afterMissed(this.#recovery, gap, lookBackMs(group));
  }

  noteOwnEarlySlot(slotMs: number): void {
    this.#recovery = afterOwnEarlySlot(this.#recovery, slotMs);
  }

  /** A changed rule is evaluated for no earlier slot. Its results would stand among those of the rule that it has replaced. */
  noteChange(before: RuleGroup, after: RuleGroup): void {
    const expressions = new Map(before.rules.map(({ id, expression }) => [id, expression]));
    const changedMsOf = ({ id, expression }: Rule): number =>
      expressions.get(id) === expression ? (this.#changedMs.get(id) ?? 0) : this.#ports.clock.nowMs();
    this.#changedMs = new Map(after.rules.map((rule) => [rule.id, changedMsOf(rule)]));
  }

  /** Ends the recovery, and forgets the owed slots. */
  reset(): void {
    this.#recovery = {};
    this.#backlog = undefined;
  }

  /** Evaluates one owed slot, if this owner may do that now. */
  async step(group: RuleGroup, turn: OwnerTurn): Promise<'evaluated' | 'idle'> {
    const { clock } = this.#ports;
    await this.#handOver(group, turn.dueMs);
    if (!mayCatchUp(this.#recovery, turn, clock.nowMs())) return 'idle';
    const backlog = (this.#backlog ??= await this.#plan(group, turn));
    if (!backlog) return 'idle';
    const [slotMs] = backlog.slotsMs;
    assert(slotMs !== undefined, 'a backlog must have a slot');
    if (backlog.recorder.group !== group) backlog.recorder = this.#recorderOf(group);
    const isPatient = clock.nowMs() < backlog.plannedMs + sourcesWaitMs;
    if (isPatient && !(await this.#areSourcesDone(backlog.recorder, slotMs))) return 'idle';
    await this.#evaluate(backlog.recorder, slotMs);
    backlog.slotsMs.shift();
    if (backlog.slotsMs.length === 0) this.#backlog = undefined;
    return 'evaluated';
  }

  /** The slot after a run of owed ones was evaluated before them, so it could not mark the series that only they have. */
  async #handOver(group: RuleGroup, dueMs: number): Promise<void> {
    if (!this.#last) return;
    const { slotMs, openSeries } = this.#last;
    const isNextOwed = this.#backlog?.slotsMs[0] === slotMs + group.intervalMs;
    if (isNextOwed || slotMs >= dueMs) return;
    await openSeries.handOver(group, dueMs - group.queryOffsetMs, this.#ports);
    this.#last = undefined;
  }

  /** Lists the owed slots that no other owner has done meanwhile. */
  async #plan(group: RuleGroup, { dueMs, intervalMs, slotAt }: OwnerTurn): Promise<Backlog | undefined> {
    const owedMs = oldestOwedMs(this.#recovery);
    if (owedMs === undefined || owedMs > dueMs) return undefined;
    // A group that has been slow for days owes all of them. This limit leaves room for the longest gap and the recovery after it.
    const fromMs = Math.max(owedMs, dueMs - 2 * lookBackMs(group));
    const slotsMs: number[] = [];
    if (group.rules.some(isRecording)) {
      const progress = await readProgress(this.#ports.storage, group, fromMs, dueMs);
      // A slot that is `unsent` may have been early too.
      for (let slotMs = slotAt(fromMs - 1) + intervalMs; slotMs <= dueMs; slotMs += intervalMs)
        if (progress.get(slotMs)?.stage !== 'done') slotsMs.push(slotMs);
    }
    this.#recovery = { ...this.#recovery, owed: {} };
    if (slotsMs.length === 0) return undefined;
    return { slotsMs, plannedMs: this.#ports.clock.nowMs(), recorder: this.#recorderOf(group) };
  }

  #recorderOf(group: RuleGroup): BacklogRecorder {
    const isCircular = circularAmong([group, ...othersOf(group, this.#allGroups())]);
    const rules = group.rules.filter((rule) => rule.kind === 'recording' && !isCircular(rule));
    const sources = sourcesOf({ ...group, rules }, this.#allGroups());
    const ports = withOrder(this.#ports, () => ({ group: keyOf(group), kind: 'owed' }));
    return { group, rules, sources, evaluator: new GroupEvaluator(ports) };
  }

  /** Whether the groups that these rules read have their final results for the time that this slot queries. */
  async #areSourcesDone({ group, sources }: BacklogRecorder, slotMs: number): Promise<boolean> {
    for (const source of sources) {
      const sourceMs = slotsOf(source)(slotMs - group.queryOffsetMs + source.queryOffsetMs);
      const progress = await readProgress(this.#ports.storage, source, sourceMs, sourceMs);
      if (progress.get(sourceMs)?.stage !== 'done') return false;
    }
    return true;
  }

  async #evaluate({ group, rules, evaluator }: BacklogRecorder, slotMs: number): Promise<void> {
    const { storage, clock } = this.#ports;
    const startedMs = clock.monotonicMs();
    const unchanged = rules.filter(({ id }) => (this.#changedMs.get(id) ?? 0) < slotMs);
    this.#last = { slotMs, openSeries: evaluator.openSeries };
    await evaluator.evaluate(
      { ...group, rules: unchanged },
      { slotMs, isRecovering: false, notify: async () => 'taken' },
    );
    await writeProgress(storage, group, slotMs, { stage: 'done', durationMs: clock.monotonicMs() - startedMs });
  }
}
