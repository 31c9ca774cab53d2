// What follows an outage of a group. While no node evaluated it, senders probably could not write either, and they now send their backlog.
// So for a while no alert resolves. After that time, the recording rules are evaluated for the slots that were missed, and once more for
// those that were evaluated too early. Alerting rules are never evaluated for a slot before the newest one.
import { minuteMs, secondMs } from '../base/index.ts';
import { isStored, readBoard, writeBoard } from './board.ts';
import type { EvaluationPorts } from './contracts.ts';
import { type RuleGroup, slotsOf } from './definitions.ts';
import { GroupEvaluator } from './evaluator.ts';
import { lookBackMs } from './stored-state.ts';

/** A shorter delay is a takeover, or is within the usual query offset. */
export const outageMsMin = 30 * secondMs;
/** A node that is later than this goes on with the newest slot. It is longer than the patience of the last owner. */
export const lateMsMax = 90 * secondMs;
const careMsMax = 10 * minuteMs;
/** Each owner leaves the work to the one before it for this long. */
const turnMs = minuteMs;

interface Backlog {
  readonly group: RuleGroup;
  readonly slotsMs: number[];
  readonly evaluator: GroupEvaluator;
}

export class CatchUp {
  readonly #ports: EvaluationPorts;
  #careUntilMs = Number.NEGATIVE_INFINITY;
  #missedFromMs = Number.POSITIVE_INFINITY;
  #earlyFromMs = Number.POSITIVE_INFINITY;
  #backlog: Backlog | undefined;

  constructor(ports: EvaluationPorts) {
    this.#ports = ports;
  }

  /** Notes that no slot was evaluated from `fromMs` until `untilMs`. */
  noteGap(group: RuleGroup, fromMs: number, untilMs: number): void {
    const lengthMs = untilMs - fromMs;
    const careMs = lengthMs > outageMsMin ? Math.min(careMsMax, 2 * lengthMs) : 0;
    this.#careUntilMs = Math.max(this.#careUntilMs, untilMs + careMs);
    this.#missedFromMs = Math.min(this.#missedFromMs, Math.max(fromMs, untilMs - lookBackMs(group)));
  }

  /** Notes a slot that some node has evaluated with care. So care goes on if that node dies. */
  noteEarly(slotMs: number): void {
    this.#earlyFromMs = Math.min(this.#earlyFromMs, slotMs);
  }

  /** Like `noteEarly`, for another node's slot. After a short outage the board has no gap that would tell its length. */
  shareCare(slotMs: number): void {
    this.noteEarly(slotMs);
    this.#careUntilMs = Math.max(this.#careUntilMs, this.#earlyFromMs + 3 * lateMsMax);
  }

  get needsCare(): boolean {
    return this.#ports.clock.nowMs() < this.#careUntilMs;
  }

  /** Makes up for one slot, if one is due. Returns false if there was nothing to do. `newestMs`: no later slot is touched. */
  async step(group: RuleGroup, rank: number, newestMs: number): Promise<boolean> {
    const { storage, clock } = this.#ports;
    if (clock.nowMs() < this.#careUntilMs + rank * turnMs) return false;
    this.#backlog ??= await this.#plan(group, newestMs);
    const slotMs = this.#backlog?.slotsMs[0];
    if (!this.#backlog || slotMs === undefined) {
      this.#backlog = undefined;
      return false;
    }
    const startedMs = clock.monotonicMs();
    await this.#backlog.evaluator.evaluate(this.#backlog.group, {
      slotMs,
      isCareful: false,
      notify: async () => 'taken',
    });
    await writeBoard(storage, group, slotMs, { stage: 'done', durationMs: clock.monotonicMs() - startedMs });
    this.#backlog.slotsMs.shift();
    return true;
  }

  async #plan(group: RuleGroup, newestMs: number): Promise<Backlog | undefined> {
    const fromMs = Math.max(Math.min(this.#missedFromMs, this.#earlyFromMs), newestMs - 2 * lookBackMs(group));
    if (fromMs > newestMs) return undefined;
    const rules = group.rules.filter(({ kind }) => kind === 'recording');
    const board = await readBoard(this.#ports.storage, group, fromMs, newestMs);
    const slotsMs: number[] = [];
    for (
      let slotMs = slotsOf(group)(fromMs - 1) + group.intervalMs;
      slotMs <= newestMs && rules.length > 0;
      slotMs += group.intervalMs
    ) {
      const entry = board.get(slotMs);
      if (!isStored(entry) || entry?.stage === 'early') slotsMs.push(slotMs);
    }
    this.#missedFromMs = this.#earlyFromMs = Number.POSITIVE_INFINITY;
    return { group: { ...group, rules }, slotsMs, evaluator: new GroupEvaluator(this.#ports) };
  }
}
