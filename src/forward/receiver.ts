// Sends rounds to the receiver of an entry, and does what decision.ts makes of each response. Each sample of a round ends as accepted, or
// is counted and reported. The parts of a request never overtake each other: halves go in turn, and targets share no series.
import { minuteMs, secondMs } from '../base/index.ts';
import { type Clock, sleepUnlessAborted } from '../ports/index.ts';
import { type Blame, blameOf, decide, type RequestAction } from './decision.ts';
import { type EndpointResponse, failureOf, isAccepted, type ReceiverFailure, type WriteEndpoint } from './endpoint.ts';
import type { GapExtent } from './gaps.ts';
import type { Points } from './point-list.ts';
import { Prober } from './prober.ts';
import { RefusedTargets } from './refused-targets.ts';
import { RequestBudget } from './request-budget.ts';
import type { SampleCounts, SendRound } from './round.ts';
import type { ForwardEntry } from './settings/index.ts';

const backoffMsMin = secondMs / 4;
const backoffMsMax = 30 * secondMs;
/** For a target that is known to be refused, other samples count that were accepted so shortly before. That saves a probe each round. */
const recentMs = 5 * secondMs;
/** A receiver's limit on the size of requests may be raised, so it is tried again after this time. */
const sizeLimitKeptMs = 10 * minuteMs;
/** Without a 413, a smaller request has more likely failed by chance than for its size. */
const guessedSizeLimitMin = 100;

export interface RetriedFailure extends ReceiverFailure {
  readonly blame: Blame;
  readonly areOthersAccepted: boolean;
}

export interface ReceiverListener {
  readonly counts: SampleCounts;
  /** The request will be repeated. */
  onFailure(failure: RetriedFailure): void;
  onRejected(failure: ReceiverFailure, extent: GapExtent): void;
}

interface Sending {
  readonly round: SendRound;
  readonly signal: AbortSignal;
}

/** What the failures of a request have shown so far. RequestFacts explains the counts. */
interface Evidence {
  triesCount: number;
  proofsCount: number;
  /** When it has first failed, and when the first proof was found; monotonic. */
  failingSinceMs?: number;
  provenSinceMs: number;
}

/** `accepted`: as one request, at its first try. `settled`: each sample is accepted or counted. */
type RequestEnd = 'accepted' | 'settled' | 'aborted';

const noEvidence: Readonly<Evidence> = { triesCount: 0, proofsCount: 0, provenSinceMs: Infinity };

export class RemoteReceiver {
  readonly #entry: ForwardEntry;
  readonly #endpoint: WriteEndpoint;
  readonly #clock: Clock;
  readonly #listener: ReceiverListener;
  readonly #budget: RequestBudget;
  readonly #prober: Prober;
  readonly #refused: RefusedTargets;
  #sizeLimit = { pointsCount: Infinity, untilMs: -Infinity };
  /** When a request was last accepted that had failed before. Until then, failures did not depend on the samples. */
  #recoveredMs = -Infinity;
  #wasAborted = false;

  constructor(entry: ForwardEntry, endpoint: WriteEndpoint, clock: Clock, listener: ReceiverListener) {
    this.#entry = entry;
    this.#endpoint = endpoint;
    this.#clock = clock;
    this.#listener = listener;
    this.#budget = new RequestBudget(clock);
    this.#prober = new Prober(endpoint, this.#budget, clock);
    this.#refused = new RefusedTargets(clock);
  }

  /** When it has last accepted a sample; monotonic. */
  get acceptedMs(): number {
    return this.#prober.acceptedMs;
  }

  /**
   * Resolves to true when each point of the round is accepted or counted. After `signal`, it repeats no request, and resolves to false if
   * one has failed. It always waits for those under way, so that no later round overtakes them. `laterBatches`: the WriteRequests that
   * follow the round, in which probes may find other targets.
   */
  async send(round: SendRound, signal: AbortSignal, laterBatches = (): Iterable<Uint8Array> => []): Promise<boolean> {
    this.#prober.beginRound(() => round.probes(laterBatches()));
    const groups = this.#groupsOf(round).flatMap((points, index) =>
      round.shardsOf(points).map((shard, place) => {
        // A full queue gives up round after round, and those must not hit a failing receiver faster than retries do.
        const isExtra = this.#wasAborted || (index > 0 && place === 0);
        return this.#sendSlices(shard, noEvidence, isExtra, { round, signal });
      }),
    );
    this.#wasAborted = (await Promise.all(groups)).includes('aborted');
    this.#refused.endRound();
    return !this.#wasAborted;
  }

  #groupsOf({ list, points }: SendRound): Points[] {
    if (this.#refused.isEmpty) return [points];
    const groups = this.#refused.groupsOf(list.targetsOf(points), () => this.#budget.takeRetest());
    return [...Map.groupBy(points, (point) => groups.get(list.targetOf(point))).values()];
  }

  get #pointsMax(): number {
    const { pointsCount, untilMs } = this.#sizeLimit;
    const { max_samples_per_send: configured } = this.#entry.queue_config;
    return this.#clock.monotonicMs() < untilMs ? Math.min(configured, pointsCount) : configured;
  }

  /** `isExtra`: its first request would not be made without a refusal. */
  async #sendSlices(points: Points, evidence: Evidence, isExtra: boolean, sending: Sending): Promise<RequestEnd> {
    let end: RequestEnd = 'accepted';
    for (let first = 0; first < points.length;) {
      if (isExtra && first === 0) {
        await this.#budget.turn(sending.signal);
        if (sending.signal.aborted) return 'aborted';
      }
      const slice = points.slice(first, first + this.#pointsMax);
      const ofSlice = await this.#sendRequest(slice, { ...evidence, proofsCount: 0 }, sending);
      if (ofSlice === 'aborted') return ofSlice;
      end = first === 0 ? ofSlice : 'settled';
      first += slice.length;
    }
    return end;
  }

  async #sendRequest(given: Points, evidence: Evidence, sending: Sending): Promise<RequestEnd> {
    const { round, signal } = sending;
    let points = given;
    for (let backoffMs = backoffMsMin, isRetry = false; ; isRetry = true) {
      points = this.#youngAmong(points, round);
      if (points.length === 0) return 'settled';
      const response = await this.#endpoint.post(round.list.bodyOf(points));
      const respondedMs = this.#clock.monotonicMs();
      if (isAccepted(response)) {
        this.#accept(points, round);
        if (isRetry) this.#recoveredMs = respondedMs;
        return isRetry ? 'settled' : 'accepted';
      }
      const action = await this.#actionAfter(response, points, evidence, sending);
      if (action === 'drop') return this.#drop(points, response, round);
      if (action === 'halve') return this.#halve(points, response, evidence, sending);
      if (action === 'search') return this.#search(points, evidence, sending);
      const areOthersAccepted = evidence.proofsCount > 0;
      this.#listener.onFailure({ ...failureOf(response), blame: blameOf(response), areOthersAccepted });
      const pauseMs = Math.max(action === 'wait' ? backoffMs : 0, response.pauseMs);
      backoffMs = Math.min(backoffMsMax, 2 * backoffMs);
      await sleepUnlessAborted(this.#clock, Math.max(0, respondedMs + pauseMs - this.#clock.monotonicMs()), signal);
      await this.#budget.turn(signal);
      if (signal.aborted) return 'aborted';
    }
  }

  /** Adds this failure to the evidence, with a probe if the decision needs one. */
  async #actionAfter(
    response: EndpointResponse,
    points: Points,
    evidence: Evidence,
    { round, signal }: Sending,
  ): Promise<RequestAction> {
    const targets = round.list.targetsOf(points);
    const record = this.#refused.recordOf(targets, response.status);
    const nowMs = this.#clock.monotonicMs();
    const failingSinceMs = (evidence.failingSinceMs ??= nowMs);
    const decideIf = (areOthersAccepted: boolean | undefined): RequestAction =>
      decide(response, {
        ...evidence,
        retriesOn429: this.#entry.queue_config.retry_on_http_429,
        pointsCount: points.length,
        targetsCount: targets.length,
        maySearch: this.#budget.maySearch(blameOf(response) === 'size' ? points.length : targets.length),
        record,
        failingMs: nowMs - failingSinceMs,
        provenMs: this.#clock.monotonicMs() - Math.max(evidence.provenSinceMs, this.#recoveredMs),
        areOthersAccepted,
      });
    evidence.triesCount++;
    const action = decideIf(undefined);
    if (action !== 'probe') return action;
    // A receiver that asks for a pause gets no probe before it ends.
    if (response.pauseMs > 0 && record !== 'refused') await sleepUnlessAborted(this.#clock, response.pauseMs, signal);
    const isProven = await this.#prober.acceptsAfter(record === 'refused' ? nowMs - recentMs : nowMs, signal);
    const { proofsCount, provenSinceMs } = evidence;
    const proven = { proofsCount: proofsCount + 1, provenSinceMs: Math.min(provenSinceMs, this.#clock.monotonicMs()) };
    Object.assign(evidence, isProven ? proven : noEvidence);
    return decideIf(isProven);
  }

  #youngAmong(points: Points, { list }: SendRound): Points {
    const { sample_age_limit: ageMsMax } = this.#entry.queue_config;
    if (ageMsMax === 0) return points;
    const oldestMs = this.#clock.nowMs() - ageMsMax;
    const young = points.filter((point) => list.timeMsOf(point) >= oldestMs);
    this.#listener.counts.too_old += list.samplesAmong(points).length - list.samplesAmong(young).length;
    return young;
  }

  #accept(points: Points, { list }: SendRound): void {
    const samples = list.samplesAmong(points);
    this.#listener.counts.sent += samples.length;
    if (samples.length > 0) this.#prober.noteAccepted(list.bodyOf(samples.slice(-1)));
    if (!this.#refused.isEmpty) this.#refused.noteAccepted(list.targetsOf(points));
  }

  #drop(points: Points, response: EndpointResponse, round: SendRound): RequestEnd {
    const { list } = round;
    // With `retry_on_http_429: false`, a request is dropped although no target is at fault.
    const isOfRate = response.status === 429 && blameOf(response) !== 'samples';
    if (!isOfRate || this.#entry.queue_config.retry_on_http_429)
      this.#refused.noteDropped(list.targetsOf(points), response.status);
    const samples = list.samplesAmong(points);
    const extent = round.extentOf(samples);
    this.#listener.counts.rejected += samples.length;
    if (extent) this.#listener.onRejected(failureOf(response), extent);
    return 'settled';
  }

  async #halve(points: Points, response: EndpointResponse, evidence: Evidence, sending: Sending): Promise<RequestEnd> {
    const pointsCount = Math.ceil(points.length / 2);
    if (this.#refused.recordOf(sending.round.list.targetsOf(points), response.status) !== 'none')
      this.#budget.noteSplit();
    const first = await this.#sendSlices(points.slice(0, pointsCount), evidence, true, sending);
    if (first === 'aborted') return first;
    const second = await this.#sendSlices(points.slice(pointsCount), evidence, true, sending);
    const isForSize = blameOf(response) === 'size' || pointsCount >= guessedSizeLimitMin;
    if (first === 'accepted' && second === 'accepted' && isForSize)
      this.#sizeLimit = { pointsCount, untilMs: this.#clock.monotonicMs() + sizeLimitKeptMs };
    return second === 'aborted' ? second : 'settled';
  }

  async #search(points: Points, evidence: Evidence, sending: Sending): Promise<RequestEnd> {
    const { list } = sending.round;
    const targets = list.targetsOf(points);
    const firstHalf = new Set(targets.slice(0, targets.length >> 1));
    this.#budget.noteSplit();
    const halves = Map.groupBy(points, (point) => firstHalf.has(list.targetOf(point))).values();
    const ends = await Promise.all(halves.map((half) => this.#sendSlices(half, evidence, true, sending)));
    return ends.includes('aborted') ? 'aborted' : 'settled';
  }
}
