// Pure functions that decide which owner evaluates a slot of a group, and when.
//
// The owner of rank r has its *turn* r × `turnMsOf` after the slot, even if the owners before it are dead.
// It evaluates the slot unless the progress shows it as stored, or a living owner has *claimed* the group.
import { assert } from '../../base/index.ts';
import type { Duty } from '../ports.ts';
import { type GroupProgress, noRank } from '../progress.ts';
import type { RecoveryPhase } from './recovery.ts';
import { claimValidMsOf, outageMsMin, overdueMsOf, stuckMsOf, turnMsOf, unclaimedMsOf } from './timings.ts';

export interface GroupSlots {
  readonly intervalMs: number;
  /** The newest slot that is not after this time. */
  readonly slotAt: (timeMs: number) => number;
}

/** An owner's situation at the beginning of a step. */
export interface OwnerTurn extends Duty, GroupSlots {
  readonly nowMs: number;
  /** The newest slot for which this owner's turn has come. */
  readonly dueMs: number;
  readonly nextTurnMs: number;
}

export const dueSlotAt = ({ intervalMs, slotAt }: GroupSlots, rank: number, nowMs: number): number =>
  slotAt(nowMs - rank * turnMsOf(intervalMs));

export function turnOf(slots: GroupSlots, { rank, areDead }: Duty, nowMs: number): OwnerTurn {
  assert(rank >= 0 && rank < areDead.length, 'the rank of a node must be that of an owner');
  const dueMs = dueSlotAt(slots, rank, nowMs);
  const nextTurnMs = dueMs + slots.intervalMs + rank * turnMsOf(slots.intervalMs);
  return { ...slots, rank, areDead, nowMs, dueMs, nextTurnMs };
}

/** How far a runner has followed its group. */
export type RunnerPosition =
  /** The node has just started, or has just become an owner. */
  | { readonly state: 'unknown'; readonly slotMs?: undefined }
  /** The slots up to this one are stored, were never due, or are left to the catch-up. */
  | { readonly state: 'handled'; readonly slotMs: number }
  /** Like `handled`, but this slot fell into a hold. It is still evaluated if the hold ends before the next turn. */
  | { readonly state: 'held'; readonly slotMs: number };

export const unknownPosition: RunnerPosition = { state: 'unknown' };

export type RunnerAction = 'evaluate-due-slot' | 'read-progress' | 'wait-for-hold' | 'catch-up';

export function nextAction(position: RunnerPosition, turn: OwnerTurn, phase: RecoveryPhase): RunnerAction {
  const { rank, nowMs, dueMs, intervalMs } = turn;
  if (position.state === 'unknown') return 'read-progress';
  if (position.state === 'held' && position.slotMs === dueMs)
    return phase === 'hold' ? 'wait-for-hold' : 'evaluate-due-slot';
  if (position.slotMs >= dueMs) return 'catch-up';
  // Until the second owner's turn, the progress can tell the first owner nothing new.
  const isFirstInTime = rank === 0 && nowMs < dueMs + turnMsOf(intervalMs);
  return isFirstInTime && position.slotMs === dueMs - intervalMs ? 'evaluate-due-slot' : 'read-progress';
}

/**
 * When an owner may begin a group that was added. Its first slot may be long past, so all turns would have come, and all owners would
 * evaluate it together. They count their turns from `foundMs` instead, when they have learnt of the group.
 */
export function firstTurnMsOf({ rank, areDead, intervalMs }: OwnerTurn, foundMs: number): number {
  return foundMs + areDead.slice(0, rank).filter((isDead) => !isDead).length * turnMsOf(intervalMs);
}

export interface OwnEvaluation {
  readonly slotMs: number;
  readonly durationMs: number;
}

export interface ProgressView {
  /** The entries after the runner's position. */
  readonly progress: GroupProgress;
  /** The newest slot that is stored or handled. Undefined if the group has never run. */
  readonly storedMs: number | undefined;
  /** This node's last evaluation. */
  readonly last: OwnEvaluation | undefined;
}

export type SlotChoice =
  | { readonly kind: 'nothing-due' | 'claimed-by-other' }
  /** The slots from `firstOpenMs` until before `slotMs` are skipped, and left to the catch-up. */
  | { readonly kind: 'evaluate'; readonly slotMs: number; readonly firstOpenMs: number };

/** What an owner does after it has read the progress. */
export function chooseSlot(turn: OwnerTurn, { progress, storedMs, last }: ProgressView): SlotChoice {
  const { rank, nowMs, dueMs, intervalMs, slotAt } = turn;
  const [oldestMs = dueMs] = progress.keys();
  const firstOpenMs = storedMs === undefined ? slotAt(Math.min(oldestMs, dueMs)) : slotAt(storedMs) + intervalMs;
  const stored = storedMs === undefined ? undefined : progress.get(storedMs);
  const unsentRank = stored?.stage === 'unsent' && stored.rank < rank ? stored.rank : undefined;

  // An earlier owner has stored the slot but reached no Alertmanager. This one may reach one, so it repeats the slot.
  if (unsentRank !== undefined && storedMs === dueMs) return { kind: 'evaluate', slotMs: dueMs, firstOpenMs: dueMs };
  if (firstOpenMs > dueMs) return { kind: 'nothing-due' };

  // An owner that reaches no Alertmanager must not keep a slow group for itself, so its claim does not count.
  const claimant = claimantOf(turn, progress);
  if (claimant !== undefined && claimant !== rank && claimant !== unsentRank) return { kind: 'claimed-by-other' };

  // Slots are taken in time order, because each builds on the alerts of the one before. But alerts must not lag for long.
  const isFarBehind = nowMs - firstOpenMs > outageMsMin;
  const cannotKeepUp = last !== undefined && last.slotMs === storedMs && last.durationMs > intervalMs;
  return { kind: 'evaluate', slotMs: isFarBehind || cannotKeepUp ? dueMs : firstOpenMs, firstOpenMs };
}

/** The rank of the living owner that has a valid claim, if there is one. Any later entry of an evaluation ends a claim. */
function claimantOf({ rank, areDead, nowMs, intervalMs }: OwnerTurn, progress: GroupProgress): number | undefined {
  const newest = [...progress].findLast(([, entry]) => entry.stage === 'done' || entry.rank !== noRank);
  if (!newest) return undefined;
  const [slotMs, entry] = newest;
  if (entry.stage !== 'begun' || areDead[entry.rank] !== false) return undefined;
  // The claimant renews its claim at its own turns, and those that wait must not all step in at once.
  const expiryMs = slotMs + claimValidMsOf(intervalMs) + (entry.rank + rank) * turnMsOf(intervalMs);
  return nowMs < expiryMs ? entry.rank : undefined;
}

export interface EvaluationStart {
  readonly phase: RecoveryPhase;
  /** The time since the slot. */
  readonly lateMs: number;
  /** What the group's newest slot has taken, on any owner. */
  readonly usualMs: number;
}

/** When an evaluation claims its slot. A number is a delay in milliseconds; an evaluation that ends before it claims nothing. */
export function whenToClaim(
  { rank, areDead, intervalMs }: OwnerTurn,
  { phase, lateMs, usualMs }: EvaluationStart,
): 'never' | 'at-once' | number {
  if (areDead.length === 1) return 'never';
  // A held slot may lie in the outage, which a claim would hide from the other owners.
  if (phase === 'hold') return 'never';
  const delayMs = unclaimedMsOf(intervalMs) - lateMs;
  return rank === 0 && delayMs > usualMs ? delayMs : 'at-once';
}

/** What an owner writes into the progress after a slot. `isSent`: an Alertmanager has taken the alerts, or there were none. */
export function finalStage(
  { rank, areDead }: Duty,
  phase: RecoveryPhase,
  isSent: boolean,
): 'unsent' | 'early' | 'done' {
  const isLastOwner = rank === areDead.length - 1;
  if (!isSent && !isLastOwner) return 'unsent';
  return phase === 'normal' ? 'done' : 'early';
}

export type StepPace = 'in-time' | 'overdue' | 'stuck';

export function paceOf(elapsedMs: number, intervalMs: number, usualMs: number): StepPace {
  if (elapsedMs > stuckMsOf(intervalMs)) return 'stuck';
  return elapsedMs > overdueMsOf(intervalMs, usualMs) ? 'overdue' : 'in-time';
}
