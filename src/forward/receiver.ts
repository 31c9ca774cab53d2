// Sends rounds to the receiver of an entry, and does what decision.ts makes of each response. Each sample of a round ends as accepted, or
// is counted and reported. The parts of a request never overtake each other: halves go in turn, and targets share no series.
import { secondMs } from '../base/index.ts';
import { type Clock, sleepUnlessAborted } from '../ports/index.ts';
import { type Blame, blameOf, decide, type RequestAction } from './decision.ts';
import { type EndpointResponse, failureOf, isAccepted, type ReceiverFailure, type WriteEndpoint } from './endpoint.ts';
import { RequestEvidence } from './evidence.ts';
import type { GapExtent } from './gaps.ts';
import type { PointList, Points } from './point-list.ts';
import { type LaterBatches, Prober } from './prober.ts';
import { RefusedTargets } from './refused-targets.ts';
import { RequestBudget } from './request-budget.ts';
import type { SampleCounts, SendRound } from './round.ts';
import type { ForwardEntry } from './settings/index.ts';
import { SizeLimit } from './size-limit.ts';

const backoffMsMin = secondMs / 4;
const backoffMsMax = 30 * secondMs;
/** For a target that is known to be refused, other samples count that were accepted so shortly before. That saves a probe each round. */
const recentMs = 5 * secondMs;
/** Late samples count as this one target, so that their refusal puts none of their real targets under suspicion. It is no 32-bit key. */
const lateTarget = 2 ** 32;

export interface RetriedFailure extends ReceiverFailure {
  readonly blame: Blame;
  readonly areOthersAccepted: boolean;
  /** The selectors of the request's targets, if other samples are accepted. */
  readonly selectors?: readonly string[] | undefined;
}

export interface ReceiverListener {
  readonly counts: SampleCounts;
  /** The request will be repeated. */
  onFailure(failure: RetriedFailure): void;
  onRejected(failure: ReceiverFailure, extent: GapExtent): void;
  /** All these samples, which are not late, are stored. */
  onStored?(list: PointList, samples: Points): void;
}

interface Sending {
  readonly round: SendRound;
  readonly signal: AbortSignal;
  /** Whether these points are a part of the request that is being halved in place of a drop. */
  readonly isHalving: boolean;
  readonly isLate: boolean;
}

const targetsOf = (points: Points, { round, isLate }: Sending): number[] =>
  isLate ? [lateTarget] : round.list.targetsOf(points);

/** A request that was not accepted. Its times are monotonic. */
interface FailedRequest {
  readonly points: Points;
  readonly response: EndpointResponse;
  readonly blame: Blame;
  readonly sentMs: number;
  readonly evidence: RequestEvidence;
}

/** `accepted`: as one request, at its first try. `settled`: each sample is accepted or counted. */
type RequestEnd = 'accepted' | 'settled' | 'aborted';

const noLaterBatches: LaterBatches = { next: () => [], newestFirst: () => [] };

export class RemoteReceiver {
  readonly #entry: ForwardEntry;
  readonly #endpoint: WriteEndpoint;
  readonly #clock: Clock;
  readonly #listener: ReceiverListener;
  readonly #budget: RequestBudget;
  readonly #prober: Prober;
  readonly #refused: RefusedTargets;
  readonly #sizeLimit: SizeLimit;
  /** Ends when the request that is being halved in place of a drop has ended. */
  #halving: Promise<RequestEnd> | undefined;
  /** When a request was last accepted that was not a probe. */
  #deliveredMs = -Infinity;
  #wasAborted = false;

  constructor(entry: ForwardEntry, endpoint: WriteEndpoint, clock: Clock, listener: ReceiverListener) {
    this.#entry = entry;
    this.#endpoint = endpoint;
    this.#clock = clock;
    this.#listener = listener;
    this.#budget = new RequestBudget(clock);
    this.#prober = new Prober(endpoint, this.#budget, clock);
    this.#refused = new RefusedTargets(clock);
    this.#sizeLimit = new SizeLimit(entry.queue_config.max_samples_per_send, clock);
  }

  /** When it has last accepted a sample; monotonic. */
  get acceptedMs(): number {
    return this.#prober.acceptedMs;
  }

  /**
   * Resolves to true when each point of the round is accepted or counted. After `signal`, it repeats no request, and resolves to false if
   * one has failed. It always waits for those under way, so that no later round overtakes them.
   */
  async send(round: SendRound, signal: AbortSignal, laterBatches = noLaterBatches): Promise<boolean> {
    this.#budget.beginRound();
    this.#prober.beginRound(round, laterBatches);
    const sendAll = async (groups: readonly Points[], isLate: boolean): Promise<boolean> => {
      const ends = groups.flatMap((points, index) =>
        round.shardsOf(points).map((shard, place) => {
          // A full queue gives up round after round, and those must not hit a failing receiver faster than retries do.
          const isExtra = this.#wasAborted || (index > 0 && place === 0);
          return this.#sendSlices(shard, new RequestEvidence(), isExtra, { round, signal, isHalving: false, isLate });
        }),
      );
      return !(await Promise.all(ends)).includes('aborted');
    };
    this.#wasAborted = !((await sendAll(this.#groupsOf(round), false)) && (await sendAll([round.latePoints], true)));
    this.#refused.endRound();
    return !this.#wasAborted;
  }

  #groupsOf({ list, points }: SendRound): Points[] {
    if (this.#refused.isEmpty) return [points];
    const groups = this.#refused.groupsOf(list.targetsOf(points), () => this.#budget.takeRetest());
    return [...Map.groupBy(points, (point) => groups.get(list.targetOf(point))).values()];
  }

  /** `isExtra`: its first request would not be made without a refusal. */
  async #sendSlices(
    points: Points,
    evidence: RequestEvidence,
    isExtra: boolean,
    sending: Sending,
  ): Promise<RequestEnd> {
    let end: RequestEnd = 'accepted';
    for (let first = 0; first < points.length;) {
      if (isExtra && first === 0) {
        await this.#budget.turn(sending.signal);
        if (sending.signal.aborted) return 'aborted';
      }
      const slice = points.slice(first, first + this.#sizeLimit.pointsMax);
      const ofSlice = await this.#sendRequest(slice, evidence.forPart(), sending);
      if (ofSlice === 'aborted') return ofSlice;
      end = first === 0 ? ofSlice : 'settled';
      first += slice.length;
    }
    return end;
  }

  async #sendRequest(given: Points, evidence: RequestEvidence, sending: Sending): Promise<RequestEnd> {
    const { round, signal } = sending;
    // Each blame has its own backoff, so the refusals that follow a long outage are soon cleared up.
    const backoffsMs = new Map<Blame, number>();
    for (let points = given, isRetry = false; ; isRetry = true) {
      points = this.#youngAmong(points, round);
      if (points.length === 0) return 'settled';
      // Other requests may have found out something about the receiver since the last try.
      const parts = this.#prober.partsOf(points);
      if (parts.length > 1 || points.length > this.#sizeLimit.pointsMax)
        return this.#sendParts(parts, evidence, sending);
      const sentMs = this.#clock.monotonicMs();
      const response = await this.#endpoint.post(round.list.viewOf(points));
      const respondedMs = this.#clock.monotonicMs();
      if (isAccepted(response)) {
        this.#accept(points, response, sending);
        return isRetry ? 'settled' : 'accepted';
      }
      const blame = blameOf(response);
      const failed = { points, response, blame, sentMs, evidence };
      const action = await this.#actionAfter(failed, sending);
      if (action === 'drop') return this.#drop(failed, sending);
      if (action === 'search') return this.#search(failed, sending);
      if (action === 'halve') {
        const end = await (blame === 'request' ? this.#halveInTurn(failed, sending) : this.#halve(failed, sending));
        if (end) return end;
      }
      const areOthersAccepted = evidence.proofsCount > 0;
      const selectors = areOthersAccepted ? round.extentOf(points)?.selectors : undefined;
      this.#listener.onFailure({ ...failureOf(response), blame, areOthersAccepted, selectors });
      const backoffMs = backoffsMs.get(blame) ?? backoffMsMin;
      backoffsMs.set(blame, Math.min(backoffMsMax, 2 * backoffMs));
      const pauseMs = Math.max(action === 'wait' ? backoffMs : 0, response.pauseMs);
      const retryMs = Math.max(respondedMs + pauseMs, this.#prober.pauseEndMs);
      await sleepUnlessAborted(this.#clock, Math.max(0, retryMs - this.#clock.monotonicMs()), signal);
      await this.#budget.turn(signal);
      if (signal.aborted) return 'aborted';
    }
  }

  async #sendParts(parts: readonly Points[], evidence: RequestEvidence, sending: Sending): Promise<RequestEnd> {
    for (const [index, part] of parts.entries())
      if ((await this.#sendSlices(part, evidence, index > 0, sending)) === 'aborted') return 'aborted';
    return 'settled';
  }

  /** Adds this failure to the evidence, with a probe if the decision needs one. */
  async #actionAfter(failed: FailedRequest, sending: Sending): Promise<RequestAction> {
    const { points, response, blame, sentMs, evidence } = failed;
    const { signal } = sending;
    const targets = targetsOf(points, sending);
    const record = this.#refused.recordOf(targets, response.status);
    const nowMs = this.#clock.monotonicMs();
    evidence.noteFailure(blame, nowMs);
    const decideIf = (areOthersAccepted: boolean | undefined): RequestAction =>
      decide(response, {
        retriesOn429: this.#entry.queue_config.retry_on_http_429,
        pointsCount: points.length,
        targetsCount: targets.length,
        maySearch: this.#budget.maySearch(blame === 'size' ? points.length : targets.length),
        mayHalve: this.#budget.mayHalve(record),
        record,
        failingMs: nowMs - evidence.failingSinceMs,
        stalledMs: nowMs - this.#deliveredMs,
        triesCount: evidence.triesCount,
        proofsCount: evidence.proofsCount,
        areOthersAccepted,
        isNewestJustAccepted: this.#prober.newestAcceptedMs >= sentMs,
      });
    const action = decideIf(undefined);
    if (action !== 'probe') return action;
    // A receiver that asks for a pause gets no probe before it ends.
    if (response.pauseMs > 0 && record !== 'refused') await sleepUnlessAborted(this.#clock, response.pauseMs, signal);
    const areOthersAccepted = await this.#prober.acceptsAfter(
      record === 'refused' ? nowMs - recentMs : nowMs,
      blame,
      signal,
    );
    evidence.noteProbe(areOthersAccepted);
    return decideIf(areOthersAccepted);
  }

  #youngAmong(points: Points, { list }: SendRound): Points {
    const { sample_age_limit: ageMsMax } = this.#entry.queue_config;
    if (ageMsMax === 0) return points;
    const oldestMs = this.#clock.nowMs() - ageMsMax;
    const young = points.filter((point) => list.timeMsOf(point) >= oldestMs);
    this.#listener.counts.too_old += list.samplesAmong(points).length - list.samplesAmong(young).length;
    return young;
  }

  #accept(points: Points, response: EndpointResponse, sending: Sending): void {
    const { round, isLate } = sending;
    const samples = round.list.samplesAmong(points);
    const skippedCount = Math.min(response.skippedCount, samples.length);
    this.#deliveredMs = this.#clock.monotonicMs();
    this.#listener.counts.sent += samples.length - skippedCount;
    if (samples.length > skippedCount) this.#prober.noteAccepted(round.list.bodyOf(samples.slice(-1)));
    if (!this.#refused.isEmpty) this.#refused.noteAccepted(targetsOf(points, sending));
    // The response does not tell which samples were skipped. The others are stored, so a repetition would gain nothing.
    if (skippedCount > 0) this.#reject(samples, skippedCount, response, round);
    else if (!isLate) this.#listener.onStored?.(round.list, samples);
  }

  #reject(samples: Points, count: number, response: EndpointResponse, round: SendRound): void {
    const extent = round.extentOf(samples);
    this.#listener.counts.rejected += count;
    if (extent) this.#listener.onRejected(failureOf(response), extent);
  }

  #drop({ points, response, blame }: FailedRequest, sending: Sending): RequestEnd {
    // With `retry_on_http_429: false`, a request is dropped although no target is at fault.
    const isOfRate = response.status === 429 && blame !== 'samples';
    if (!isOfRate || this.#entry.queue_config.retry_on_http_429)
      this.#refused.noteDropped(targetsOf(points, sending), response.status);
    const samples = sending.round.list.samplesAmong(points);
    this.#reject(samples, samples.length, response, sending.round);
    return 'settled';
  }

  /**
   * Halves one request at a time in place of its drop, because the budget would take none of 16 parallel ones deep enough. Resolves to
   * undefined if the request is to be retried instead, because the one before has found the limit or spent the budget.
   */
  async #halveInTurn(failed: FailedRequest, sending: Sending): Promise<RequestEnd | undefined> {
    const { points, response } = failed;
    if (!sending.isHalving) while (this.#halving) await this.#halving;
    const record = this.#refused.recordOf(targetsOf(points, sending), response.status);
    if (points.length > this.#sizeLimit.pointsMax || !this.#budget.mayHalve(record)) return undefined;
    this.#budget.noteHalving(record);
    if (sending.isHalving) return this.#halve(failed, sending);
    this.#halving = this.#halve(failed, { ...sending, isHalving: true }).finally(() => (this.#halving = undefined));
    return this.#halving;
  }

  async #halve({ points, response, blame, evidence }: FailedRequest, sending: Sending): Promise<RequestEnd> {
    const pointsCount = Math.ceil(points.length / 2);
    if (blame === 'size' && this.#refused.recordOf(targetsOf(points, sending), response.status) !== 'none')
      this.#budget.noteSplit();
    const first = await this.#sendSlices(points.slice(0, pointsCount), evidence, true, sending);
    if (first === 'aborted') return first;
    // The first half uses up the burst, so the second one says nothing about its size.
    if (first === 'accepted' && blame === 'rate') this.#sizeLimit.noteFit(pointsCount, 'guessed');
    const second = await this.#sendSlices(points.slice(pointsCount), evidence, true, sending);
    if (first === 'accepted' && second === 'accepted')
      this.#sizeLimit.noteFit(pointsCount, blame === 'size' ? 'named' : blame === 'request' ? 'proven' : 'guessed');
    return second === 'aborted' ? second : 'settled';
  }

  async #search({ points, blame, evidence }: FailedRequest, sending: Sending): Promise<RequestEnd> {
    const { list } = sending.round;
    const targets = list.targetsOf(points);
    const firstHalf = new Set(targets.slice(0, targets.length >> 1));
    this.#budget.noteSplit();
    const halves = [...Map.groupBy(points, (point) => firstHalf.has(list.targetOf(point))).values()];
    const ends = await Promise.all(halves.map((half) => this.#sendSlices(half, evidence, true, sending)));
    if (blame !== 'samples' && ends.every((end) => end === 'accepted'))
      this.#sizeLimit.noteFit(Math.max(...halves.map(({ length }) => length)), 'guessed');
    return ends.includes('aborted') ? 'aborted' : 'settled';
  }
}
