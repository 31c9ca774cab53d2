// One read of the cluster as a stream of events (request.ts), with the one loop that retries it. It has at most one frame of each split in
// memory, so a slow caller slows its sources down.
import { assert, reportIfBug, TimbalaError } from '../../base/index.ts';
import type { Fallback, ReadSegment } from '../../model/index.ts';
import type { Clock, Timer } from '../../ports/index.ts';
import type { NodeName, ReadSelection, StateHash } from '../contracts.ts';
import type { StragglerWatch } from './hedging.ts';
import type { ReadPlan } from './plan.ts';
import {
  type ReadEvent,
  type ReadOutcome,
  type ReadStream,
  Setback,
  type Vouched,
  type WantedOfOverlaps,
} from './request.ts';
import type { Split } from './splits.ts';
import { afterPlan, afterSetback, firstAttempt, type NextStep, type ReadAttempts } from './steps.ts';
import { slowMember, type Survey } from './survey.ts';

export interface PlannedRead {
  /** Its range is within that of the selection that was asked for. */
  readonly selection: ReadSelection;
  readonly own: readonly ReadSegment[];
  /** In the order of their sources' names. */
  readonly splits: readonly Split[];
  readonly survey: Pick<Survey, 'heard' | 'assumed' | 'maySpare' | 'leftOut'>;
  readonly topologyHash: StateHash;
  /** These two are as in PlanEvent. */
  readonly compared?: ReadPlan['sources'] | undefined;
  readonly surveyNumber?: number | undefined;
  /** These three are as in ReadOutcome. Without warnings, the answer is complete. */
  readonly vouched?: Vouched | undefined;
  readonly warnings: readonly string[];
  readonly isOfMinority: boolean;
  readonly ownerlessCount?: number;
  /** Throws Setback if the coordinator's own segments, or the topology, may have changed since. */
  demandUnchanged(): void;
}

export interface RemoteRead {
  /** Undefined at the end. Throws Setback. */
  next(): Promise<Uint8Array | undefined>;
  close(): void;
}

/** The cluster, as one read needs it. */
export interface ReadHost {
  readonly clock: Clock;
  /** As in request.ts and steps.ts. */
  readonly isShortcut: boolean;
  readonly maySurveyAgain: boolean;
  readonly retriesMax: number;
  /** Makes or finds a survey, and plans by it. Throws Setback. */
  plan(attempts: ReadAttempts): Promise<PlannedRead>;
  /** Resolves when a member that is no source has confirmed its recalled marks. Throws Setback. */
  confirm(name: NodeName, planned: PlannedRead): Promise<void>;
  /** Finds no straggler unless `mayHedge`. */
  watch(mayHedge: boolean): StragglerWatch;
  open(planned: PlannedRead, split: Split, wanted: Uint8Array, signal: AbortSignal): RemoteRead;
  noteSetback(fallback: Fallback, isRetried: boolean): void;
}

interface Offered {
  readonly event: ReadEvent;
  readonly taken: () => void;
}

/** What the splits of one attempt have in common. */
interface Attempt {
  readonly planned: PlannedRead;
  readonly watch: StragglerWatch;
  readonly signal: AbortSignal;
  /** Resolves when the caller has read its own segments. */
  readonly wanted: Promise<WantedOfOverlaps | undefined>;
}

export class ClusterReadStream implements ReadStream {
  readonly #host: ReadHost;
  readonly #timer: Timer;
  readonly #retries: Fallback[] = [];
  #attempts: ReadAttempts;
  /** Stops the sources of the attempt that is reading. */
  #abort: AbortController | undefined;
  #offered: Offered[] = [];
  /** The caller that waits for an event. */
  #waiting: { resolve(event: ReadEvent): void; reject(error: unknown): void } | undefined;
  #whenAsked: (() => void) | undefined;
  #failure: { readonly error: unknown } | undefined;
  /** The last event was a plan. */
  #isPlanTaken = false;
  /** Is told what the call after the plan of this attempt says. */
  #afterPlan: ((wanted: WantedOfOverlaps | undefined) => void) | undefined;
  #hasBegun = false;

  /** `deadlineMs`: for all attempts together. */
  constructor(host: ReadHost, deadlineMs: number) {
    this.#host = host;
    this.#attempts = firstAttempt(host.retriesMax);
    this.#timer = host.clock.setTimer(deadlineMs, () =>
      this.#fail(new TimbalaError('QUERY_TIMEOUT', 'query timed out while it read from other nodes')),
    );
  }

  next(wantedOfOverlaps?: WantedOfOverlaps): Promise<ReadEvent> {
    assert(!this.#waiting, 'a read must be asked for one event at a time');
    if (this.#isPlanTaken) this.#afterPlan?.(wantedOfOverlaps);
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

  async #run(): Promise<void> {
    while (!this.#failure) {
      const attempts = this.#attempts;
      let next: NextStep | undefined;
      let cause: unknown;
      try {
        const planned = await this.#host.plan(attempts);
        next = afterPlan(attempts, planned.warnings.length === 0);
        // After a failure, all other members may be needed.
        if (!next) return await this.#attempt(planned, planned.survey.maySpare && attempts.forgiven.size === 0);
      } catch (error) {
        if (!(error instanceof Setback)) throw error;
        // The caller has cancelled, and nothing was wrong with the plan.
        if (this.#failure) return;
        ({ cause } = error);
        next = afterSetback(attempts, error.fallback, this.#host.maySurveyAgain);
        this.#host.noteSetback(error.fallback, next.kind === 'retry');
        if (next.kind === 'retry') this.#retries.push(error.fallback);
        this.#forget();
      }
      if (next.kind === 'give-up') return this.#giveUp(next.fallback, cause);
      this.#attempts = next.attempts;
    }
  }

  get #history(): Pick<ReadOutcome, 'retries' | 'retriesCount'> {
    return { retries: this.#retries, retriesCount: this.#attempts.count };
  }

  #giveUp(fallback: Fallback, cause: unknown): Promise<void> {
    if (this.#host.isShortcut) return this.#end({ kind: 'declined', fallback, ...this.#history });
    throw fallback.reason === 'cluster_changed' ? new TimbalaError('READ_UNSETTLED', fallback.detail ?? '') : cause;
  }

  async #attempt(planned: PlannedRead, mayHedge: boolean): Promise<void> {
    if (this.#failure) return;
    const abort = (this.#abort = new AbortController());
    const {
      selection,
      own,
      splits,
      survey,
      surveyNumber,
      compared,
      warnings,
      isOfMinority,
      ownerlessCount = 0,
    } = planned;
    const others = [...new Set(splits.map(({ from }) => from))];
    const overlaps = splits.filter(({ overlapsOwn }) => overlapsOwn);
    const othersFromMs = Math.min(...splits.flatMap(({ segments }) => segments.map(({ fromMs }) => fromMs)));
    // A call that follows an earlier plan says nothing about this one.
    this.#isPlanTaken = false;
    const wanted = new Promise<WantedOfOverlaps | undefined>((resolve) => (this.#afterPlan = resolve));
    const told = this.#offer({ kind: 'plan', selection, own, others, othersFromMs, overlaps, compared, surveyNumber });
    const watch = this.#host.watch(mayHedge);
    // The caller reads its own segments meanwhile, which shows how heavy the read is.
    void watch.awaiting(wanted);
    const reads: Promise<void>[] = [];
    for (const split of splits) {
      const turn = this.#host.isShortcut ? reads.at(-1) : undefined;
      reads.push(this.#read(split, turn, { planned, watch, signal: abort.signal, wanted }));
    }
    const confirmations = [...(survey.assumed?.keys() ?? [])]
      .filter((name) => !others.includes(name))
      .map((name) => watch.awaiting(this.#host.confirm(name, planned), name));
    try {
      const member = await Promise.race([Promise.all([told, ...confirmations, ...reads]), watch.straggler]);
      if (typeof member === 'string') throw new Setback(slowMember(member));
    } catch (error) {
      abort.abort();
      throw error;
    } finally {
      watch.end();
    }
    this.#abort = undefined;
    await this.#drained();
    if (this.#failure) return;
    planned.demandUnchanged();
    const history = { ...this.#history, leftOut: survey.leftOut, vouched: planned.vouched };
    await this.#end(
      warnings.length > 0
        ? { kind: 'partial', warnings, isOfMinority, ownerlessCount, ...history }
        : { kind: 'complete', ...history },
    );
  }

  /** Offers the frames of one split, but none before `turn`. An overlapping split is asked for when the caller has read its own. */
  async #read(
    split: Split,
    turn: Promise<void> | undefined,
    { planned, watch, signal, wanted }: Attempt,
  ): Promise<void> {
    const { from, overlapsOwn } = split;
    const wantedHere = overlapsOwn ? (await wanted)?.get(from) : undefined;
    if (signal.aborted) return;
    const source = this.#host.open(planned, split, wantedHere ?? planned.selection.wanted, signal);
    try {
      for (;;) {
        const frame = await watch.awaiting(source.next(), from);
        await turn;
        if (!frame || signal.aborted) return;
        if (frame.length > 0) await watch.awaiting(this.#offer({ kind: 'frame', from, overlapsOwn, frame }));
        if (signal.aborted) return;
      }
    } finally {
      source.close();
    }
  }

  #end(outcome: ReadOutcome): Promise<void> {
    this.#timer.cancel();
    return this.#offer(outcome);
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

  /** Resolves when all offered events were taken and another one is asked for. */
  async #drained(): Promise<void> {
    if (this.#waiting || this.#failure) return;
    await new Promise<void>((resolve) => (this.#whenAsked = resolve));
    this.#whenAsked = undefined;
  }
}
