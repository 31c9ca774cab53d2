// The bounded capacity of a simulated member. It does one thing at a time, so work queues up, and work that is caused by delay
// causes more delay. It also counts what the member asks of others. The prices are those of a slow machine; only their order of
// magnitude matters.
import { present } from '../../src/base/index.ts';
import type { MessageKind, PeerLinks } from '../../src/cluster/index.ts';
import type { Process } from '../cluster/process.ts';
import type { SimWorld } from '../world.ts';

/** The price of a request, at its sender and again at its receiver. */
const requestMs = 0.25;
const sampleMs = 0.005;
const plannedPartitionMs = 0.005;
const flushMs = 500;

export type Traffic = Record<MessageKind, { requestsCount: number; answerBytes: number }>;

export class Processor {
  /** All work takes this many times as long. */
  slowness = 1;
  readonly traffic = Object.fromEntries(
    ['hello', 'write', 'copy', 'marks', 'compare', 'read'].map((kind) => [kind, { requestsCount: 0, answerBytes: 0 }]),
  ) as Traffic;
  /** Bytes that it has sent for the reads of others. */
  servedBytes = 0;
  readonly process: Process;
  readonly #world: SimWorld;
  #freeAtMs = 0;
  #chargedMs = 0;

  constructor(world: SimWorld, process: Process) {
    this.#world = world;
    this.process = process;
  }

  get plannedCount(): number {
    return this.process.node?.reader.counters.plannedPartitions ?? 0;
  }

  get flushesCount(): number {
    return this.process.store.forcedFlushesMs.length;
  }

  /** Nothing else is done for this time. */
  stall(durationMs: number): void {
    this.#freeAtMs = Math.max(this.#freeAtMs, this.#world.nowMs) + durationMs;
  }

  /** Resolves when it is the turn of a request. Plans and flushes since the last one go first. */
  #turn(samplesCount = 0): Promise<void> {
    const dueMs = this.plannedCount * plannedPartitionMs + this.flushesCount * flushMs;
    this.stall(this.slowness * (dueMs - this.#chargedMs + requestMs + samplesCount * sampleMs));
    this.#chargedMs = dueMs;
    return new Promise((resolve) => this.#world.schedule(this.#freeAtMs - this.#world.nowMs, resolve));
  }

  /** The same connections, with each request waiting for its turn. */
  limit(links: PeerLinks): PeerLinks {
    const limited: PeerLinks = {
      request: async (to, frame, deadlineMs, signal) => {
        this.traffic[frame.kind].requestsCount++;
        await this.#turn(frame.samples?.samplesCount);
        const answer = await links.request(to, frame, deadlineMs, signal);
        this.traffic[frame.kind].answerBytes += answer.body.length;
        return answer;
      },
      onRequest: undefined,
      setAddresses: (addresses) => links.setAddresses(addresses),
    };
    links.onRequest = async (from, frame, work) => {
      await this.#turn(frame.samples?.samplesCount);
      const answer = await present(limited.onRequest, 'a handler of requests')(from, frame, work);
      if (frame.kind === 'read') this.servedBytes += answer.body.length;
      return answer;
    };
    return limited;
  }
}
