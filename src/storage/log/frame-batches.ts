// Joins consecutive frames of the WAL into batches. A frame is one request, whose share for a lane is too little work to wake a thread for.
//
// The payloads of a batch are valid until the next one is asked for. Its samples are either all written by clients or all copied.
import { kib } from '../../base/index.ts';
import { frameTypes } from './frame.ts';
import type { GenerationReader, LogFrame } from './log-reader.ts';

/** About 50,000 samples or 8,000 series. New writes wait for a whole batch. Only a single frame may be larger. */
export const batchBytesMax = 256 * kib;

export const holdsSamples = ({ type }: LogFrame): boolean =>
  type === frameTypes.samples || type === frameTypes.copiedSamples;

export function* batchesOf(reader: Pick<GenerationReader, 'next'>): Generator<LogFrame[]> {
  const bytes = new Uint8Array(batchBytesMax);
  let batch: LogFrame[] = [];
  let sizeBytes = 0;
  let samplesType: number | undefined;
  for (let frame = reader.next(); frame; frame = reader.next()) {
    const { type, payload } = frame;
    const isOfOtherOrigin = holdsSamples(frame) && type !== (samplesType ?? type);
    if (batch.length > 0 && (isOfOtherOrigin || sizeBytes + payload.length > batchBytesMax)) {
      yield batch;
      batch = [];
      sizeBytes = 0;
      samplesType = undefined;
    }
    if (payload.length > batchBytesMax) {
      yield [frame];
      continue;
    }
    if (holdsSamples(frame)) samplesType = type;
    bytes.set(payload, sizeBytes);
    batch.push({ ...frame, payload: bytes.subarray(sizeBytes, sizeBytes + payload.length) });
    // From an address that is not aligned, V8 would copy to a head's shared memory byte by byte.
    sizeBytes += 8 * Math.ceil(payload.length / 8);
  }
  if (batch.length > 0) yield batch;
}
