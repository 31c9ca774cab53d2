// Finds out whether the receiver of a cluster takes samples out of order. Behind a load balancer, each member queues a share of every
// pushed series. After an outage, a strict receiver takes the backlog of the first member, and rejects those of the others for good. Until
// then nothing would show that. So a sample that was stored is sent again after a newer one, which invents nothing and makes no gap.
import { hourMs, minuteMs } from '../base/index.ts';
import type { Clock } from '../ports/index.ts';
import { blamesAge } from './decision.ts';
import { failureOf, isAccepted, type ReceiverFailure, type WriteEndpoint } from './endpoint.ts';
import type { PointList, Points } from './point-list.ts';

/** Some series get no further sample, so several are watched. */
const watchedMax = 32;
/** After this, other series are watched. It is also the pause after a failed check, so that a warning soon ends with its cause. */
const patienceMs = 5 * minuteMs;

export class OrderCheck {
  /** The response, while the receiver refuses samples for their order. */
  refusal: ReceiverFailure | undefined;
  readonly #endpoint: WriteEndpoint;
  readonly #clock: Clock;
  /** A stored sample of each series, by its shard key. */
  readonly #watched = new Map<number, { readonly timeMs: number; readonly body: Uint8Array }>();
  #overtaken: Uint8Array | undefined;
  /** Monotonic. */
  #dueMs: number;

  constructor(endpoint: WriteEndpoint, clock: Clock) {
    this.#endpoint = endpoint;
    this.#clock = clock;
    this.#dueMs = clock.monotonicMs();
  }

  noteStored(list: PointList, samples: Points): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs < this.#dueMs || this.#overtaken) return;
    for (const point of samples) {
      const older = this.#watched.get(list.shardKeyOf(point));
      if (older && older.timeMs < list.timeMsOf(point)) return void (this.#overtaken = older.body);
      if (this.#watched.size < watchedMax)
        this.#watched.set(list.shardKeyOf(point), { timeMs: list.timeMsOf(point), body: list.bodyOf([point]) });
    }
    if (nowMs > this.#dueMs + patienceMs) this.#beginAt(nowMs);
  }

  /** Never rejects. */
  async sendIfDue(): Promise<void> {
    const body = this.#overtaken;
    if (!body) return;
    this.#beginAt(this.#clock.monotonicMs() + patienceMs);
    const response = await this.#endpoint.post(body);
    if (isAccepted(response)) {
      this.refusal = undefined;
      this.#beginAt(this.#clock.monotonicMs() + hourMs);
    } else if (blamesAge(response.text)) this.refusal = failureOf(response);
  }

  #beginAt(dueMs: number): void {
    this.#dueMs = dueMs;
    this.#overtaken = undefined;
    this.#watched.clear();
  }
}
