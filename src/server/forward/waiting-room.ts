// The batches that wait on the main thread for the forwarding worker, and the times of those that have found no room. Pushed batches have
// their own share, so that a flood of them costs no scrape its place. However large one batch is, it finds room while the worker keeps up.
import { type ArrivingBatch, type LostBatches, queuedBetween, spanning } from '../../forward/index.ts';
import { sizeOfBatches } from './protocol.ts';

export type BatchOrigin = 'own' | 'pushed';

export const bytesOf = (batch: ArrivingBatch): Uint8Array => ('body' in batch ? batch.body : batch.packed);

export class WaitingRoom {
  readonly #bytesMax: Readonly<Record<BatchOrigin, number>>;
  #batches: ArrivingBatch[] = [];
  #bytes = { own: 0, pushed: 0 };
  /** By `pushedTo`. */
  readonly #lost = new Map<string | undefined, LostBatches>();

  constructor(bytesMax: Readonly<Record<BatchOrigin, number>>) {
    this.#bytesMax = bytesMax;
  }

  get isEmpty(): boolean {
    return this.#batches.length === 0 && this.#lost.size === 0;
  }

  /** Whether the batches should not wait for further ones. */
  get isUrgent(): boolean {
    return this.#bytes.own + this.#bytes.pushed > this.#bytesMax.own / 4;
  }

  hasRoom(origin: BatchOrigin): boolean {
    return this.#bytes[origin] <= this.#bytesMax[origin];
  }

  add(batch: ArrivingBatch): void {
    this.#batches.push(batch);
    this.#bytes[batch.pushed ? 'pushed' : 'own'] += sizeOfBatches({ packed: [bytesOf(batch)] });
  }

  lose(
    reason: LostBatches['reason'],
    { tenant, queuedMs, pushed }: Pick<ArrivingBatch, 'tenant' | 'queuedMs' | 'pushed'>,
  ): void {
    this.keepLost({ reason, pushedTo: pushed && tenant, ...(pushed?.times ?? queuedBetween(queuedMs, queuedMs)) });
  }

  keepLost(lost: LostBatches): void {
    this.#lost.set(lost.pushedTo, { ...lost, ...spanning(this.#lost.get(lost.pushedTo), lost) });
  }

  takeAll(): { readonly batches: readonly ArrivingBatch[]; readonly lost: readonly LostBatches[] } {
    const all = { batches: this.#batches, lost: [...this.#lost.values()] };
    this.#batches = [];
    this.#bytes = { own: 0, pushed: 0 };
    this.#lost.clear();
    return all;
  }
}
