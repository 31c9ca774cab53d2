// In which worker a job runs, once it has its slot.
import { mib, secondMs } from '../base/index.ts';
import type { Job, WorkerId } from './jobs.ts';
import { type DecisionDraft, runningIn, type ScheduledJob, type SchedulerState, type WorkerState } from './state.ts';
import {
  busyMsMax,
  clientWorkers,
  isIdle,
  isLent,
  loadOf,
  makesBusy,
  spareBeside,
  startWorker,
  wantWorkers,
} from './workers.ts';

/** Small reads are cheapest in one thread, which has their code and series at hand. Beside work of this age, they go elsewhere. */
const heavyReplicaMs = 100;
/** A worker for rules that has not opened after this time probably waits for a flush. */
const openingMsMax = 2 * secondMs;
/** A node with less memory for all its queries can't spare a worker for slow rules. */
const budgetForSlowRulesMin = 512 * mib;

/** A job that waits is placed again after each event, and at `waitUntilMs`. */
export type JobPlacement = WorkerState | 'replica' | 'refused' | { readonly waitUntilMs: number };

export function placementOf(draft: DecisionDraft, { job, stage, outOfMemoryMs }: ScheduledJob): JobPlacement {
  const { state } = draft;
  const [first] = clientWorkers(state);
  const isRetry = outOfMemoryMs !== undefined;
  switch (job.kind) {
    case 'report':
      // The first worker stays, and with it what it has worked out.
      return first ?? 'refused';
    case 'query': {
      const { shareBytesMax, queryBytesMax } = state.limits.budget;
      // A large query moves to the first worker, because the C allocator keeps freed buffers for the thread that has used them.
      return (isRetry && shareBytesMax < queryBytesMax ? first : noteDelay(state, leastBusy(state))) ?? 'refused';
    }
    case 'long-rule':
      return first ? placementOfLongRule(draft) : 'refused';
    case 'quick-rule':
    case 'untried-rule':
    case 'slow-rule': {
      const usual = leastBusy(state);
      const isFirstTry = stage.name !== 'worker';
      if (isFirstTry) noteDelay(state, usual);
      return usual ? placementOfRule(draft, job.kind === 'quick-rule' ? job.kind : 'slow-rule', usual) : 'refused';
    }
    case 'read': {
      const mayBorrow = first && !isRetry && job.replicaBusyMs >= heavyReplicaMs;
      const spare = mayBorrow ? requestSpares(draft, first.id, 1) : [];
      return spare.find(({ answersCount }) => answersCount === 0) ?? 'replica';
    }
    case 'steps':
      return requestSpares(draft, job.owner, 1)[0] ?? 'refused';
    case 'rows':
      return placementOfRows(draft, job);
  }
}

/** Among workers for clients: an open one before one that starts, then the fewest jobs, then the oldest. */
function leastBusy(state: SchedulerState): WorkerState | undefined {
  // The first worker is lent only if an older one has died meanwhile.
  const [first, ...further] = clientWorkers(state);
  if (!first) return undefined;
  const isBetter = (a: WorkerState, b: WorkerState): boolean =>
    a.isOpen === b.isOpen ? loadOf(state, a) < loadOf(state, b) : a.isOpen;
  return further.reduce((best, each) => (!isLent(state, each) && isBetter(each, best) ? each : best), first);
}

/** Counts a job that finds this worker busy. If the worker stays busy, `adjustWorkers` starts another for each such job. */
function noteDelay(state: SchedulerState, worker: WorkerState | undefined): WorkerState | undefined {
  if (worker && loadOf(state, worker) > 0) worker.delayedCount++;
  return worker;
}

/** The spare workers that are open. If too few are spare, it starts some for later jobs. */
function requestSpares(draft: DecisionDraft, owner: WorkerId, wantedCount: number): WorkerState[] {
  wantWorkers(draft, owner, wantedCount);
  return spareBeside(draft.state, owner).filter(({ isOpen }) => isOpen);
}

/**
 * A worker finishes one job before it begins the next. So if other kinds keep `usual` busy, a rule briefly waits for it to become idle,
 * then starts a worker for its own kind, and waits for that to open. If that is late too, the rule takes the first of both to respond.
 */
function placementOfRule(draft: DecisionDraft, kind: 'quick-rule' | 'slow-rule', usual: WorkerState): JobPlacement {
  const { state, event, facts, actions } = draft;
  const ownWorker = (): WorkerState | undefined => state.workers.find(({ serves }) => serves === kind);
  const hasOtherKinds = runningIn(state, usual.id).some((each) => makesBusy(each) && each.job.kind !== kind);
  // Between two retries of large queries, their worker only looks idle.
  const hasQueuedRetry = state.jobs.some(
    ({ job, stage, outOfMemoryMs }) => job.kind === 'query' && stage.name === 'queued' && outOfMemoryMs !== undefined,
  );
  const isContended = hasOtherKinds || hasQueuedRetry;
  if (!ownWorker()) {
    const patientUntilMs = usual.sinceMs + busyMsMax;
    if (hasOtherKinds && facts.nowMs < patientUntilMs) return { waitUntilMs: patientUntilMs };
    const canAfford = kind === 'quick-rule' || state.limits.budget.bytesMax >= budgetForSlowRulesMin;
    if (isContended && canAfford) startWorker(draft, kind);
  }
  const own = ownWorker();
  if (!own || (!isContended && loadOf(state, usual) < loadOf(state, own))) return usual;
  if (own.isOpen) return own;
  if (facts.nowMs < own.startedMs + openingMsMax) return { waitUntilMs: own.startedMs + openingMsMax };
  // A busy worker responds to a ping between two jobs.
  if (event.kind === 'responded' && event.worker === usual.id) return usual;
  if (!usual.isPinged) actions.push({ kind: 'ping', worker: usual.id });
  usual.isPinged = true;
  return { waitUntilMs: Infinity };
}

/**
 * A long rule shares no worker, however small the node is. Otherwise one rule that runs into its timeout would hold up another team's
 * alert, or all dashboards, for two minutes at each evaluation.
 */
function placementOfLongRule(draft: DecisionDraft): JobPlacement {
  const { state } = draft;
  const idleWorker = (): WorkerState | undefined =>
    state.workers.find((worker) => worker.serves === 'long-rule' && isIdle(state, worker));
  if (!idleWorker()) startWorker(draft, 'long-rule');
  return idleWorker() ?? 'refused';
}

/** The processors for queries that no busy or lent worker needs. Workers for rules need one too. */
export const spareProcessorsOf = (state: SchedulerState): number =>
  state.limits.workersMax - state.workers.filter((worker) => !isIdle(state, worker)).length;

export const helpersOf = ({ jobs }: SchedulerState): ScheduledJob[] =>
  jobs.filter(({ job, stage }) => job.kind === 'rows' && stage.name === 'running' && !stage.isRecalled);

function placementOfRows(draft: DecisionDraft, { owner, wantedCount }: Extract<Job, { kind: 'rows' }>): JobPlacement {
  const { state } = draft;
  const spare = requestSpares(draft, owner, wantedCount);
  const helpers = helpersOf(state);
  const ownCount = helpers.filter(({ job }) => job.kind === 'rows' && job.owner === owner).length;
  if (ownCount >= wantedCount || helpers.length >= spareProcessorsOf(state)) return 'refused';
  return spare.find(({ id }) => runningIn(state, id).length === 0) ?? 'refused';
}
