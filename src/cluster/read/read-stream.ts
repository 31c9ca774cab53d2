// One read of the cluster as a stream of events. It has at most one frame of each source in memory, so a slow reader slows its
// sources down. If something changes in between (the topology, a drop, a failed or slow node), a new attempt begins.
import type { ReadSegment } from '../../model/index.ts';
import { hasCode, reportIfBug, TimbalaError } from '../../base/index.ts';
import type { Clock, Timer } from '../../ports/index.ts';
import type { NodeName, StateHash, ReadSelection } from '../contracts.ts';
import { replicasCount } from '../decisions.ts';
import type { AssumedMarks } from '../messages.ts';
import type { ReadCounters } from './counters.ts';
import type { ReadPlan } from './plan.ts';
import type { Share } from './shares.ts';
import type { StragglerWatch } from './stragglers.ts';
import type { Excluded } from './survey.ts';

/**
 * - `plan`: an attempt begins; discard what came before. `own` is this node's share of `selection`, whose range may be narrower
 *   than requested. Read it from the own storage *before* the next event is requested, because `end` vouches for it. `shared`
 *   is the part of `own` for which others are read, too.
 * - `frame`: samples of one node. Frames of one share of one node come in order. The caller unites them.
 * - `end`: the answer is complete, except for what `warnings` say. `isOfMinority`: they come from a read that has heard at most
 *   half of the members, or no owner of some partition.
 */
export type ReadEvent =
  | {
      readonly kind: 'plan';
      readonly selection: ReadSelection;
      readonly own: readonly ReadSegment[];
      /** Whose frames follow. */
      readonly others: readonly NodeName[];
      /** The earliest time that is read from one of them. Infinite if there are none. */
      readonly othersFromMs: number;
      readonly shared: readonly Share[];
      /** In a comparison: what each node is asked for, this one included. */
      readonly compared?: ReadPlan['sources'];
      /** Of a shared survey. Plans with the same number may read `own` from the same snapshot. */
      readonly surveyNumber?: number;
    }
  | { readonly kind: 'frame'; readonly from: NodeName; readonly isShared: boolean; readonly frame: Uint8Array }
  | { readonly kind: 'end'; readonly warnings: readonly string[]; readonly isOfMinority?: true };

export interface ReadStream {
  /**
   * One call at a time. Throws READ_UNSETTLED if the cluster changes faster than plans are made, READ_NOT_MEMBER on a node that
   * answers no queries now, READ_TOO_LARGE, QUERY_TIMEOUT, QUERY_CANCELLED; BUCKET_UNAVAILABLE if as many sources fail with it as a
   * partition has owners.
   *
   * `wantedOfShared`, after a plan: by node, what to request for its shared part instead of what the selection wants. By then
   * the reader knows what it has itself.
   */
  next(wantedOfShared?: WantedOfShared): Promise<ReadEvent>;
  /** Stops the work here and at the sources. Does nothing after the end. */
  cancel(): void;
}

export type WantedOfShared = ReadonlyMap<NodeName, Uint8Array>;

/** Thrown internally: a new plan is needed, without `source` if it is given. */
export class PlanStale extends Error {
  readonly source: NodeName | undefined;
  readonly reason: string;

  constructor(source?: NodeName, reason = '', options?: ErrorOptions) {
    super(reason, options);
    this.source = source;
    this.reason = reason;
  }
}

/** The source has not failed, but the others would be quicker without it. */
export class SourceSlow extends PlanStale {}

export interface PlannedRead {
  /** Its range is within that of the selection that was asked for. */
  readonly selection: ReadSelection;
  readonly own: readonly ReadSegment[];
  readonly shares: readonly Share[];
  /** Each node's count of drops when it sent its marks. */
  readonly dropsCounts: ReadonlyMap<NodeName, number>;
  /** Each node's epoch at that time. */
  readonly epochs: ReadonlyMap<NodeName, number>;
  /** As in the event `plan`. */
  readonly compared?: ReadPlan['sources'] | undefined;
  /** If the plan rests on recalled marks: what each other member has to confirm before the read may end. */
  readonly assumed?: ReadonlyMap<NodeName, AssumedMarks> | undefined;
  /** As in the event `plan`. */
  readonly surveyNumber?: number | undefined;
  readonly topologyHash: StateHash;
  readonly warnings: readonly string[];
  readonly isOfMinority?: boolean;
  /** As in Survey. */
  readonly maySpare?: boolean;
  readonly counters: ReadCounters;
  /** Throws PlanStale if the own share, or the basis of the plan, may have changed since. */
  demandUnchanged(): void;
}

export interface RemoteRead {
  /** Undefined at the end. Throws PlanStale. */
  next(): Promise<Uint8Array | undefined>;
  close(): void;
}

export interface ReadHost {
  readonly clock: Clock;
  /** Throws PlanStale. */
  plan(excluded: Excluded): Promise<PlannedRead>;
  /** Resolves when a member without a share has confirmed what the plan assumes. Throws PlanStale. */
  confirm(name: NodeName, assumed: AssumedMarks): Promise<void>;
  /** Finds no straggler unless `maySkip`. */
  watch(maySkip: boolean): StragglerWatch;
  open(planned: PlannedRead, share: Share, wanted: Uint8Array, signal: AbortSignal): RemoteRead;
  noteStale(stale: PlanStale): void;
}

export const attemptsMax = 8;

interface Offered {
  readonly event: ReadEvent;
  readonly taken: () => void;
}

export class ClusterReadStream implements ReadStream {
  readonly #host: ReadHost;
  /** Stops the sources of the attempt that is reading. */
  #abort: AbortController | undefined;
  readonly #timer: Timer;
  #offered: Offered[] = [];
  /** The caller that waits for an event. */
  #waiting: { resolve(event: ReadEvent): void; reject(error: unknown): void } | undefined;
  #whenAsked: (() => void) | undefined;
  #failure: { readonly error: unknown } | undefined;
  /** The last event was a plan. */
  #isPlanTaken = false;
  /** Told what the request after the plan of this attempt says. */
  #afterPlan: ((wanted: WantedOfShared | undefined) => void) | undefined;
  #hasBegun = false;

  constructor(host: ReadHost, deadlineMs: number) {
    this.#host = host;
    this.#timer = host.clock.setTimer(deadlineMs, () =>
      this.#fail(new TimbalaError('QUERY_TIMEOUT', 'query timed out while it read from other nodes')),
    );
  }

  next(wantedOfShared?: WantedOfShared): Promise<ReadEvent> {
    if (this.#isPlanTaken) this.#afterPlan?.(wantedOfShared);
    if (!this.#hasBegun) {
      this.#hasBegun = true;
      this.#run().catch((error: unknown) => this.#fail(error));
    }
    const offered = this.#offered.shift();
    if (offered) {
      offered.taken();
      this.#isPlanTaken = offered.event.kind === 'plan';
      return Promise.resolve(offered.event);
    }
    if (this.#failure) return Promise.reject(this.#failure.error);
    return new Promise((resolve, reject) => {
      this.#waiting = { resolve, reject };
      this.#whenAsked?.();
    });
  }

  cancel(): void {
    this.#fail(new TimbalaError('QUERY_CANCELLED', 'query was canceled while it read from other nodes'));
  }

  #fail(error: unknown): void {
    reportIfBug(error);
    if (this.#failure) return;
    this.#failure = { error };
    this.#timer.cancel();
    this.#abort?.abort();
    this.#forget();
    this.#waiting?.reject(error);
    this.#waiting = undefined;
  }

  /** Resolves when the event was taken, or never will be. */
  #offer(event: ReadEvent): Promise<void> {
    if (this.#failure) return Promise.resolve();
    if (this.#waiting) {
      this.#waiting.resolve(event);
      this.#waiting = undefined;
      this.#isPlanTaken = event.kind === 'plan';
      return Promise.resolve();
    }
    return new Promise((taken) => this.#offered.push({ event, taken }));
  }

  #forget(): void {
    for (const { taken } of this.#offered) taken();
    this.#offered = [];
    this.#whenAsked?.();
  }

  /** Resolves when all offered events were taken and another one is requested. */
  async #drained(): Promise<void> {
    if (this.#waiting || this.#failure) return;
    await new Promise<void>((resolve) => (this.#whenAsked = resolve));
    this.#whenAsked = undefined;
  }

  async #run(): Promise<void> {
    const excluded = new Map<NodeName, string>();
    const forgiven = new Set<NodeName>();
    const withoutBucket: NodeName[] = [];
    for (let attempt = 0; attempt < attemptsMax && !this.#failure; attempt++) {
      try {
        const planned = await this.#host.plan(excluded);
        // Before an answer is given up, the excluded peers are asked again. They may only have been slow, or have lost a connection.
        const failedOnce =
          planned.warnings.length === 0 ? [] : [...excluded.keys()].filter((name) => !forgiven.has(name));
        if (failedOnce.length === 0) {
          // After a failure, all others may be needed.
          await this.#attempt(planned, planned.maySpare === true && forgiven.size === 0);
          return;
        }
        for (const name of failedOnce) {
          forgiven.add(name);
          excluded.delete(name);
        }
      } catch (error) {
        if (!(error instanceof PlanStale)) throw error;
        // The caller cancelled; nothing was wrong with the plan.
        if (this.#failure) return;
        if (hasCode(error.cause, 'BUCKET_UNAVAILABLE')) withoutBucket.push(error.source ?? '');
        if (withoutBucket.length >= replicasCount) throw error.cause;
        this.#host.noteStale(error);
        if (error.source !== undefined) excluded.set(error.source, error.reason);
        // Nodes usually share their bucket, so leaving out one after the other would leave none. As suspects they are still avoided
        // wherever a third owner can answer.
        if (withoutBucket.length > 1) for (const name of withoutBucket) excluded.delete(name);
        this.#forget();
      }
    }
    throw new TimbalaError('READ_UNSETTLED', `the cluster changed during each of ${attemptsMax} attempts; try again`);
  }

  async #attempt(planned: PlannedRead, maySkip: boolean): Promise<void> {
    if (this.#failure) return;
    const abort = (this.#abort = new AbortController());
    const { signal } = abort;
    const { selection, own, shares, surveyNumber, compared } = planned;
    const others = [...new Set(shares.map(({ from }) => from))];
    const shared = shares.filter(({ isShared }) => isShared);
    // Ignores what comes with a request that follows an earlier plan.
    this.#isPlanTaken = false;
    const wanted = new Promise<WantedOfShared | undefined>((resolve) => (this.#afterPlan = resolve));
    const othersFromMs = Math.min(...shares.flatMap(({ segments }) => segments.map(({ fromMs }) => fromMs)));
    const told = this.#offer({
      kind: 'plan',
      selection,
      own,
      others,
      othersFromMs,
      shared,
      ...(compared && { compared }),
      ...(surveyNumber && { surveyNumber }),
    });
    const watch = this.#host.watch(maySkip);
    // The caller reads its own share meanwhile, which shows how heavy the read is.
    void watch.awaiting(wanted);
    const reads = shares.map(async (share) => {
      const wantedHere = share.isShared ? (await wanted)?.get(share.from) : undefined;
      if (signal.aborted) return;
      await this.#forward(
        this.#host.open(planned, share, wantedHere ?? selection.wanted, signal),
        share,
        watch,
        signal,
      );
    });
    const confirmations = [...(planned.assumed ?? [])]
      .filter(([name]) => !others.includes(name))
      .map(([name, assumed]) => watch.awaiting(this.#host.confirm(name, assumed), name));
    try {
      const straggler = await Promise.race([Promise.all([told, ...confirmations, ...reads]), watch.straggler]);
      if (typeof straggler === 'string') throw new SourceSlow(straggler, 'it is slow');
    } catch (error) {
      // Stops the sources that are still reading.
      abort.abort();
      throw error;
    } finally {
      watch.end();
    }
    this.#abort = undefined;
    await this.#drained();
    if (this.#failure) return;
    planned.demandUnchanged();
    this.#timer.cancel();
    await this.#offer({ kind: 'end', warnings: planned.warnings, ...(planned.isOfMinority && { isOfMinority: true }) });
  }

  /** Offers one node's share, frame by frame. */
  async #forward(
    source: RemoteRead,
    { from, isShared }: Share,
    watch: StragglerWatch,
    signal: AbortSignal,
  ): Promise<void> {
    try {
      for (;;) {
        const frame = await watch.awaiting(source.next(), from);
        if (!frame || signal.aborted) return;
        if (frame.length > 0) await watch.awaiting(this.#offer({ kind: 'frame', from, isShared, frame }));
        if (signal.aborted) return;
      }
    } finally {
      source.close();
    }
  }
}
