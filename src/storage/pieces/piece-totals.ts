// The totals of a piece in which no sample is twice, for the list of a backup.
import type { Steps } from '../../base/index.ts';
import { type Digest, ownMetrics, SampleBuffer } from '../../model/index.ts';
import { openPart, PartCaches } from '../part/index.ts';
import { DigestSums } from '../partitions/correction.ts';
import type { PieceCheckOptions } from './piece-check.ts';

export interface PieceTotals {
  readonly all: Digest;
  /** The share of the series that nodes store about themselves. */
  readonly own: Digest;
}

/** Reads only the samples of the own metrics. Throws PART_CORRUPT. */
export function* totalsOfPiece(
  { disk, kernel, cacheBytesMax }: PieceCheckOptions,
  directories: readonly string[],
): Steps<PieceTotals> {
  const caches = new PartCaches({ bytesMax: cacheBytesMax });
  const [all, own] = [new DigestSums(), new DigestSums()];
  const samples = new SampleBuffer();
  for (const directory of directories) {
    const part = openPart(disk, directory, kernel, caches);
    try {
      for (const { count, sum } of part.digests()) all.add(0, { samplesCount: count, sum });
      for (const position of part.select(ownMetrics)) {
        samples.clear();
        part.read(position, -Infinity, Infinity, samples);
        const { timestampsMs, values, count } = samples;
        own.add(0, {
          samplesCount: count,
          sum: kernel.digestOf(part.fingerprint(position), timestampsMs, values, count),
        });
        yield;
      }
      // A part that goes as it is has not been read, and a backup must not keep its damage.
      if (!directory.endsWith('.tmp')) for (const _ of part.verifying()) yield;
    } finally {
      part.close();
    }
  }
  return { all: all.of(0), own: own.of(0) };
}
