// When a worker starts and ends. Each has its own heap, compiled code and caches, so a further one starts only if jobs would wait
// noticeably. A worker is *busy* while it has a query, a rule, a report or steps, *lent* while it reads for another member,
// and otherwise *idle*.
import { gib, hourMs, minuteMs, secondMs } from '../base/index.ts';
import { policyOf, type WorkerId } from './jobs.ts';
import {
  type DecisionDraft,
  queuedCountOf,
  runningIn,
  type ScheduledJob,
  type SchedulerState,
  type WorkerState,
} from './state.ts';

/** A worker that stays busy for this long needs help. A new one takes about as long to start. */
export const busyMsMax = 200;
/** A worker that has died at once would probably die again. */
export const restartDelayMs = secondMs;
/** A new worker needs several queries to become quick, but holds about 100 MB. */
const unneededMsMax = { ample: hourMs, short: 5 * minuteMs };
const reviewGapMs = 10 * secondMs;

export const makesBusy = ({ job }: ScheduledJob): boolean =>
  job.kind !== 'read' && policyOf(job).priority !== 'preemptible';
export const loadOf = (state: SchedulerState, { id }: WorkerState): number =>
  runningIn(state, id).filter(makesBusy).length;
export const isLent = (state: SchedulerState, { id }: WorkerState): boolean =>
  runningIn(state, id).some(({ job }) => job.kind === 'read');
export const isIdle = (state: SchedulerState, worker: WorkerState): boolean =>
  loadOf(state, worker) === 0 && !isLent(state, worker);
export const clientWorkers = ({ workers }: SchedulerState): WorkerState[] =>
  workers.filter(({ serves }) => serves === 'clients');

/** Does nothing beyond `workersMax`, which limits only the workers for clients. */
export function startWorker({ state, facts: { nowMs }, actions }: DecisionDraft, serves: WorkerState['serves']): void {
  if (state.isClosed || (serves === 'clients' && clientWorkers(state).length >= state.limits.workersMax)) return;
  const id = state.nextWorkerId++;
  state.workers.push({
    id,
    serves,
    startedMs: nowMs,
    isOpen: false,
    isPinged: false,
    sinceMs: nowMs,
    delayedCount: 0,
    answersCount: 0,
  });
  state.neededMs = nowMs;
  state.reviewMs = Math.min(state.reviewMs, nowMs + unneededMsMax.short);
  actions.push({ kind: 'spawn', worker: id });
}

/** The idle workers for clients other than `owner`, open or not. There are none to spare while a job waits in a queue. */
export function spareBeside(state: SchedulerState, owner: WorkerId): WorkerState[] {
  if (queuedCountOf(state) > 0) return [];
  return clientWorkers(state).filter((worker) => worker.id !== owner && isIdle(state, worker));
}

/** Starts workers until `count` are spare. They come too late for the job that wants them, but help later ones. */
export function wantWorkers(draft: DecisionDraft, owner: WorkerId, count: number): void {
  const { state, facts } = draft;
  state.neededMs = facts.nowMs;
  if (queuedCountOf(state) > 0) return;
  const lackingCount = Math.min(count, state.limits.workersMax) - spareBeside(state, owner).length;
  for (let i = 0; i < lackingCount; i++) startWorker(draft, 'clients');
}

/** Starts a worker a while after the last has died. Returns whether that is still to come. */
export function restartWorker(draft: DecisionDraft): boolean {
  const { state, facts } = draft;
  const isLacking = !state.isClosed && clientWorkers(state).length === 0;
  if (facts.nowMs < state.restartMs) return isLacking && state.restartMs < Infinity;
  state.restartMs = Infinity;
  if (isLacking) startWorker(draft, 'clients');
  return false;
}

/** Starts a worker for each job that a busy worker has delayed. Ends those that nobody needs. */
export function adjustWorkers(draft: DecisionDraft): void {
  const { state } = draft;
  const { nowMs } = draft.facts;
  for (const worker of clientWorkers(state)) {
    if (nowMs < worker.sinceMs + busyMsMax) continue;
    for (; worker.delayedCount > 0; worker.delayedCount--) startWorker(draft, 'clients');
  }
  if (nowMs >= state.reviewMs) endUnneeded(draft);
}

function endUnneeded({ state, facts, actions }: DecisionDraft): void {
  const { memoryBytes } = state.limits;
  const isAmple = memoryBytes - facts.residentBytes() >= Math.max(gib, memoryBytes / 4);
  const isUnneeded = facts.nowMs >= state.neededMs + unneededMsMax[isAmple ? 'ample' : 'short'];
  const [first] = clientWorkers(state);
  const further = state.workers.filter((worker) => worker !== first);
  // An answer is announced a moment after its job has ended.
  const isUnused = ({ id, sinceMs, answersCount }: WorkerState): boolean =>
    runningIn(state, id).length + answersCount === 0 && facts.nowMs >= sinceMs + secondMs;
  const ending = isUnneeded ? further.filter(isUnused) : [];
  state.workers = state.workers.filter((worker) => !ending.includes(worker));
  for (const { id } of ending) actions.push({ kind: 'end', worker: id });
  const nextMs = Math.max(state.neededMs + unneededMsMax.short, facts.nowMs + reviewGapMs);
  state.reviewMs = further.length > ending.length ? nextMs : Infinity;
}
