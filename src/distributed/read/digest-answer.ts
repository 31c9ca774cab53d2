// Computes the digests of this node's split of a comparison (slice-digests.ts).
import { holdsPartition, lowerBound } from '../../base/index.ts';
import { fingerprintsOf, type ReadSegment, SampleBuffer } from '../../model/index.ts';
import type { ReadControl, Reader, ReadSession } from '../../storage/index.ts';
import { fingerprintWords, partitionAt } from './fingerprints.ts';
import { SegmentRanges } from './segment-ranges.ts';
import { encodeSlices, type Slice, slicesOf } from './slice-digests.ts';
import type { WantedDigests } from './wanted.ts';

const seriesPerBreath = 256;
const sampleBytes = 16;
/** Of an entry in the set of counted series. */
const countedBytes = 100;

export async function answerDigests(
  reader: Reader,
  session: ReadSession,
  { selectors, sliceMs }: WantedDigests,
  segments: readonly ReadSegment[],
  control: ReadControl,
): Promise<Uint8Array<ArrayBuffer>> {
  const slices: Slice[] = [];
  for (const slice of slicesOf(segments, sliceMs)) {
    control.addBytes(slice.sums.byteLength);
    slices.push(slice);
  }
  const ranges = new SegmentRanges(segments);
  const requests = selectors.map((matchers) => ({ matchers, ...ranges.extent }));
  const lists = (await ranges.select(session, requests, control))
    .map(({ series }) => series)
    .filter(({ length }) => length > 0);
  const counted = new Set<string>();
  if (lists.length > 1) for (const { length } of lists) control.addBytes(countedBytes * length);
  const samples = new SampleBuffer(0, (additional) => control.addBytes(sampleBytes * additional));
  const words = new Int32Array(fingerprintWords);
  const fingerprint = new Uint8Array(words.buffer);
  for (const series of lists) {
    const fingerprints = fingerprintsOf(series);
    for (let i = 0; i < series.length; i++) {
      if (i % seriesPerBreath === seriesPerBreath - 1) await reader.breathe().then(() => control.check());
      for (let word = 0; word < fingerprintWords; word++)
        words[word] = fingerprints[fingerprintWords * i + word] as number;
      // Selectors may overlap, and each doubling of a digest would cost the sum a bit.
      if (lists.length > 1 && counted.size === counted.add(words.join()).size) continue;
      const partition = partitionAt(fingerprints, i);
      for (const range of ranges.of(partition)) {
        series[i]?.read(samples, range);
        for (const slice of slices) {
          const within = holdsPartition(slice.partitions, partition) && samplesIn(slice, samples);
          const digest = within && reader.digestWordsOf(fingerprint, within);
          if (digest) slice.add(partition, digest[0] as number, digest[2] as number);
        }
      }
    }
  }
  return encodeSlices(slices);
}

type Columns = Pick<SampleBuffer, 'timestampsMs' | 'values' | 'count'>;

/** Undefined if there are none. */
function samplesIn({ fromMs, toMs }: Slice, samples: SampleBuffer): Columns | undefined {
  const { timestampsMs, values, count } = samples;
  const from = lowerBound(timestampsMs, fromMs, 0, count);
  const to = lowerBound(timestampsMs, toMs + 1, 0, count);
  if (from === to) return undefined;
  if (to - from === count) return samples;
  return { timestampsMs: timestampsMs.subarray(from, to), values: values.subarray(from, to), count: to - from };
}
