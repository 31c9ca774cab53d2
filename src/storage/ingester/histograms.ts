// Checks the native histograms of a write request and encodes them for storage and for other nodes. All protocols use this one place.
// Nearly all requests have none. The wire kernel has converted the usual ones already.
import { ByteWriter, errorText, hasCode } from '../../base/index.ts';
import { standInBitsOf, writeHistogram } from '../../model/index.ts';
import type { ConvertedHistogram, SentHistogram, SeriesBody } from '../../wasm/index.ts';
import type { WriteRejection } from '../contracts.ts';
import { readSentHistogram } from './sent-histogram.ts';

/** A body, and the value of the sample that stands for it. */
export type BodyWithStandIn = SeriesBody & Pick<ConvertedHistogram, 'standInBits'>;

/**
 * Returns copies of the valid histograms, with the references of their series. `refs` are those of the request's rows. Invalid ones are
 * left out and counted in `rejections`, where `describe` names the series.
 */
export function encodeHistograms(
  sent: readonly SentHistogram[],
  refs: Uint32Array,
  describe: (ref: number) => string,
  rejections: WriteRejection[],
): BodyWithStandIn[] {
  const writer = new ByteWriter();
  const valid: BodyWithStandIn[] = [];
  let example: string | undefined;
  for (const { row, timestampMs, message, converted } of sent) {
    const ref = refs[row] as number;
    try {
      const { encoded, standInBits } = converted ?? convert(message, writer);
      valid.push({ ref, timestampMs: Number(timestampMs), encoded, standInBits });
    } catch (error) {
      if (!hasCode(error, 'HISTOGRAM_INVALID')) throw error;
      example ??= `series ${describe(ref)}: ${errorText(error)}`;
    }
  }
  if (example !== undefined) {
    rejections.push({ reason: 'HISTOGRAM_INVALID', text: example, samplesCount: sent.length - valid.length });
  }
  return valid;
}

/** A writer that grows leaves its old buffer as it is, so earlier results stay valid. */
function convert(message: Uint8Array, writer: ByteWriter): ConvertedHistogram {
  const start = writer.length;
  writeHistogram(writer, readSentHistogram(message));
  const encoded = writer.view().subarray(start);
  return { encoded, standInBits: standInBitsOf(encoded) };
}
