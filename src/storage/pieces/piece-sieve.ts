// Prepares the pieces of a restore for their commit. A member keeps the chosen samples of its own partitions. If all samples are chosen,
// it takes its share, which may be all that it has got, and checks that. Otherwise it merges the parts into new ones.
import type { Steps } from '../../base/index.ts';
import {
  type CheckedPiece,
  isOwnMetric,
  type Labels,
  ownMetrics,
  tenantLabel,
  valueKindLabel,
} from '../../model/index.ts';
import { mergeParts, openPart, type Part, PartCaches, partitionOf, type TimeInterval } from '../part/index.ts';
import { decodeSelectors, isSelected } from '../selectors.ts';
import { type ArrivedPiece, checkPiece, type PieceCheckOptions, refuseOtherTime } from './piece-check.ts';
import { type PiecePartsOptions, writePieceParts } from './piece-parts.ts';
import { type PieceHost, shareOf } from './piece-share.ts';

/** Selectors are encoded (selectors.ts). */
export interface PieceSieve extends TimeInterval {
  /** None: all series. */
  readonly selectors: Uint8Array;
  readonly withOwnMetrics: boolean;
  readonly leftOut: readonly (TimeInterval & { readonly selectors: Uint8Array })[];
}

export interface SiftedPiece extends CheckedPiece {
  readonly hasCompanions: boolean;
  readonly hasTenants: boolean;
}

type Options = PieceCheckOptions & PiecePartsOptions;

/** Throws PART_CORRUPT, PART_VERSION, PIECE_INVALID and the disk's errors. */
export function* siftPiece(
  options: Options,
  arrived: ArrivedPiece,
  sieve: PieceSieve,
  host: PieceHost,
): Steps<SiftedPiece> {
  const { extent } = arrived;
  const caches = new PartCaches({ bytesMax: options.cacheBytesMax });
  using opened = new DisposableStack();
  const open = (directory: string): Part => opened.use(openPart(options.disk, directory, options.kernel, caches));
  const inputs = arrived.directories.map(open);
  for (const { meta } of inputs) refuseOtherTime(meta, extent);
  const directories = [...arrived.directories];
  const target = { ...host, directories, tombstoneSeq: arrived.tombstoneSeq };
  if (inputs.every((part) => passesWhole(part, sieve))) {
    const share = yield* shareOf(options, arrived.directories, extent.partitions, target);
    return { ...(yield* checkPiece(options, { ...arrived, directories: share })), ...reservedIn(share.map(open)) };
  }
  host.reserve(inputs.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0));
  const samplesCount = yield* writePieceParts(
    options,
    target,
    extent,
    chosenOf(inputs, new Set(extent.partitions), sieve),
  );
  const written = directories.slice(inputs.length);
  const outputs = written.map(open);
  const partitions = new Set(outputs.flatMap((part) => part.digests().map(({ partition }) => partition)));
  return {
    directories: written,
    partitions: Uint32Array.from(partitions),
    samplesCount,
    ...reservedIn(outputs),
  };
}

function reservedIn(parts: readonly Part[]): Omit<SiftedPiece, keyof CheckedPiece> {
  const has = (label: string): boolean => parts.some((part) => part.labelValues(label, [], undefined, 1).length > 0);
  return { hasCompanions: has(valueKindLabel), hasTenants: has(tenantLabel) };
}

function passesWhole(part: Part, { startMs, endMs, selectors, withOwnMetrics, leftOut }: PieceSieve): boolean {
  const { minTimeMs, maxTimeMs } = part.meta;
  const isInTime = startMs <= minTimeMs && maxTimeMs <= endMs;
  const isUntouched = leftOut.every((each) => each.endMs < minTimeMs || each.startMs > maxTimeMs);
  return (
    isInTime &&
    isUntouched &&
    decodeSelectors(selectors).length === 0 &&
    (withOwnMetrics || part.select(ownMetrics).length === 0)
  );
}

function chosenOf(
  parts: readonly Part[],
  partitions: ReadonlySet<number>,
  sieve: PieceSieve,
): ReturnType<typeof mergeParts> {
  const selectors = decodeSelectors(sieve.selectors);
  const leftOut = sieve.leftOut.map((each) => ({ ...each, selectors: decodeSelectors(each.selectors) }));
  const isChosen = (labels: () => Labels): boolean =>
    (selectors.length === 0 || isSelected(selectors, labels())) && (sieve.withOwnMetrics || !isOwnMetric(labels()));
  return mergeParts(parts, {
    range: sieve,
    isDropped: (fingerprint, _seq, labels) => !partitions.has(partitionOf(fingerprint)) || !isChosen(labels),
    deletedIntervals: (_fingerprint, labels) => leftOut.filter((each) => isSelected(each.selectors, labels())),
  });
}
