// Computes the digests of this node's split of a comparison (slice-digests.ts).
import { holdsPartition } from '../../base/index.ts';
import { fingerprintsOf, type ReadSegment, SampleBuffer } from '../../model/index.ts';
import type { ReadControl, Reader, ReadSession } from '../../storage/index.ts';
import { fingerprintWords, partitionAt } from './fingerprints.ts';
import { firstAtLeast, SegmentRanges } from './segment-ranges.ts';
import { encodeSlices, type Slice, slicesOf } from './slice-digests.ts';
import type { WantedDigests } from './wanted.ts';

const seriesPerBreath = 256;
const sampleBytes = 16;

export async function answerDigests(
  reader: Reader,
  session: ReadSession,
  { matchers, sliceMs }: WantedDigests,
  segments: readonly ReadSegment[],
  control: ReadControl,
): Promise<Uint8Array<ArrayBuffer>> {
  const slices: Slice[] = [];
  for (const slice of slicesOf(segments, sliceMs)) {
    control.addBytes(slice.sums.byteLength);
    slices.push(slice);
  }
  const ranges = new SegmentRanges(segments);
  const series = (await ranges.select(session, [{ matchers, ...ranges.extent }], control))[0]?.series ?? [];
  if (series.length === 0) return encodeSlices(slices);
  const fingerprints = fingerprintsOf(series);
  const samples = new SampleBuffer(0, (additional) => control.addBytes(sampleBytes * additional));
  const words = new Int32Array(fingerprintWords);
  const fingerprint = new Uint8Array(words.buffer);
  for (let i = 0; i < series.length; i++) {
    if (i % seriesPerBreath === seriesPerBreath - 1) await reader.breathe().then(() => control.check());
    const partition = partitionAt(fingerprints, i);
    for (const range of ranges.of(partition)) {
      series[i]?.read(samples, range);
      for (let word = 0; word < fingerprintWords; word++)
        words[word] = fingerprints[fingerprintWords * i + word] as number;
      for (const slice of slices) {
        const within = holdsPartition(slice.partitions, partition) && samplesIn(slice, samples);
        const digest = within && reader.digestWordsOf(fingerprint, within);
        if (digest) slice.add(partition, digest[0] as number, digest[2] as number);
      }
    }
  }
  return encodeSlices(slices);
}

type Columns = Pick<SampleBuffer, 'timestampsMs' | 'values' | 'count'>;

/** Undefined if there are none. */
function samplesIn({ fromMs, toMs }: Slice, samples: SampleBuffer): Columns | undefined {
  const { timestampsMs, values, count } = samples;
  const [from, to] = [firstAtLeast(timestampsMs, fromMs, count), firstAtLeast(timestampsMs, toMs + 1, count)];
  if (from === to) return undefined;
  if (to - from === count) return samples;
  return { timestampsMs: timestampsMs.subarray(from, to), values: values.subarray(from, to), count: to - from };
}
