// Takes scrapes to storage. Those of one tenant that end together share a body. If storage is unavailable, the bodies wait and are
// repeated; above a bound, the oldest are dropped and counted.
import { discardUnlessPooled, errorMessage, hasCode, kib, mib, secondMs } from '../base/index.ts';
import type { Timer } from '../ports/index.ts';
import { wrapSnappy } from '../wire/index.ts';
import type { ScrapePorts } from './contracts.ts';

/** So many new series fit into the head of the smallest node. */
const bodyBytesUsual = 768 * kib;
const gatherMs = 40;
const repeatMs = secondMs / 2;
const sendingMax = 8;
const failingBytesMax = 64 * mib;

export interface ScrapeReceipt {
  /** May be called several times, and `onStored` may still follow. */
  onDelayed?(): void;
  /** `refusals`: those of the bodies that it was in. They may concern other targets. */
  onStored?(refusals: readonly string[]): void;
}

interface Shipment {
  readonly receipt: ScrapeReceipt;
  readonly refusals: Set<string>;
  chunksLeft: number;
  isDropped?: boolean;
}

interface Chunk {
  readonly bytes: Uint8Array;
  readonly shipment: Shipment;
}

interface TenantQueue {
  readonly tenant: string;
  readonly chunks: Chunk[];
  waitingBytes: number;
  sendingCount: number;
  /** Of the last attempt. */
  failure: string;
  timer?: Timer | undefined;
}

export class ScrapeOutbox {
  droppedCount = 0;
  waitingBytes = 0;
  readonly #ports: Pick<ScrapePorts, 'clock' | 'log' | 'storage'>;
  readonly #bytesMax: number;
  /** Only those that have work. */
  readonly #queues = new Map<string, TenantQueue>();

  constructor(ports: Pick<ScrapePorts, 'clock' | 'log' | 'storage'>, bytesMax: number) {
    this.#ports = ports;
    this.#bytesMax = bytesMax;
  }

  /** True while waiting may still get something stored. */
  get isBusy(): boolean {
    return this.#queues.size > 0;
  }

  /** Why the samples of a tenant wait. Empty if they do not. */
  failureOf(tenant: string): string {
    return this.#queues.get(tenant)?.failure ?? '';
  }

  get failures(): string[] {
    return [...new Set(this.#queues.values().map(({ failure }) => failure))].filter(Boolean);
  }

  /** Takes over the buffers of `chunks`, each of which is a WriteRequest. */
  send(tenant: string, chunks: readonly Uint8Array[], receipt: ScrapeReceipt = {}): void {
    if (chunks.length === 0) return receipt.onStored?.([]);
    const queue = this.#queues.get(tenant) ?? { tenant, chunks: [], waitingBytes: 0, sendingCount: 0, failure: '' };
    const shipment = { receipt, refusals: new Set<string>(), chunksLeft: chunks.length };
    this.#queues.set(tenant, queue);
    for (const bytes of chunks) queue.chunks.push(this.#counted(queue, { bytes, shipment }, 1));
    while (this.waitingBytes > this.#bytesMax || (queue.failure && queue.waitingBytes > failingBytesMax)) {
      const longest = this.#queues.values().reduce((a, b) => (b.waitingBytes > a.waitingBytes ? b : a));
      this.#drop(this.#take(longest, 0));
    }
    this.#plan(queue, gatherMs);
  }

  #counted(queue: TenantQueue, chunk: Chunk, sign: 1 | -1): Chunk {
    queue.waitingBytes += sign * chunk.bytes.length;
    this.waitingBytes += sign * chunk.bytes.length;
    return chunk;
  }

  /** At least one. */
  #take(queue: TenantQueue, bytesMax: number): Chunk[] {
    let sizeBytes = 0;
    const end = queue.chunks.findIndex(({ bytes }, index) => (sizeBytes += bytes.length) > bytesMax && index > 0);
    return queue.chunks.splice(0, end < 0 ? Infinity : end).map((chunk) => this.#counted(queue, chunk, -1));
  }

  #drop(chunks: readonly Chunk[]): void {
    for (const { shipment } of chunks) {
      if (!shipment.isDropped) this.droppedCount++;
      shipment.isDropped = true;
      shipment.receipt.onDelayed?.();
    }
  }

  /** Sends full bodies now, and the rest after the delay. */
  #plan(queue: TenantQueue, delayMs: number): void {
    while (!queue.failure && queue.waitingBytes >= bodyBytesUsual && queue.sendingCount < sendingMax)
      void this.#store(queue);
    if (queue.chunks.length === 0) {
      if (queue.sendingCount === 0 && !queue.timer) this.#queues.delete(queue.tenant);
      return;
    }
    queue.timer ??= this.#ports.clock.setTimer(queue.failure ? repeatMs : delayMs, () => {
      queue.timer = undefined;
      if (queue.chunks.length === 0) this.#plan(queue, 0);
      else if (queue.sendingCount < sendingMax) void this.#store(queue);
    });
  }

  async #store(queue: TenantQueue): Promise<void> {
    const { storage, log } = this.#ports;
    const chunks = this.#take(queue, bodyBytesUsual);
    queue.sendingCount++;
    try {
      const refusals = await storage.append(queue.tenant, wrapSnappy(chunks.map(({ bytes }) => bytes)));
      queue.failure = '';
      for (const { bytes, shipment } of chunks) {
        discardUnlessPooled(bytes);
        for (const refusal of refusals) shipment.refusals.add(refusal);
        if (--shipment.chunksLeft === 0) shipment.receipt.onStored?.([...shipment.refusals]);
      }
    } catch (error) {
      if (!queue.failure) log.warn('scrapes-not-stored', { tenant: queue.tenant, reason: errorMessage(error) });
      if (hasCode(error, 'WIRE_CORRUPT', 'WIRE_TOO_LARGE')) this.#drop(chunks);
      else {
        queue.chunks.unshift(...chunks.map((chunk) => this.#counted(queue, chunk, 1)));
        if (!queue.failure) for (const { shipment } of queue.chunks) shipment.receipt.onDelayed?.();
        queue.failure = errorMessage(error);
      }
    }
    queue.sendingCount--;
    this.#plan(queue, gatherMs);
  }
}
