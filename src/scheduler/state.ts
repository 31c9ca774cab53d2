// What the scheduler knows, what it is told, and what it orders. All times are monotonic.
import type { Job, JobQueue, MemoryLimit, MemoryUse, RuleKind, WorkerId } from './jobs.ts';

export interface SchedulerLimits {
  /** Queries of clients that run at once. */
  readonly activeMax: number;
  /** Workers for clients. It is also the number of processors that queries may use. */
  readonly workersMax: number;
  /** The memory of the whole node. */
  readonly memoryBytes: number;
  /** As in the memory plan: all jobs together; one query; one query in a further worker; and what large ones leave to small ones. */
  readonly budget: Readonly<Record<'bytesMax' | 'queryBytesMax' | 'shareBytesMax' | 'forSmallBytes', number>>;
}

/**
 * A first attempt is `queued` for a slot, waits for a `worker`, and is then `running`. A retry is `queued`, waits for `memory`, and goes on
 * from there. Stages may take no time.
 */
export type JobStage =
  | { readonly name: 'queued'; readonly queue: JobQueue }
  | { readonly name: 'memory'; readonly untilMs: number }
  | { readonly name: 'worker' }
  /** `worker` is undefined for the replica worker. A worker takes several jobs, and computes one after the other. */
  | { readonly name: 'running'; readonly worker: WorkerId | undefined; readonly isRecalled?: true };

export interface ScheduledJob {
  readonly id: number;
  readonly job: Job;
  readonly stage: JobStage;
  /** When its stage must be looked at again, even if nothing happens. */
  readonly dueMs: number;
  /** The queues of which it holds a slot. */
  readonly slots: readonly JobQueue[];
  /** When it found too little memory. Undefined in its first attempt. */
  readonly outOfMemoryMs?: number;
  readonly isCancelled?: true;
}

export interface WorkerState {
  readonly id: WorkerId;
  /** A worker for rules gets only its kind, and untried rules count as slow. One for clients gets every kind but long rules. */
  readonly serves: 'clients' | Exclude<RuleKind, 'untried-rule'>;
  readonly startedMs: number;
  /** The worker has responded once. Before that it waits for the list of data files, which a flush may delay for minutes. */
  isOpen: boolean;
  isPinged: boolean;
  /** When it last became busy or idle. */
  sinceMs: number;
  /** The jobs that have found it busy since then, although it was the least busy one. */
  delayedCount: number;
  /** Answers that clients are still reading from it. */
  answersCount: number;
}

export interface SchedulerState {
  readonly limits: SchedulerLimits;
  /** Waiting jobs are in the order of their queue. */
  jobs: ScheduledJob[];
  /** The oldest first. The oldest one for clients is the *first worker*, and all others are *further workers*. */
  workers: WorkerState[];
  nextWorkerId: WorkerId;
  /** When further workers of any kind were last needed: one was started or wanted, or a job ended in a worker that was long busy. */
  neededMs: number;
  /** When to look for workers that can end. */
  reviewMs: number;
  /** When to start a worker if there is none for clients. */
  restartMs: number;
  isClosed: boolean;
}

export type SchedulerEvent =
  | { readonly kind: 'submitted'; readonly id: number; readonly job: Job }
  | { readonly kind: 'ended' | 'out-of-memory' | 'cancelled'; readonly id: number }
  | { readonly kind: 'responded' | 'died' | 'answer-began' | 'answer-ended'; readonly worker: WorkerId }
  /** A query in `owner` could use so many other workers for its steps. */
  | { readonly kind: 'workers-wanted'; readonly owner: WorkerId; readonly count: number }
  | { readonly kind: 'opened' | 'closed' | 'time' };

/** What other threads change. A decision reads only what it needs. */
export interface SchedulerFacts {
  readonly nowMs: number;
  /** Neither taken, nor in the reserve of another use. */
  freeBytes(use: MemoryUse): number;
  residentBytes(): number;
}

export interface JobStart {
  readonly kind: 'start';
  readonly id: number;
  /** Undefined: the replica worker. */
  readonly worker: WorkerId | undefined;
  readonly memoryLimit: MemoryLimit;
}

export interface JobRefusal {
  readonly kind: 'refuse';
  readonly id: number;
  readonly reason: 'queue-full' | 'timeout' | 'cancelled' | 'no-worker' | 'out-of-memory';
}

export type MemoryAction =
  | { readonly kind: 'reserve' | 'release'; readonly isHigh: boolean }
  /** All threads free what they can: garbage, and answers that nobody reads. */
  | { readonly kind: 'free-memory' };

export interface WorkerAction {
  /** `end` is for a worker that nobody needs, and `kill` for one that is stuck. A worker responds to `spawn` and to `ping`. */
  readonly kind: 'spawn' | 'ping' | 'end' | 'kill';
  readonly worker: WorkerId;
}

export type SchedulerAction =
  | JobStart
  | JobRefusal
  | { readonly kind: 'recall' | 'stuck'; readonly id: number }
  | MemoryAction
  | WorkerAction;

/** One decision while it is made. `state` is its own copy. */
export interface DecisionDraft {
  readonly state: SchedulerState;
  readonly event: SchedulerEvent;
  readonly facts: SchedulerFacts;
  readonly actions: SchedulerAction[];
}

export const firstState = (limits: SchedulerLimits): SchedulerState => ({
  limits,
  jobs: [],
  workers: [],
  nextWorkerId: 1,
  neededMs: 0,
  reviewMs: Infinity,
  restartMs: Infinity,
  isClosed: false,
});

/** Queries, reports and rules that wait in a queue. */
export const queuedCountOf = ({ jobs }: SchedulerState): number =>
  jobs.filter(({ job, stage }) => stage.name === 'queued' && job.kind !== 'read').length;

export const runningIn = ({ jobs }: SchedulerState, worker: WorkerId): ScheduledJob[] =>
  jobs.filter(({ stage }) => stage.name === 'running' && stage.worker === worker);
