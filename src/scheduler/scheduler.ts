// Keeps the scheduler's state and its one timer, and passes the actions of each decision on. It decides nothing itself.
import type { Clock, Timer } from '../ports/index.ts';
import { decide } from './decide.ts';
import type { Job, WorkerId } from './jobs.ts';
import {
  firstState,
  type JobRefusal,
  type JobStart,
  type MemoryAction,
  queuedCountOf,
  runningIn,
  type SchedulerAction,
  type SchedulerEvent,
  type SchedulerFacts,
  type SchedulerLimits,
  type SchedulerState,
  type WorkerAction,
} from './state.ts';
import { spareBeside } from './workers.ts';

/** No method may call the scheduler before it returns. */
export interface SchedulerHost extends Pick<SchedulerFacts, 'residentBytes'> {
  readonly clock: Clock;
  readonly memory: Pick<SchedulerFacts, 'freeBytes'> & { carryOut(action: MemoryAction): void };
  onWorker(action: WorkerAction): void;
}

/** What may happen to a job while it runs. */
export type JobListener = Partial<Record<'recall' | 'stuck', () => void>>;

export interface JobTicket {
  readonly decision: Promise<JobStart | JobRefusal>;
  /** The job has found too little memory, and has freed all that it held. Resolves with the next decision. */
  outOfMemory(): Promise<JobStart | JobRefusal>;
  /** Refuses the job if it waits, now or later. */
  cancel(): void;
  /** Must be called after a start. Further calls do nothing. */
  end(): void;
}

export class Scheduler {
  readonly #host: SchedulerHost;
  readonly #listeners = new Map<number, JobListener & { decided(decision: JobStart | JobRefusal): void }>();
  #state: SchedulerState;
  #nextId = 1;
  #timer: (Timer & { readonly dueMs: number }) | undefined;

  constructor(limits: SchedulerLimits, host: SchedulerHost) {
    this.#host = host;
    this.#state = firstState(limits);
  }

  /** Queries, reports and rules that have a slot. */
  get activeCount(): number {
    return this.#state.jobs.filter(({ job, stage }) => 'tenant' in job && stage.name !== 'queued').length;
  }

  get waitingCount(): number {
    return queuedCountOf(this.#state);
  }

  /** The jobs and answers that are lost if this worker dies. */
  workCountOf(worker: WorkerId): number {
    return (
      runningIn(this.#state, worker).length + (this.#state.workers.find(({ id }) => id === worker)?.answersCount ?? 0)
    );
  }

  /** The workers that could take steps of a query in `owner` now. If they are fewer than `count`, more start for later queries. */
  countSpare(owner: WorkerId, count: number): number {
    this.tell({ kind: 'workers-wanted', owner, count });
    return spareBeside(this.#state, owner).filter(({ isOpen }) => isOpen).length;
  }

  submit(job: Job, listener: JobListener = {}): JobTicket {
    const id = this.#nextId++;
    const decisionAfter = (event: SchedulerEvent): JobTicket['decision'] =>
      new Promise((decided) => {
        this.#listeners.set(id, { ...listener, decided });
        this.tell(event);
      });
    return {
      decision: decisionAfter({ kind: 'submitted', id, job }),
      outOfMemory: () => decisionAfter({ kind: 'out-of-memory', id }),
      cancel: () => this.#listeners.has(id) && this.tell({ kind: 'cancelled', id }),
      end: () => this.#listeners.delete(id) && this.tell({ kind: 'ended', id }),
    };
  }

  tell(event: SchedulerEvent): void {
    const { clock, memory, residentBytes } = this.#host;
    const nowMs = clock.monotonicMs();
    const { state, actions, wakeMs } = decide(this.#state, event, {
      nowMs,
      freeBytes: (use) => memory.freeBytes(use),
      residentBytes,
    });
    this.#state = state;
    for (const action of actions) this.#carryOut(action);
    if (wakeMs <= nowMs) return this.tell({ kind: 'time' });
    // A timer that comes too early does no harm, and most jobs thus need none of their own.
    if (wakeMs >= (this.#timer?.dueMs ?? Infinity)) return;
    this.#timer?.cancel();
    const timer = clock.setTimer(wakeMs - nowMs, () => {
      this.#timer = undefined;
      this.tell({ kind: 'time' });
    });
    this.#timer = { dueMs: wakeMs, cancel: () => timer.cancel() };
  }

  #carryOut(action: SchedulerAction): void {
    if (!('id' in action)) return 'worker' in action ? this.#host.onWorker(action) : this.#host.memory.carryOut(action);
    const listener = this.#listeners.get(action.id);
    if (action.kind === 'refuse') this.#listeners.delete(action.id);
    if (action.kind === 'start' || action.kind === 'refuse') listener?.decided(action);
    else listener?.[action.kind]?.();
  }
}
