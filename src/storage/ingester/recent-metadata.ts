// Each push of a text repeats all its metadata, and to read and compare those took two fifths of the ingester's time. So a tenant's
// metadata are skipped if the same bytes were stored within the last minute, which is as often as Prometheus sends its own.
import { crc32 } from 'node:zlib';
import { LRUCache } from 'lru-cache';
import { minuteMs } from '../../base/index.ts';
import type { Clock } from '../../ports/index.ts';
import type { MetricMetadata, WireBatch } from '../../wasm/index.ts';

const rememberedMax = 1024;

export class RecentMetadata {
  readonly #clock: Clock;
  readonly #store: (entries: readonly MetricMetadata[], tenant: string) => void;
  /** By tenant and checksum. If two checksums happen to be equal, some metadata are stored a minute later. */
  readonly #storedMs = new LRUCache<string, number>({ max: rememberedMax });

  constructor(clock: Clock, store: (entries: readonly MetricMetadata[], tenant: string) => void) {
    this.#clock = clock;
    this.#store = store;
  }

  keep(batch: Pick<WireBatch, 'metadata' | 'metadataBytes'>, tenant: string): void {
    const bytes = batch.metadataBytes;
    if (!bytes) return this.#store(batch.metadata, tenant);
    const key = `${tenant} ${bytes.length} ${crc32(bytes)}`;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs < (this.#storedMs.get(key) ?? -Infinity) + minuteMs) return;
    this.#store(batch.metadata, tenant);
    this.#storedMs.set(key, nowMs);
  }
}
