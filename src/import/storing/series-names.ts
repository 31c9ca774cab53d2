// Gives a series the labels and the fingerprint under which a write would store it. The kernel that decodes writes does the work, so
// a piece has no series that a write could not have brought.
import { ByteWriter, kib } from '../../base/index.ts';
import { storedTenant } from '../../model/index.ts';
import type { Random } from '../../ports/index.ts';
import { WireKernel } from '../../wasm/index.ts';
import { WriteRequestBuilder, wrapSnappy } from '../../wire/index.ts';

export interface StoredName {
  readonly labelBytes: Uint8Array;
  readonly fingerprint: Uint8Array;
}

/** Above the longest labels that a node accepts. */
const requestBytesMax = 256 * kib;
const anySample = { timestampsMs: Float64Array.of(1), values: Float64Array.of(0) };

export class SeriesNames {
  readonly #kernel: WireKernel;
  readonly #builder = new WriteRequestBuilder();
  readonly #body = new ByteWriter();

  constructor(wire: WebAssembly.Module, random: Random) {
    const bytesMax = 2 * requestBytesMax;
    const limits = { bodyBytesMax: bytesMax, decompressedBytesMax: bytesMax, cacheBytesMax: 0 };
    this.#kernel = new WireKernel(wire, random, limits);
  }

  /** `labelFields`: as in a write request. Undefined if a node would refuse the series. */
  of(labelFields: Uint8Array, tenant: string): StoredName | undefined {
    if (labelFields.length > requestBytesMax) return undefined;
    this.#builder.addSeries(labelFields, anySample.timestampsMs, anySample.values);
    const body = wrapSnappy(this.#builder.take(), this.#body);
    this.#kernel.bodyBuffer(body.length).set(body);
    const batch = this.#kernel.decode(body.length, 0, 2, 1, storedTenant(tenant));
    if (batch.newSeriesCount === 0) return undefined;
    return { labelBytes: batch.newSeriesLabels(0).slice(), fingerprint: batch.newSeriesFingerprint(0).slice() };
  }
}
