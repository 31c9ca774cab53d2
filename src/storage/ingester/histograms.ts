// Checks the native histograms of a write request and encodes them for storage and for other nodes. All protocols use this one place.
// Nearly all requests have none.
import { ByteWriter, errorMessage, hasCode } from '../../base/index.ts';
import { writeHistogram } from '../../model/index.ts';
import type { HistogramBatch, SentHistogram } from '../../wasm/index.ts';
import type { WriteRejection } from '../contracts.ts';
import { readSentHistogram } from './sent-histogram.ts';

/** An estimate: the stored form has an index for each bucket. */
const encodedBytesPerSentByte = 2;

/**
 * Returns copies of the valid histograms. `refs` are those of the request's rows. Invalid ones are left out and counted in `rejections`,
 * where `describe` names the series.
 */
export function encodeHistograms(
  sent: readonly SentHistogram[],
  refs: Uint32Array,
  describe: (ref: number) => string,
  rejections: WriteRejection[],
): HistogramBatch {
  const writer = new ByteWriter(sent.reduce((sum, { message }) => sum + message.length, 0) * encodedBytesPerSentByte);
  const validRefs = new Uint32Array(sent.length);
  const timestampsMs = new BigInt64Array(sent.length);
  const bytesEnd = new Uint32Array(sent.length);
  let count = 0;
  let example: string | undefined;
  for (const { row, timestampMs, message } of sent) {
    const ref = refs[row] as number;
    try {
      writeHistogram(writer, readSentHistogram(message));
      validRefs[count] = ref;
      timestampsMs[count] = timestampMs;
      bytesEnd[count++] = writer.length;
    } catch (error) {
      if (!hasCode(error, 'HISTOGRAM_INVALID')) throw error;
      example ??= `series ${describe(ref)}: ${errorMessage(error).replace(/^\w+: /, '')}`;
    }
  }
  if (example !== undefined) {
    rejections.push({ reason: 'HISTOGRAM_INVALID', text: example, samplesCount: sent.length - count });
  }
  return {
    refs: validRefs.subarray(0, count),
    timestampsMs: timestampsMs.subarray(0, count),
    bytesEnd: bytesEnd.subarray(0, count),
    bytes: writer.view(),
  };
}
