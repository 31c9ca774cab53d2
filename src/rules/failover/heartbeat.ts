// Runs beside the steps of a runner. It notices when the process was paused, and it speaks for a step that takes long:
//
//   in-time  An evaluation claims each slot that becomes due, and other work writes a sign of life for it. Firing alerts are resent.
//   overdue  All work writes only signs of life. Firing alerts are still resent.
//   stuck    Nothing is written or resent.
//
// A *sign of life* is a claim without a rank. It makes no owner wait, but shows that there is no outage.
import { assert, present, reportIfBug } from '../../base/index.ts';
import { onNextTick, type Timer } from '../../ports/index.ts';
import type { RuleGroup } from '../definitions.ts';
import type { EvaluationPorts } from '../ports.ts';
import { Claims, noRank } from '../progress.ts';
import { afterPause, type RunnerHealth, wasHealthyAt } from './health.ts';
import { heartbeatMs, pauseMsMin } from './timings.ts';
import { dueSlotAt, type OwnerTurn, paceOf, type StepPace } from './turns.ts';

interface WatchedStep {
  readonly turn: OwnerTurn;
  readonly signsOfLife: Claims;
  /** Is set when the step begins to evaluate a slot. */
  claims: Claims | undefined;
  isResending: boolean;
  wasPaused: boolean;
}

export class Heartbeat {
  health: RunnerHealth;
  /** What the group's newest slot has taken, on any owner. */
  usualMs = 0;
  readonly #ports: EvaluationPorts;
  readonly #resendAlerts: () => Promise<unknown>;
  #last: { readonly atMs: number; readonly next: Timer };
  #step: WatchedStep | undefined;

  constructor(ports: EvaluationPorts, health: RunnerHealth, resendAlerts: () => Promise<unknown>) {
    this.#ports = ports;
    this.health = health;
    this.#resendAlerts = resendAlerts;
    this.#last = this.#schedule();
  }

  stop(): void {
    this.#last.next.cancel();
  }

  beginStep(group: RuleGroup, turn: OwnerTurn): void {
    assert(!this.#step, 'a group must have one step at a time');
    // A step that begins between a slot and this owner's turn may outlast the turn. That slot needs a sign of life too.
    const currentMs = turn.slotAt(turn.nowMs);
    const afterMs = wasHealthyAt(this.health, currentMs) ? turn.dueMs : currentMs;
    const signsOfLife = new Claims(this.#ports.storage, group, noRank, afterMs);
    this.#step = { turn, signsOfLife, claims: undefined, isResending: false, wasPaused: false };
  }

  beginEvaluation(claims: Claims): void {
    present(this.#step, 'the step of an evaluation').claims = claims;
    void this.coverDueSlot();
  }

  endStep(): void {
    this.#step = undefined;
  }

  wasStepPaused(): boolean {
    this.#noticePause();
    return present(this.#step, 'the step').wasPaused;
  }

  /** Writes a claim or a sign of life, if another slot has become due during the step. Never rejects. */
  async coverDueSlot(pace: Exclude<StepPace, 'stuck'> = 'in-time'): Promise<void> {
    this.#noticePause();
    // A step with a break in it may have seen an outage, which any entry would hide.
    if (!this.#step || !wasHealthyAt(this.health, this.#step.turn.nowMs)) return;
    const { turn, claims, signsOfLife } = this.#step;
    const nowMs = this.#ports.clock.nowMs();
    if (claims && pace === 'in-time') await claims.extendTo(dueSlotAt(turn, turn.rank, nowMs));
    else await signsOfLife.extendTo(turn.slotAt(nowMs));
  }

  #schedule(): { atMs: number; next: Timer } {
    const { clock } = this.#ports;
    return { atMs: clock.nowMs(), next: onNextTick(clock, heartbeatMs, () => this.#beat()) };
  }

  /** After a pause, the step may go on before the late heartbeat does. So both look for one. */
  #noticePause(): void {
    const nowMs = this.#ports.clock.nowMs();
    if (nowMs - this.#last.atMs <= pauseMsMin) return;
    this.health = afterPause(this.health, nowMs);
    // A step that is younger than a heartbeat has begun after the pause.
    if (this.#step && nowMs - this.#step.turn.nowMs > heartbeatMs) this.#step.wasPaused = true;
  }

  #beat(): void {
    this.#noticePause();
    this.#last = this.#schedule();
    const step = this.#step;
    if (!step) return;
    const elapsedMs = this.#last.atMs - step.turn.nowMs;
    const pace = paceOf(elapsedMs, step.turn.intervalMs, this.usualMs);
    if (pace === 'stuck') return;
    void this.coverDueSlot(pace);
    if (step.isResending || elapsedMs < heartbeatMs) return;
    step.isResending = true;
    // If the node can't read, the step itself fails, and says why.
    void this.#resendAlerts()
      .catch(reportIfBug)
      .finally(() => (step.isResending = false));
  }
}
