// Finds out whether a receiver that refuses a request accepts other samples. A *probe* is a request with one real sample: one that was
// accepted last, or the oldest unsent one of its series. So it invents no series, and makes no sample out of order. At worst, that one
// sample arrives twice. An empty request would prove nothing: gateways refuse it, and Mimir accepts it while its storage is down.
import { reportIfBug } from '../base/index.ts';
import type { Clock } from '../ports/index.ts';
import { isAccepted, type WriteEndpoint } from './endpoint.ts';
import type { RequestBudget } from './request-budget.ts';

/** Without a sample that is known to be good, so many are tried at a time. */
const candidatesPerProbe = 4;

export class Prober {
  /** When the receiver has last accepted a request with samples; monotonic. */
  acceptedMs = -Infinity;
  readonly #endpoint: WriteEndpoint;
  readonly #budget: RequestBudget;
  readonly #clock: Clock;
  /** The body with a sample that the receiver has accepted. */
  #known: Uint8Array | undefined;
  #isKnownRefused = false;
  #candidatesOf: () => Iterable<Uint8Array> = () => [];
  #candidates: Iterator<Uint8Array> | undefined;
  #probing: Promise<boolean> | undefined;

  constructor(endpoint: WriteEndpoint, budget: RequestBudget, clock: Clock) {
    this.#endpoint = endpoint;
    this.#budget = budget;
    this.#clock = clock;
  }

  /** `candidatesOf` makes the bodies of unsent samples. */
  beginRound(candidatesOf: () => Iterable<Uint8Array>): void {
    this.#candidatesOf = candidatesOf;
    this.#candidates = undefined;
  }

  noteAccepted(probe: Uint8Array): void {
    this.acceptedMs = this.#clock.monotonicMs();
    this.#known = probe;
    this.#isKnownRefused = false;
  }

  /** Probes unless samples were accepted after this monotonic time. All requests that wait share one probe. */
  async acceptsAfter(timeMs: number, signal: AbortSignal): Promise<boolean> {
    if (this.acceptedMs > timeMs) return true;
    return (this.#probing ??= this.#probe(signal).finally(() => (this.#probing = undefined)));
  }

  async #probe(signal: AbortSignal): Promise<boolean> {
    for (const body of this.#nextProbes()) {
      await this.#budget.turn(signal);
      if (signal.aborted) break;
      const response = await this.#endpoint.post(body);
      if (isAccepted(response)) {
        this.noteAccepted(body);
        return true;
      }
      this.#isKnownRefused = true;
      if (response.status === 0 || response.pauseMs > 0) break;
    }
    return false;
  }

  /** The known sample may have become too old, so others follow once it has failed. */
  *#nextProbes(): Generator<Uint8Array> {
    if (this.#known && !this.#isKnownRefused) return yield this.#known;
    this.#candidates ??= this.#allCandidates();
    for (let count = 0; count < candidatesPerProbe; count++) {
      const next = this.#candidates.next();
      if (next.done) return void (this.#candidates = undefined);
      yield next.value;
    }
  }

  *#allCandidates(): Generator<Uint8Array> {
    if (this.#known) yield this.#known;
    try {
      yield* this.#candidatesOf();
    } catch (error) {
      // The queue can't be read now. The round must still wait for its other requests.
      reportIfBug(error);
    }
  }
}
