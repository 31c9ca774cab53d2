// The compactor's share in taking over the parts of lost stores (model/takeover.ts). The protocols decide whether a window is right.
//
// The objects stay where they are, and this store's registration says that it needs them, as that of a copy of a data directory does. It
// says so before anything is fetched. A committed part is an ordinary moved part.
//
// The numbers of the lost store's deletes mean nothing here. So a part gets one of two: that which this store had before it fetched the
// part, or 0, for which every delete hides what it matches.
import { checked, errorText, mib, present, type Steps, TimbalaError } from '../../base/index.ts';
import { type DigestOfPartition, type LeftWindow, liesIn, type TakeoverStore } from '../../model/index.ts';
import type { PagesKernel } from '../../wasm/index.ts';
import { type BucketPort, unavailable } from '../bucket/layout.ts';
import { currentParts, findLeftParts, type LeftPart, registrationsOf } from '../bucket/left-parts.ts';
import { fetchLocalFiles } from '../bucket/local-files.ts';
import { findLostObjects } from '../bucket/lost-objects.ts';
import { remotePages } from '../bucket/page-cache.ts';
import { sizeOf } from '../compact/plan.ts';
import type { StoragePorts } from '../contracts.ts';
import type { ManifestState, PartEntry } from '../manifest/manifest-edit.ts';
import {
  isLostObject,
  openPart,
  PartCaches,
  partFile,
  readMeta,
  readWholeMeta,
  removeUnfinishedParts,
  unfinishedDirectory,
  writeMeta,
} from '../part/index.ts';
import { computeCorrection, type CorrectionRequest, DigestSums } from '../partitions/correction.ts';
import { groupsOf } from '../partitions/part-groups.ts';
import { Deletions } from '../reader/deletions.ts';
import { alignedWindow, type Window, windowWidthsMs } from '../windows.ts';
import { partPath } from './catalog.ts';
import { runWithPauses } from './merge-pauses.ts';
import type { MoveWork } from './move-work.ts';
import { entryOf } from './part-recovery.ts';
import type { PieceCommits } from './piece-commits.ts';
import { stopping } from './writer-protocol.ts';

export interface TakeoverWorkOptions extends StoragePorts {
  readonly kernel: PagesKernel;
  readonly state: ManifestState;
  readonly moves: MoveWork;
  readonly pieces: PieceCommits;
  readonly isStopping: () => boolean;
  /** Runs a job while no merge does. */
  readonly exclusive: <Result>(job: () => Promise<Result>) => Promise<Result>;
}

interface ClaimedWindow extends Window {
  readonly parts: readonly LeftPart[];
}

interface Fetched extends ClaimedWindow {
  readonly directories: readonly string[];
  /** Ascending. */
  readonly partitions: Uint32Array;
  tombstoneSeq: number;
}

/** Between the numbers of pieces and those of moves, whose directories have the same form. */
const jobId = 700_000_000_000;
const cacheBytes = 32 * mib;
/** The files may use this fraction of the free space, because the WAL needs room too. */
const freeFractionMax = 0.8;

const samplesOf = (parts: readonly { readonly samplesCount: number }[]): number =>
  parts.reduce((sum, { samplesCount }) => sum + samplesCount, 0);

export class TakeoverWork implements TakeoverStore {
  readonly #options: TakeoverWorkOptions;
  #claimed: readonly ClaimedWindow[] = [];
  #fetched: Fetched | undefined;

  constructor(options: TakeoverWorkOptions) {
    this.#options = options;
  }

  get #bucket(): BucketPort {
    return present(this.#options.bucket, 'the port of the bucket');
  }

  #demandRunning(): void {
    if (this.#options.isStopping()) throw stopping();
  }

  readonly #run = <Result>(steps: Steps<Result>): Promise<Result> =>
    runWithPauses(
      this.#options.clock,
      checked(steps, () => this.#demandRunning()),
    );

  movedUntilMs(): Promise<number> {
    return this.#options.moves.movedUntilMs();
  }

  async claim(lostStores: readonly string[]): Promise<LeftWindow[]> {
    const registrations = await registrationsOf(this.#bucket, lostStores);
    // A share that is not mounted looks like this, and the operator would only wonder why the fill takes so long.
    if (registrations.size === 0) this.#options.log.warn('lost-store-not-in-bucket', { lostStores });
    const left = await findLeftParts(this.#bucket, registrations);
    const untilMs = await this.movedUntilMs();
    const level = windowWidthsMs.length - 1;
    const byStart = Map.groupBy(left, ({ meta }) => alignedWindow(meta.startMs, level).startMs);
    this.#claimed = Array.from(byStart, ([startMs, parts]) => ({
      ...alignedWindow(startMs, level),
      parts: currentParts(parts),
    }))
      .filter((window) => window.endMs <= untilMs && this.#lacks(window))
      .sort((a, b) => b.startMs - a.startMs);
    if (this.#claimed.length === 0) return [];
    await this.#options.moves.claim(this.#claimed.flatMap(({ parts }) => parts.map(({ objects }) => objects)));
    // A node that gives a store up from now on sees the claim. One that has done so before may be removing these objects.
    if ((await registrationsOf(this.#bucket, lostStores)).size < registrations.size)
      throw unavailable('a lost data directory has just been given up');
    return this.#claimed.map(({ startMs, endMs, parts }) => ({
      startMs,
      endMs,
      sizeBytes: sizeOf(parts),
      minTimeMs: Math.min(...parts.map(({ meta }) => meta.minTimeMs)),
    }));
  }

  /** A window that was filled or taken over has about as many samples. One that has only got late writes has few. */
  #lacks(window: ClaimedWindow): boolean {
    return 2 * samplesOf(this.#ownParts(window)) < samplesOf(window.parts.map(({ meta }) => meta));
  }

  #ownParts(window: Window): PartEntry[] {
    return [...this.#options.state.parts.values()].filter((part) => liesIn(part, window));
  }

  async fetch({ startMs, deleteIds }: Parameters<TakeoverStore['fetch']>[0]): Promise<DigestOfPartition[]> {
    const { disk, kernel, pieces } = this.#options;
    this.#discard();
    const window = present(
      this.#claimed.find((each) => each.startMs === startMs),
      'a claimed window',
    );
    const tombstoneSeq = await pieces.tombstoneSeq(deleteIds);
    const localBytes = window.parts.reduce((sum, { meta }) => sum + meta.indexBytes + meta.timestampsBytes, 0);
    if (localBytes > freeFractionMax * disk.freeBytes())
      throw new TimbalaError('DISK_FULL', `the disk has no room for the ${localBytes} bytes that a window keeps on it`);
    const fetching = { disk, kernel, bucket: this.#bucket, run: this.#run, goOn: async () => this.#demandRunning() };
    const directories: string[] = [];
    const sums = new DigestSums();
    for (const left of window.parts) {
      const to = unfinishedDirectory(jobId, directories.length);
      await fetchLocalFiles({ ...fetching, to }, left);
      directories.push(to);
      using part = openPart(disk, to, kernel, new PartCaches({ bytesMax: mib }));
      for (const { partition, count, sum } of part.digests()) sums.add(partition, { samplesCount: count, sum });
    }
    const partitions = Uint32Array.from(sums.entries(), ([partition]) => partition);
    this.#fetched = { ...window, directories, partitions, tombstoneSeq };
    return listOf(sums, partitions);
  }

  get #window(): Fetched {
    return present(this.#fetched, 'a fetched window');
  }

  hideDeleted(): Promise<DigestOfPartition[]> {
    this.#window.tombstoneSeq = 0;
    return this.#digestsOf(this.#fetchedParts(), this.#window.partitions, this.#deletions());
  }

  addsSamples(partitions: Uint32Array): Promise<boolean> {
    return this.#options.exclusive(async () => {
      const drops = [...this.#options.state.drops.keys()];
      // What a drop hides proves nothing.
      const shown = this.#ownParts(this.#window).filter(({ tombstoneSeq }) =>
        drops.every((seq) => seq <= tombstoneSeq),
      );
      const own = new Map(shown.map((entry) => [entry, partPath(entry.id)]));
      const deletions = this.#deletions();
      const before = await this.#digestsOf(own, partitions, deletions);
      const after = await this.#digestsOf(new Map([...own, ...this.#fetchedParts()]), partitions, deletions);
      return after.some(({ sum }, index) => sum !== before[index]?.sum);
    });
  }

  /** Without drops and retention by selector. They may end, and what they hide would then show without having been compared. */
  #deletions(): Deletions {
    return new Deletions({ tombstones: [...this.#options.state.tombstones.values()], drops: [] });
  }

  /** With their directories. */
  #fetchedParts(): Map<PartEntry, string> {
    const { directories, tombstoneSeq } = this.#window;
    const entryAt = (directory: string): PartEntry => entryOf(jobId, readWholeMeta(this.#options.disk, directory));
    return new Map(directories.map((directory) => [{ ...entryAt(directory), tombstoneSeq }, directory]));
  }

  /** Of what these parts show together. Reads the values only of series that a delete matches, or that several parts have. */
  async #digestsOf(
    parts: ReadonlyMap<PartEntry, string>,
    partitions: Uint32Array,
    deletions: Deletions,
  ): Promise<DigestOfPartition[]> {
    const { disk, kernel } = this.#options;
    const caches = new PartCaches({ bytesMax: cacheBytes, remote: remotePages(this.#options) });
    const sumOf: CorrectionRequest['sumOf'] = (fingerprint, { timestampsMs, values, count }) =>
      kernel.digestOf(fingerprint, timestampsMs, values, count);
    const sums = new DigestSums();
    for (const group of groupsOf(parts.keys())) {
      using stack = new DisposableStack();
      const inputs = group.parts.map((entry) => {
        const part = stack.use(openPart(disk, parts.get(entry) as string, kernel, caches));
        for (const { partition, count, sum } of part.digestsOf(partitions))
          sums.add(partition, { samplesCount: count, sum });
        return { entry, part, positions: part.positionsOf(partitions) ?? part.select([]) };
      });
      const excess = await this.#run(computeCorrection({ group, inputs, deletions, sumOf })).catch((error: unknown) => {
        throw isLostObject(error) ? new TimbalaError('OBJECT_NOT_FOUND', errorText(error)) : error;
      });
      for (const [partition, digest] of excess.entries()) sums.subtract(partition, digest);
    }
    return listOf(sums, partitions);
  }

  async commit(): Promise<void> {
    const { disk, pieces } = this.#options;
    const { parts, directories, tombstoneSeq } = this.#window;
    // The last listing may be hours old, and a store that was removing objects then has not seen the claim.
    for (const { objects, meta } of parts) {
      const [reason] = (await findLostObjects(this.#bucket, [{ objects, pagesBytes: meta.pagesBytes }])).values();
      if (reason !== undefined) throw new TimbalaError('OBJECT_NOT_FOUND', reason);
    }
    for (const directory of directories) {
      const { meta } = readMeta(disk, directory);
      disk.removeFile(partFile.meta(directory));
      writeMeta(disk, directory, { ...meta, tombstoneSeq });
      disk.syncDirectory(directory);
    }
    await pieces.commit(directories);
  }

  async release(): Promise<void> {
    this.#claimed = [];
    this.#options.moves.endClaim();
    this.#discard();
  }

  #discard(): void {
    this.#fetched = undefined;
    removeUnfinishedParts(this.#options.disk, jobId);
  }
}

const listOf = (sums: DigestSums, partitions: Uint32Array): DigestOfPartition[] =>
  Array.from(partitions, (partition) => ({ partition, ...sums.of(partition) }));
