// The kinds of work that query workers do, and the one table of their policies (docs/scheduler.md).
import { minuteMs, secondMs } from '../base/index.ts';

/** Longest duration of a query, with the time in the queue. Same as Prometheus's default of query.timeout. */
export const queryTimeoutMs = 2 * minuteMs;
/** A query checks its deadline after every batch. So a worker that misses it by this much is stuck, and is replaced. */
export const queryStuckMs = 30 * secondMs;
export const queriesWaitingMax = 1000;

export type WorkerId = number;
/**
 * A worker finishes one job before it begins the next, so rules are kept apart by the time that they take. An *untried* rule is not quick,
 * and has not shown yet whether it is slow or long.
 */
export type RuleKind = 'quick-rule' | 'untried-rule' | 'slow-rule' | 'long-rule';

export type Job =
  /** A client's query. Without a login, its address stands for the user. Queries without a dashboard are one group of their user. */
  | { readonly kind: 'query'; readonly tenant: string; readonly user?: string; readonly dashboard?: string | undefined }
  /** A batch of a rule group's expressions, or the usage report. */
  | { readonly kind: RuleKind | 'report'; readonly tenant: string }
  /** A read for another member. `replicaBusyMs`: the age of the oldest work of the replica worker, which is its usual place. */
  | { readonly kind: 'read'; readonly replicaBusyMs: number }
  /** Some steps of a range query that runs in the worker `owner`. */
  | { readonly kind: 'steps'; readonly owner: WorkerId }
  /** One helper that computes rows for a query in `owner`, which could use `wantedCount` helpers in all. */
  | { readonly kind: 'rows'; readonly owner: WorkerId; readonly wantedCount: number };

/** Each has a reserve in the ledger, which the other two must leave. */
export const memoryUses = ['client', 'rule', 'read'] as const;
export type MemoryUse = (typeof memoryUses)[number];

/**
 * How much a job may take. `share`: `shareBytesMax` of the budget. `free`: all that is free, but a client leaves what retries
 * have reserved. `reserved`: the job is a retry, and may take its own reservation too.
 */
export type MemoryLimit = 'share' | 'free' | 'reserved';

/** A job needs one of its slots to go on. Kinds that name the same object share its slots. */
export interface JobQueue {
  /** The number of slots, from the node's limits for queries of clients. */
  readonly concurrency: (limits: { readonly activeMax: number; readonly workersMax: number }) => number;
  /** A job is refused if so many wait already, or if it has waited this long. */
  readonly lengthMax: number;
  readonly waitMsMax: number;
}

/** A job that has found too little memory frees all of it, and its slot. It gets one more attempt, for which memory is reserved. */
export interface MemoryRetry {
  /** This queue has one slot. The memory is reserved for the retry that holds it, until that ends. */
  readonly queue: JobQueue;
  /** After this time it starts with the memory that is free. It may well need less than a query may use. */
  readonly waitMsMax: number;
  readonly waitsFrom: 'out-of-memory' | 'reservation';
  /** Whether it then needs a slot of its usual queue too. Otherwise it runs beyond that queue's concurrency. */
  readonly queuesAgain: boolean;
}

export interface JobPolicy {
  /**
   * `high` gets memory before `normal`. `low` starts at once in an idle worker, or is refused. So does `preemptible`, whose worker still
   * counts as idle. It is recalled when another job needs that worker or its processor, and then ends soon.
   */
  readonly priority: 'high' | 'normal' | 'low' | 'preemptible';
  /** Undefined: it never waits for a slot. */
  readonly queue?: JobQueue;
  /** `first` is the limit in the first worker or the replica worker, and `further` in any other. Undefined: its owner counts it. */
  readonly memory?: { readonly use: MemoryUse; readonly first: MemoryLimit; readonly further: MemoryLimit };
  /** Undefined: too little memory is an error at once. */
  readonly retry?: MemoryRetry;
}

const bounded = (concurrency: JobQueue['concurrency']): JobQueue => ({
  concurrency,
  lengthMax: queriesWaitingMax,
  waitMsMax: queryTimeoutMs,
});
const unbounded = (concurrency: JobQueue['concurrency']): JobQueue => ({
  concurrency,
  lengthMax: Infinity,
  waitMsMax: Infinity,
});
const half = (count: number): number => Math.max(1, count >> 1);
const one = (): number => 1;
const ofClients = bounded(({ activeMax }) => activeMax);

const ofRules = (concurrency: JobQueue['concurrency']) =>
  ({
    priority: 'high',
    queue: unbounded(concurrency),
    memory: { use: 'rule', first: 'free', further: 'free' },
    retry: { queue: unbounded(one), waitMsMax: 5 * secondMs, waitsFrom: 'out-of-memory', queuesAgain: true },
  }) as const;

/** Rules and reads wait for memory only briefly, because the query that holds it may itself wait for another member. */
export const jobPolicies = {
  'quick-rule': ofRules(({ activeMax }) => half(activeMax)),
  'untried-rule': ofRules(one),
  'slow-rule': ofRules(({ activeMax }) => half(activeMax)),
  // Each takes a worker for itself.
  'long-rule': ofRules(({ workersMax }) => half(workersMax)),
  read: {
    priority: 'high',
    memory: { use: 'read', first: 'free', further: 'share' },
    retry: { queue: unbounded(one), waitMsMax: 3 * secondMs, waitsFrom: 'out-of-memory', queuesAgain: false },
  },
  query: {
    priority: 'normal',
    queue: ofClients,
    memory: { use: 'client', first: 'free', further: 'share' },
    retry: { queue: bounded(one), waitMsMax: minuteMs, waitsFrom: 'reservation', queuesAgain: false },
  },
  report: { priority: 'normal', queue: ofClients, memory: { use: 'client', first: 'share', further: 'share' } },
  steps: { priority: 'low', memory: { use: 'client', first: 'share', further: 'share' } },
  rows: { priority: 'preemptible' },
} as const satisfies Readonly<Record<Job['kind'], JobPolicy>>;

export const policyOf = ({ kind }: Job): JobPolicy => jobPolicies[kind];
