// What follows if slots of a group were missed. Its recording rules are evaluated for them when the node has nothing else to do for the
// group. Alerting rules are never evaluated for a slot before the newest one.
//
// After an *outage*, senders probably could not write either, and they now send their backlog. First comes a *hold*, in which no rule is
// evaluated: a result that is too large could never be corrected, and an alert would fire for old samples. The hold is a part of the
// longer *recovery*, in which no alert resolves. Missed slots wait for its end, and its own slots are then evaluated once more.
import { minuteMs, secondMs } from '../base/index.ts';
import type { EvaluationPorts } from './ports.ts';
import { readProgress, writeProgress } from './progress.ts';
import { type Rule, type RuleGroup, slotsOf } from './definitions.ts';
import { GroupEvaluator } from './evaluator.ts';
import type { OpenSeries } from './open-series.ts';
import { sourcesDelayMs, sourcesOf } from './sources.ts';
import { lookBackMs } from './stored-state.ts';

/** A shorter delay is a takeover, or is within the usual query offset. */
export const outageMsMin = 30 * secondMs;
const recoveryMsMax = 10 * minuteMs;
/** Of an outage whose length the progress does not tell. */
const sharedRecoveryMs = 270 * secondMs;
/** Each owner leaves the work to each living one before it for this long. */
const turnMs = minuteMs;

interface Backlog {
  readonly slotsMs: number[];
  /** From then on it no longer waits for its sources. They may never come to a slot, or wait for this group. */
  readonly waitUntilMs: number;
  /** Made again when the group changes. */
  work?: {
    readonly of: RuleGroup;
    readonly group: RuleGroup;
    readonly sources: RuleGroup[];
    readonly evaluator: GroupEvaluator;
  };
}

export class CatchUp {
  readonly #ports: EvaluationPorts;
  readonly #allGroups: () => readonly RuleGroup[];
  #holdUntilMs = Number.NEGATIVE_INFINITY;
  #recoveryUntilMs = Number.NEGATIVE_INFINITY;
  #missedFromMs = Number.POSITIVE_INFINITY;
  #earlyFromMs = Number.POSITIVE_INFINITY;
  #backlog: Backlog | undefined;
  /** The slot that was last made up for, until its series are handed over to the slots after it. */
  #last: { readonly slotMs: number; readonly openSeries: OpenSeries } | undefined;
  /** By id: when a rule has come, or has got another expression. */
  #changedMs = new Map<string, number>();

  constructor(ports: EvaluationPorts, allGroups: () => readonly RuleGroup[]) {
    this.#ports = ports;
    this.#allGroups = allGroups;
  }

  /** Notes that no slot was evaluated from `fromMs` until `untilMs`. */
  noteMissed(group: RuleGroup, fromMs: number, untilMs: number): void {
    this.#recoveryUntilMs = Math.max(this.#recoveryUntilMs, untilMs);
    this.#missedFromMs = Math.min(this.#missedFromMs, Math.max(fromMs, untilMs - lookBackMs(group)));
  }

  /** Notes that no owner could work from `fromMs` until `untilMs`. */
  noteOutage(group: RuleGroup, fromMs: number, untilMs: number): void {
    const lengthMs = untilMs - fromMs;
    const recoveryMs = Math.min(recoveryMsMax, 2 * lengthMs);
    if (lengthMs <= outageMsMin) return;
    this.#recoveryUntilMs = Math.max(this.#recoveryUntilMs, untilMs + recoveryMs);
    if (untilMs + recoveryMs <= this.#ports.clock.nowMs()) return;
    // A sender that is three times as fast as its samples needs half of the outage.
    const holdMs = Math.min(lengthMs, recoveryMsMax) / 2 + sourcesDelayMs(group, this.#allGroups());
    this.#holdUntilMs = Math.max(this.#holdUntilMs, untilMs + Math.min(holdMs, recoveryMs));
  }

  /** A changed rule makes up for no earlier slot. Its results would stand among those of the rule that it has replaced. */
  noteChange(before: RuleGroup, after: RuleGroup): void {
    const expressions = new Map(before.rules.map(({ id, expression }) => [id, expression]));
    const changedMsOf = ({ id, expression }: Rule): number =>
      expressions.get(id) === expression ? (this.#changedMs.get(id) ?? 0) : this.#ports.clock.nowMs();
    this.#changedMs = new Map(after.rules.map((rule) => [rule.id, changedMsOf(rule)]));
  }

  /** Notes a slot that some node has evaluated in a recovery. So the recovery goes on if that node dies. */
  noteEarly(slotMs: number): void {
    this.#earlyFromMs = Math.min(this.#earlyFromMs, slotMs);
  }

  /** Like `noteEarly`, for another node's slot. If the outage was shorter than the interval, the progress has no gap. */
  shareRecovery(slotMs: number): void {
    this.noteEarly(slotMs);
    this.#recoveryUntilMs = Math.max(this.#recoveryUntilMs, this.#earlyFromMs + sharedRecoveryMs);
  }

  /** A clock that was set back must not wait for the time that it showed. */
  checkClock(): void {
    if (this.#recoveryUntilMs <= this.#ports.clock.nowMs() + recoveryMsMax) return;
    this.#holdUntilMs = this.#recoveryUntilMs = Number.NEGATIVE_INFINITY;
    this.#missedFromMs = this.#earlyFromMs = Number.POSITIVE_INFINITY;
    this.#backlog = undefined;
  }

  get isRecovering(): boolean {
    return this.#ports.clock.nowMs() < this.#recoveryUntilMs;
  }

  get holdUntilMs(): number {
    return this.#holdUntilMs;
  }

  get openSeries(): OpenSeries | undefined {
    return this.#last?.openSeries;
  }

  /** Makes up for one slot, if one is due. Returns false if there was nothing to do. `newestMs`: no later slot is touched. */
  async step(group: RuleGroup, rank: number, newestMs: number): Promise<boolean> {
    const { storage, clock } = this.#ports;
    const last = this.#last;
    if (last && last.slotMs < newestMs && this.#backlog?.slotsMs[0] !== last.slotMs + group.intervalMs) {
      await last.openSeries.handOver(group, newestMs - group.queryOffsetMs, this.#ports);
      this.#last = undefined;
    }
    if (clock.nowMs() < this.#recoveryUntilMs + rank * turnMs) return false;
    if (!this.#backlog?.slotsMs.length) this.#backlog = await this.#plan(group, newestMs);
    const backlog = this.#backlog;
    const slotMs = backlog?.slotsMs[0];
    if (!backlog || slotMs === undefined) return false;
    if (backlog.work?.of !== group) {
      const recording = { ...group, rules: group.rules.filter(({ kind }) => kind === 'recording') };
      const sources = sourcesOf(recording, this.#allGroups());
      backlog.work = { of: group, group: recording, sources, evaluator: new GroupEvaluator(this.#ports) };
    }
    const { work } = backlog;
    if (clock.nowMs() < backlog.waitUntilMs && !(await this.#haveDone(work.sources, slotMs - group.queryOffsetMs)))
      return false;
    const startedMs = clock.monotonicMs();
    const rules = work.group.rules.filter(({ id }) => (this.#changedMs.get(id) ?? 0) < slotMs);
    this.#last = { slotMs, openSeries: work.evaluator.openSeries };
    await work.evaluator.evaluate(
      { ...work.group, rules },
      { slotMs, isRecovering: false, notify: async () => 'taken' },
    );
    await writeProgress(storage, group, slotMs, { stage: 'done', durationMs: clock.monotonicMs() - startedMs });
    backlog.slotsMs.shift();
    return true;
  }

  /** Whether these groups have their final results for this time. */
  async #haveDone(sources: readonly RuleGroup[], timeMs: number): Promise<boolean> {
    for (const source of sources) {
      const slotMs = slotsOf(source)(timeMs + source.queryOffsetMs);
      if ((await readProgress(this.#ports.storage, source, slotMs, slotMs)).get(slotMs)?.stage !== 'done') return false;
    }
    return true;
  }

  async #plan(group: RuleGroup, newestMs: number): Promise<Backlog | undefined> {
    const fromMs = Math.max(Math.min(this.#missedFromMs, this.#earlyFromMs), newestMs - 2 * lookBackMs(group));
    if (fromMs > newestMs) return undefined;
    const slotsMs: number[] = [];
    if (group.rules.some(({ kind }) => kind === 'recording')) {
      const progress = await readProgress(this.#ports.storage, group, fromMs, newestMs);
      // `unsent` may hide `early`.
      for (let slotMs = slotsOf(group)(fromMs - 1) + group.intervalMs; slotMs <= newestMs; slotMs += group.intervalMs)
        if (progress.get(slotMs)?.stage !== 'done') slotsMs.push(slotMs);
    }
    this.#missedFromMs = this.#earlyFromMs = Number.POSITIVE_INFINITY;
    return { slotsMs, waitUntilMs: this.#ports.clock.nowMs() + recoveryMsMax };
  }
}
