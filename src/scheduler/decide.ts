// The scheduler's one decision: from its state and an event, what starts, waits, is recalled or refused, and which workers start or end.
// It is pure: it changes only its own copy of the state, and returns actions for others to carry out (docs/scheduler.md).
//
// A job waits for memory only after it has freed all that it held, with its slot and its worker. So no wait for memory can be a deadlock.
import { assert, present } from '../base/index.ts';
import { afterServing, nextOf, surplusOf, waitingIn } from './fairness.ts';
import { type JobPolicy, jobPolicies, type JobQueue, policyOf, queryStuckMs, queryTimeoutMs } from './jobs.ts';
import { helpersOf, placementOf, spareProcessorsOf } from './placement.ts';
import type {
  DecisionDraft,
  JobRefusal,
  ScheduledJob,
  SchedulerAction,
  SchedulerEvent,
  SchedulerFacts,
  SchedulerState,
  WorkerState,
} from './state.ts';
import {
  adjustWorkers,
  busyMsMax,
  clientWorkers,
  loadOf,
  makesBusy,
  restartDelayMs,
  restartWorker,
  wantWorkers,
} from './workers.ts';

/** Other threads free memory without a message, so a retry looks at the ledger this often. */
const lookGapMs = 20;

const policies: readonly JobPolicy[] = Object.values(jobPolicies);
/** A decision fills each queue once. Those of retries come last, because filling another queue can refuse a retry, and free its slot. */
const queues = new Set([
  ...policies.flatMap(({ queue }) => queue ?? []),
  ...policies.flatMap(({ retry }) => retry?.queue ?? []),
]);

export interface SchedulerDecision {
  readonly state: SchedulerState;
  /** To be carried out in this order. */
  readonly actions: readonly SchedulerAction[];
  /** The event `time` is due then, after the actions. That may be now. */
  readonly wakeMs: number;
}

export function decide(before: SchedulerState, event: SchedulerEvent, facts: SchedulerFacts): SchedulerDecision {
  const state = { ...before, jobs: [...before.jobs], workers: before.workers.map((worker) => ({ ...worker })) };
  const draft: DecisionDraft = { state, event, facts, actions: [] };
  if ('id' in event) applyToJob(draft, event);
  else applyToWorkers(draft, event);
  // Jobs that have a slot go before those that get one now. So a rule takes a worker in its first pause.
  const needsLook = ({ stage, dueMs }: ScheduledJob): boolean => stage.name === 'worker' || facts.nowMs >= dueMs;
  for (const { id } of state.jobs.filter(needsLook)) advance(draft, present(jobOf(state, id), 'a job'));
  // The queries of clients stay in their queue until they can have a worker.
  const isRestarting = restartWorker(draft);
  for (const queue of queues) if (!isRestarting || queue !== jobPolicies.query.queue) fillSlots(draft, queue);
  adjustWorkers(draft);
  const startsMs = state.workers.map(({ sinceMs, delayedCount }) =>
    delayedCount > 0 ? sinceMs + busyMsMax : Infinity,
  );
  const wakeMs = state.jobs.reduce(
    (ms, { dueMs }) => Math.min(ms, dueMs),
    Math.min(state.reviewMs, state.restartMs, ...startsMs),
  );
  return { state, actions: draft.actions, wakeMs };
}

const jobOf = ({ jobs }: SchedulerState, id: number): ScheduledJob | undefined => jobs.find((each) => each.id === id);

function update({ state }: DecisionDraft, scheduled: ScheduledJob, change: Partial<ScheduledJob>): ScheduledJob {
  const changed = { ...scheduled, ...change };
  state.jobs = state.jobs.map((each) => (each.id === scheduled.id ? changed : each));
  return changed;
}

function applyToJob(draft: DecisionDraft, event: Extract<SchedulerEvent, { id: number }>): void {
  const { state, facts } = draft;
  if (event.kind === 'submitted') {
    const { id, job } = event;
    return enqueue(draft, { id, job, slots: [] }, policyOf(job).queue);
  }
  const scheduled = jobOf(state, event.id);
  if (!scheduled) return;
  const { job, stage, outOfMemoryMs } = scheduled;
  if (event.kind === 'ended') return remove(draft, scheduled);
  if (event.kind === 'cancelled')
    return stage.name === 'running'
      ? void update(draft, scheduled, { isCancelled: true })
      : refuse(draft, scheduled, 'cancelled');
  assert(stage.name === 'running', 'only a running job can find too little memory');
  const { retry } = policyOf(job);
  if (scheduled.isCancelled) return refuse(draft, scheduled, 'cancelled');
  if (!retry || outOfMemoryMs !== undefined) return refuse(draft, scheduled, 'out-of-memory');
  remove(draft, scheduled);
  enqueue(draft, { ...scheduled, slots: [], outOfMemoryMs: facts.nowMs }, retry.queue);
}

function applyToWorkers(draft: DecisionDraft, event: Exclude<SchedulerEvent, { id: number }>): void {
  const { state, facts } = draft;
  if (event.kind === 'opened') state.restartMs = facts.nowMs;
  if (event.kind === 'closed') state.isClosed = true;
  if (event.kind === 'workers-wanted') wantWorkers(draft, event.owner, event.count);
  const worker = 'worker' in event && state.workers.find(({ id }) => id === event.worker);
  if (!worker) return;
  if (event.kind === 'responded') Object.assign(worker, { isOpen: true, isPinged: false });
  if (event.kind === 'answer-began') worker.answersCount++;
  if (event.kind === 'answer-ended') worker.answersCount--;
  if (event.kind !== 'died') return;
  // The worker's jobs fail, and each is then told as `ended`.
  state.workers = state.workers.filter((each) => each !== worker);
  state.restartMs = facts.nowMs + restartDelayMs;
}

/** Adds the job, or moves it, to the end of a queue. Without one, it goes to a worker at once. */
function enqueue(
  draft: DecisionDraft,
  given: Omit<ScheduledJob, 'stage' | 'dueMs'>,
  queue: JobQueue | undefined,
): void {
  const { state, facts } = draft;
  const others = state.jobs.filter(({ id }) => id !== given.id);
  const stage = queue ? ({ name: 'queued', queue } as const) : ({ name: 'worker' } as const);
  const scheduled = { ...given, stage, dueMs: facts.nowMs + (queue?.waitMsMax ?? 0) };
  state.jobs = [...others, scheduled];
  if (!queue) return place(draft, scheduled);
  const waiting = waitingIn(others, queue);
  if (waiting.length >= queue.lengthMax) refuse(draft, surplusOf(waiting, scheduled), 'queue-full');
}

function fillSlots(draft: DecisionDraft, queue: JobQueue): void {
  const { state, facts, actions } = draft;
  for (let waiting = waitingIn(state.jobs, queue); waiting.length > 0; waiting = waitingIn(state.jobs, queue)) {
    const holders = state.jobs.filter(({ slots }) => slots.includes(queue));
    if (holders.length >= queue.concurrency(state.limits)) return;
    const next = nextOf(waiting, holders);
    const { retry, priority } = policyOf(next.job);
    state.jobs = afterServing(state.jobs, next, queue);
    const admitted = update(draft, next, { slots: [...next.slots, queue] });
    if (queue !== retry?.queue) place(draft, admitted);
    else {
      const fromMs = retry.waitsFrom === 'out-of-memory' ? present(next.outOfMemoryMs, 'a first attempt') : facts.nowMs;
      actions.push({ kind: 'reserve', isHigh: priority === 'high' });
      // The next decision looks at the ledger. Before the reservation is in it, another thread could still take that memory.
      update(draft, admitted, { stage: { name: 'memory', untilMs: fromMs + retry.waitMsMax }, dueMs: facts.nowMs });
    }
  }
}

/** Moves on a job that is due, or waits for a worker. A running job is due when it is stuck. */
function advance(draft: DecisionDraft, scheduled: ScheduledJob): void {
  const { state, facts, actions } = draft;
  const { id, job, stage } = scheduled;
  if (stage.name === 'queued') return refuse(draft, scheduled, 'timeout');
  if (stage.name === 'worker') return place(draft, scheduled);
  if (stage.name === 'running') {
    actions.push({ kind: 'stuck', id }, { kind: 'kill', worker: present(stage.worker, 'a query worker') });
    return void update(draft, scheduled, { dueMs: Infinity });
  }
  // The job is a retry that waits for memory.
  const { queue, retry } = policyOf(job);
  if (facts.nowMs >= stage.untilMs || hasMemory(state, scheduled, facts))
    return enqueue(draft, scheduled, retry?.queuesAgain ? queue : undefined);
  actions.push({ kind: 'free-memory' });
  update(draft, scheduled, { dueMs: facts.nowMs + lookGapMs });
}

const hasReservation = ({ job, slots }: ScheduledJob): boolean =>
  slots.some((queue) => queue === policyOf(job).retry?.queue);

/** Whether all that one query may use is free. A client also leaves that much for each reservation of a high priority. */
function hasMemory({ jobs, limits }: SchedulerState, { job }: ScheduledJob, facts: SchedulerFacts): boolean {
  const { priority, memory } = policyOf(job);
  const { queryBytesMax, forSmallBytes } = limits.budget;
  const ahead =
    priority === 'high' ? [] : jobs.filter((each) => hasReservation(each) && policyOf(each.job).priority === 'high');
  return facts.freeBytes(present(memory, 'a use of memory').use) >= (1 + ahead.length) * queryBytesMax + forSmallBytes;
}

function place(draft: DecisionDraft, scheduled: ScheduledJob): void {
  const placement = placementOf(draft, scheduled);
  if (placement === 'refused') refuse(draft, scheduled, 'no-worker');
  else if (placement === 'replica') start(draft, scheduled, undefined);
  else if ('waitUntilMs' in placement)
    update(draft, scheduled, { stage: { name: 'worker' }, dueMs: placement.waitUntilMs });
  else start(draft, scheduled, placement);
}

function start(draft: DecisionDraft, scheduled: ScheduledJob, worker: WorkerState | undefined): void {
  const { state, facts, actions } = draft;
  const { id, job, outOfMemoryMs } = scheduled;
  const { memory, priority } = policyOf(job);
  if (worker && makesBusy(scheduled) && loadOf(state, worker) === 0) worker.sinceMs = facts.nowMs;
  const dueMs = makesBusy(scheduled) ? facts.nowMs + queryTimeoutMs + queryStuckMs : Infinity;
  update(draft, scheduled, { stage: { name: 'running', worker: worker?.id }, dueMs });
  if (worker && priority !== 'preemptible') recallFor(draft, worker);
  const usualLimit = memory?.[!worker || worker === clientWorkers(state)[0] ? 'first' : 'further'] ?? 'share';
  actions.push({
    kind: 'start',
    id,
    worker: worker?.id,
    memoryLimit: outOfMemoryMs === undefined ? usualLimit : 'reserved',
  });
}

/** Recalls the helper in a worker that has got another job, and then the newest helpers for which no processor is left. */
function recallFor(draft: DecisionDraft, worker: WorkerState): void {
  const helpers = helpersOf(draft.state);
  if (helpers.length === 0) return;
  const elsewhere = helpers.filter(({ stage }) => stage.name === 'running' && stage.worker !== worker.id);
  const kept = elsewhere.slice(0, Math.max(0, spareProcessorsOf(draft.state)));
  for (const helper of helpers) {
    if (helper.stage.name !== 'running' || kept.includes(helper)) continue;
    update(draft, helper, { stage: { ...helper.stage, isRecalled: true } });
    draft.actions.push({ kind: 'recall', id: helper.id });
  }
}

function refuse(draft: DecisionDraft, scheduled: ScheduledJob, reason: JobRefusal['reason']): void {
  remove(draft, scheduled);
  draft.actions.push({ kind: 'refuse', id: scheduled.id, reason });
}

/** Frees its slots, its reservation and its worker. */
function remove({ state, facts, actions }: DecisionDraft, scheduled: ScheduledJob): void {
  const { id, job, stage } = scheduled;
  state.jobs = state.jobs.filter((each) => each.id !== id);
  if (hasReservation(scheduled)) actions.push({ kind: 'release', isHigh: policyOf(job).priority === 'high' });
  const worker =
    stage.name === 'running' && makesBusy(scheduled) && state.workers.find((each) => each.id === stage.worker);
  if (!worker) return;
  if (facts.nowMs >= worker.sinceMs + busyMsMax) state.neededMs = facts.nowMs;
  if (loadOf(state, worker) === 0) Object.assign(worker, { sinceMs: facts.nowMs, delayedCount: 0 });
}
