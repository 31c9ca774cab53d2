// Encodes samples from inside the node as bodies of remote write. So they take the way of all samples, with its checks and its copies.
import { mib } from '../../base/index.ts';
import { staleMarkerHigh, staleMarkerLow } from '../../model/index.ts';
import type { RuleSample } from '../../rules/index.ts';
import { encodeHistogramMessage, encodeLabelFields, wrapSnappy, WriteRequestBuilder } from '../../wire/index.ts';

/** Far below what the smallest node accepts. */
const bodyBytes = mib / 2;
const staleMarker = new Float64Array(Uint32Array.of(staleMarkerLow, staleMarkerHigh).buffer);

export class BodyEncoder {
  readonly #builder = new WriteRequestBuilder();
  readonly #value = new Float64Array(1);

  encode(samples: readonly RuleSample[], wrap: (request: Uint8Array) => Uint8Array = wrapSnappy): Uint8Array[] {
    const builder = this.#builder;
    const bodies: Uint8Array[] = [];
    for (const { labels, timeMs, value, histogram, isStale } of samples) {
      const fields = encodeLabelFields(labels.entries());
      this.#value[0] = value;
      if (histogram) {
        const { hint, ...counts } = histogram;
        const stored = { ...counts, hasFloatCounts: true, isGauge: hint === 'gauge', isReset: hint === 'reset' };
        builder.addSeries(fields, [], this.#value, 0, 0, [encodeHistogramMessage(stored, timeMs)]);
      } else builder.addSeries(fields, [timeMs], isStale ? staleMarker : this.#value);
      if (builder.sizeBytes >= bodyBytes) bodies.push(wrap(builder.take()));
    }
    if (builder.sizeBytes > 0) bodies.push(wrap(builder.take()));
    return bodies;
  }
}
