// Finds out whether a receiver that refuses a request accepts other samples. A *probe* is a request with one real sample, so it invents no
// series. An empty request would prove nothing: gateways refuse it, and Mimir accepts it while its storage is down.
//
// An *old* probe has the sample that was accepted last, or the oldest unsent one of its series. At worst, that sample arrives twice. But
// after an outage, all of those may be too old for the receiver. So the last resort is a *newest* probe, from the end of the queue. It
// *overtakes* the backlog of its series, which a receiver may then refuse as out of order, and it moves the receiver's time ahead.
import { present, reportIfBug, secondMs } from '../base/index.ts';
import type { Clock } from '../ports/index.ts';
import { type Blame, blameOf, hiccupMsMax } from './decision.ts';
import { type EndpointResponse, isAccepted, type WriteEndpoint } from './endpoint.ts';
import type { Points } from './point-list.ts';
import type { PointReader } from './point-reader.ts';
import type { RequestBudget } from './request-budget.ts';
import type { NewestProbe, SendRound } from './round.ts';

/** Without a sample that is known to be good, so many are tried at a time. */
const candidatesPerProbe = 4;
/** A newest probe may be refused for its target, so they take turns among so many. */
const newestTargetsMax = 16;
/** With each newest probe, the receiver may have recovered just before it. So one that fails is not repeated for this time. */
const newestPauseMs = 30 * secondMs;

/** The WriteRequests that follow a round in the queue. */
export interface LaterBatches {
  next(): Iterable<PointReader>;
  newestFirst(): Iterable<PointReader>;
}

/** Ends early if the queue can't be read now, because the round must still wait for its other requests. */
function* whileReadable<Item>(items: Iterable<Item>): Generator<Item> {
  try {
    yield* items;
  } catch (error) {
    reportIfBug(error);
  }
}

/** Its times are monotonic. */
export class Prober {
  /** When the receiver has last accepted a request with samples. */
  acceptedMs = -Infinity;
  newestAcceptedMs = -Infinity;
  /** Until when the response to a probe has asked for a pause. */
  pauseEndMs = -Infinity;
  readonly #endpoint: WriteEndpoint;
  readonly #budget: RequestBudget;
  readonly #clock: Clock;
  #source: { readonly round: SendRound; readonly later: LaterBatches } | undefined;
  /** The body with a sample that the receiver has accepted. */
  #known: { readonly body: Uint8Array; readonly wasNewest: boolean } | undefined;
  /** What the response to the last old probe has blamed. Undefined if a sample was accepted since. */
  #refusal: Blame | undefined;
  #candidates: Generator<Uint8Array> | undefined;
  #probing: Promise<boolean> | undefined;
  #newestDueMs = -Infinity;
  readonly #triedTargets = new Set<number>();
  /** The timestamps of the newest probes that may have been stored, by the shard keys of their series. */
  readonly #overtaken = new Map<number, number>();

  constructor(endpoint: WriteEndpoint, budget: RequestBudget, clock: Clock) {
    this.#endpoint = endpoint;
    this.#budget = budget;
    this.#clock = clock;
  }

  beginRound(round: SendRound, later: LaterBatches): void {
    this.#source = { round, later };
    this.#candidates = undefined;
    const { list, points } = round;
    for (const [shardKey, timeMs] of this.#overtaken)
      if (points.length > 0 && points.every((point) => list.timeMsOf(point) >= timeMs))
        this.#overtaken.delete(shardKey);
  }

  /** Puts the points that were overtaken into a part of their own, so that Prometheus does not reject the others with them. */
  partsOf(points: Points): Points[] {
    if (this.#overtaken.size === 0) return [points];
    const { list } = present(this.#source, 'the round of a probe').round;
    const { overtaken, other } = Object.groupBy(points, (point) =>
      list.timeMsOf(point) < (this.#overtaken.get(list.shardKeyOf(point)) ?? -Infinity) ? 'overtaken' : 'other',
    );
    return overtaken && other ? [other, overtaken] : [points];
  }

  noteAccepted(body: Uint8Array, wasNewest = false): void {
    this.acceptedMs = this.#clock.monotonicMs();
    this.#known = { body, wasNewest };
    this.#refusal = undefined;
  }

  /** Probes unless samples were accepted after this time. `blame` is that of the refused request. All that wait share one probe. */
  async acceptsAfter(timeMs: number, blame: Blame, signal: AbortSignal): Promise<boolean> {
    if (this.acceptedMs > timeMs) return true;
    return (this.#probing ??= this.#probe(blame, signal).finally(() => (this.#probing = undefined)));
  }

  async #probe(blame: Blame, signal: AbortSignal): Promise<boolean> {
    const bodies = this.#oldProbes();
    const known = this.#known;
    const isLastResort = blame === 'request' && this.#isStuck && this.#clock.monotonicMs() >= this.#newestDueMs;
    for (const [index, body] of bodies.entries()) {
      const newest = isLastResort && index === bodies.length - 1 ? this.#newestProbe() : undefined;
      await this.#budget.turn(signal);
      // A newest probe takes its turn in advance, so that the receiver has hardly any time to recover after the old one.
      if (newest) await this.#budget.turn(signal);
      if (signal.aborted) break;
      const response = await this.#post(body);
      if (isAccepted(response)) {
        this.noteAccepted(body, body === known?.body && known.wasNewest);
        return true;
      }
      this.#refusal = blameOf(response);
      if (response.status === 0 || response.pauseMs > 0 || this.#refusal === 'rate') break;
      if (newest && this.#mayBeTooOld && this.#known === known && !signal.aborted) return this.#tryNewest(newest);
    }
    return false;
  }

  get #mayBeTooOld(): boolean {
    return this.#refusal === 'request' || this.#refusal === 'samples';
  }

  /**
   * Whether old probes are of no use. A receiver that refuses requests at random soon accepts one, so a newest probe needs an earlier
   * failed probe and some time. It needs neither if the receiver has lately accepted nothing but a newest probe.
   */
  get #isStuck(): boolean {
    const isLasting = this.#mayBeTooOld && this.#clock.monotonicMs() - this.acceptedMs >= hiccupMsMax;
    return isLasting || this.#known?.wasNewest === true;
  }

  async #tryNewest({ body, shardKey, target, timeMs }: NewestProbe): Promise<boolean> {
    const response = await this.#post(body);
    // After a timeout or a 5xx, the sample may have been stored too.
    if (isAccepted(response) || response.status === 0 || response.status >= 500) this.#overtaken.set(shardKey, timeMs);
    if (!isAccepted(response)) {
      this.#triedTargets.add(target);
      this.#newestDueMs = this.#clock.monotonicMs() + newestPauseMs;
      return false;
    }
    this.noteAccepted(body, true);
    this.newestAcceptedMs = this.acceptedMs;
    return true;
  }

  async #post(body: Uint8Array): Promise<EndpointResponse> {
    const response = await this.#endpoint.post(body);
    this.pauseEndMs = this.#clock.monotonicMs() + (isAccepted(response) ? 0 : response.pauseMs);
    return response;
  }

  /** The known sample may have become too old, so others follow once it has failed. */
  #oldProbes(): Uint8Array[] {
    if (this.#known && this.#refusal === undefined) return [this.#known.body];
    const bodies: Uint8Array[] = [];
    while (bodies.length < candidatesPerProbe) {
      const isFresh = this.#candidates === undefined;
      const next = (this.#candidates ??= this.#allCandidates()).next();
      if (!next.done) bodies.push(next.value);
      else this.#candidates = undefined;
      if (next.done && (isFresh || bodies.length > 0)) break;
    }
    return bodies;
  }

  *#allCandidates(): Generator<Uint8Array> {
    const { round, later } = present(this.#source, 'the round of a probe');
    if (this.#known) yield this.#known.body;
    yield* whileReadable(round.probes(later.next(), this.#clock.nowMs()));
  }

  #newestProbe(): NewestProbe | undefined {
    const { round, later } = present(this.#source, 'the round of a probe');
    if (this.#triedTargets.size >= newestTargetsMax) this.#triedTargets.clear();
    let first: NewestProbe | undefined;
    for (const probe of whileReadable(round.newestProbes(later.newestFirst(), this.#clock.nowMs()))) {
      if (!this.#triedTargets.has(probe.target)) return probe;
      first ??= probe;
    }
    this.#triedTargets.clear();
    return first;
  }
}
