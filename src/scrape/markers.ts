// Collects stale markers for series of one target, outside a scrape. Within a scrape, the kernel writes them.
import { kib, type Steps } from '../base/index.ts';
import { type Labels, staleMarkerHigh, staleMarkerLow } from '../model/index.ts';
import { labelFieldsOf, type LayoutEntry } from '../wasm/index.ts';
import { encodeLabelFields, WriteRequestBuilder } from '../wire/index.ts';
import { ScrapeBatch } from './reading/batch.ts';
import { entryOfReport, keyOfEntry } from './reading/series-labels.ts';

const chunkBytes = 256 * kib;
const upKey = keyOfEntry(entryOfReport('up'));
const staleMarker = new Float64Array(Uint32Array.of(staleMarkerLow, staleMarkerHigh).buffer);

export class StaleMarkers {
  readonly #commonFields: Uint8Array;
  readonly #timesMs: readonly number[];
  /** The series that are spared, or marked already. */
  readonly #settled = new Set<string>();
  readonly #builder = new WriteRequestBuilder();
  readonly #batch = new ScrapeBatch(chunkBytes);

  constructor(storedLabels: Labels, timeMs: number) {
    this.#commonFields = encodeLabelFields(storedLabels.entries());
    this.#timesMs = [timeMs];
  }

  /** These series get no marker from now on. */
  *spare(entries: Iterable<LayoutEntry>): Steps<void> {
    for (const entry of entries) yield void this.#settled.add(keyOfEntry(entry));
  }

  *mark(entries: Iterable<LayoutEntry>): Steps<void> {
    for (const entry of entries) {
      yield;
      const key = keyOfEntry(entry);
      if (this.#settled.has(key)) continue;
      this.#settled.add(key);
      if (key === upKey || this.#builder.sizeBytes > chunkBytes) this.#flush(this.#batch.add);
      this.#builder.addSeries(labelFieldsOf(entry, this.#commonFields), this.#timesMs, staleMarker);
      if (key === upKey) this.#flush(this.#batch.setUp);
    }
  }

  finish(): ScrapeBatch {
    this.#flush(this.#batch.add);
    return this.#batch;
  }

  #flush(output: (request: Uint8Array) => void): void {
    if (this.#builder.sizeBytes > 0) output(this.#builder.take());
  }
}
