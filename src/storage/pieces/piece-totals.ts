// The totals of a piece in which no sample is twice, for the list of a backup.
import type { Steps } from '../../base/index.ts';
import { type Digest, type LocalShare, localShareOf, localShares, SampleBuffer } from '../../model/index.ts';
import { openPart, PartCaches } from '../part/index.ts';
import { DigestSums } from '../partitions/correction.ts';
import type { PiecePartsOptions } from './piece-parts.ts';

export interface PieceTotals {
  readonly all: Digest;
  /** The share of the series that nodes store about themselves. */
  readonly own: Digest;
  /** The share of the state of rules. */
  readonly rules: Digest;
}

/** Reads only the samples of these two shares. Throws PART_CORRUPT. */
export function* totalsOfPiece(
  { disk, kernel, cacheBytesMax }: PiecePartsOptions,
  directories: readonly string[],
): Steps<PieceTotals> {
  const caches = new PartCaches({ bytesMax: cacheBytesMax });
  const all = new DigestSums();
  const local = { own: new DigestSums(), rules: new DigestSums() };
  const samples = new SampleBuffer();
  for (const directory of directories) {
    using part = openPart(disk, directory, kernel, caches);
    for (const { count, sum } of part.digests()) all.add(0, { samplesCount: count, sum });
    for (const position of new Set(Object.values(localShares).flatMap((matchers) => [...part.select(matchers)]))) {
      samples.clear();
      part.readAll(position, samples);
      const { timestampsMs, values, count } = samples;
      local[localShareOf(part.labels(position)) as LocalShare].add(0, {
        samplesCount: count,
        sum: kernel.digestOf(part.fingerprint(position), timestampsMs, values, count),
      });
      yield;
    }
    // A part that goes as it is has not been read, and a backup must not keep its damage.
    if (!directory.endsWith('.tmp')) for (const _ of part.verifying()) yield;
  }
  return { all: all.of(0), own: local.own.of(0), rules: local.rules.of(0) };
}
