// The metadata of answers. All targets of one program have the same, so it is parsed and held once, and stored once a minute.
import { LRUCache } from 'lru-cache';
import { kib, minuteMs } from '../../base/index.ts';
import type { Clock } from '../../ports/index.ts';
import type { Comments } from '../../wire/exposition/index.ts';
import { encodeWriteRequest, type MetricMetadata } from '../../wire/index.ts';

/** With the longest helps, a request of so many still fits the smallest node. */
const familiesPerRequest = 64;

export interface Description extends Comments {
  readonly key: string;
  /** By tenant; monotonic. */
  readonly storedMs: Map<string, number>;
}

export class Descriptions {
  readonly #clock: Clock;
  readonly #known: LRUCache<string, Description>;

  constructor(clock: Clock, bytesMax: number) {
    this.#clock = clock;
    this.#known = new LRUCache({
      // Some programs write the time into a comment, so each of their answers adds one.
      max: 4096,
      maxSize: Math.floor(bytesMax),
      sizeCalculation: ({ metadata, types }) => kib + metadata.sizeBytes + types.length,
    });
  }

  get(key: string): Description | undefined {
    return this.#known.get(key);
  }

  add(key: string, comments: Comments): Description {
    const description = { ...comments, key, storedMs: new Map() };
    this.#known.set(key, description);
    return description;
  }

  metadataOf(key: string): MetricMetadata[] {
    return [...(this.#known.peek(key)?.metadata.byName.values() ?? [])];
  }

  /** WriteRequests, if they are due. */
  toStore({ metadata, storedMs }: Description, tenant: string): Uint8Array[] {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - (storedMs.get(tenant) ?? -Infinity) < minuteMs) return [];
    storedMs.set(tenant, nowMs);
    const groups = Map.groupBy(metadata.byName.values(), (_, index) => Math.floor(index / familiesPerRequest));
    return Array.from(groups.values(), (families) => encodeWriteRequest([], families));
  }
}
