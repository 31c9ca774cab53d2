// Members of a cluster over real storage on simulated disks, and the way of a piece from one to another without the protocols.
import { dayMs, kib, mib, partitionsCount } from '../../src/base/index.ts';
import type { DeleteRequest, IncomingPiece, LocalStore } from '../../src/cluster/index.ts';
import { openReplicaStorage } from '../fixtures/distributed/replica-storage.ts';
import { type CheckedPiece, Matcher, type PieceExtent } from '../../src/model/index.ts';
import type { Log } from '../../src/ports/index.ts';
import { type CompactorMemory, encodeSelectors } from '../../src/storage/index.ts';
import { alignedWindow } from '../../src/storage/windows.ts';
import { SimClock } from '../../sim/clock.ts';
import { SimDisk } from '../../sim/disk.ts';
import { SimRandom } from '../../sim/random.ts';
import { body, modules, type Sample, startMs, type World } from '../crash/world.ts';
import { nextLaneLimits } from '../support/lanes.ts';

export const quiet: Log = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {}, child: () => quiet };

export const oldWindow = alignedWindow(startMs - 100 * dayMs, 3);
export const wholeWindow: PieceExtent = {
  ...oldWindow,
  fromMs: oldWindow.startMs,
  partitions: Uint32Array.from({ length: partitionsCount }, (_, partition) => partition),
};

export class Member implements World {
  readonly disk: SimDisk;
  readonly clock: SimClock;
  readonly storage: World['storage'];
  readonly store: LocalStore;
  readonly fatal: unknown[] = [];
  readonly deletes: DeleteRequest[] = [];

  private constructor(disk: SimDisk, clock: SimClock, { storage, store }: Pick<Member, 'storage' | 'store'>) {
    this.disk = disk;
    this.clock = clock;
    this.storage = storage;
    this.store = store;
    store.onLogCut = () => new Uint8Array();
  }

  static async start(
    disk = new SimDisk(),
    memory: Partial<CompactorMemory> = {},
    lanes = nextLaneLimits(),
  ): Promise<Member> {
    const clock = new SimClock(startMs);
    const wire = { bodyBytesMax: 256 * kib, decompressedBytesMax: 256 * kib, cacheBytesMax: 64 * kib };
    const limits = { headBytesMax: 16 * mib, wire, ...lanes };
    const ports = { disk, clock, log: quiet, modules, random: new SimRandom(1) };
    const opened = await clock.runUntil(
      openReplicaStorage({ ...ports, retention: { timeMs: 999 * dayMs }, limits, memory }),
    );
    await clock.runUntil(opened.store.ready());
    return new Member(disk, clock, opened);
  }

  run<Result>(work: Promise<Result>): Promise<Result> {
    return this.clock.runUntil(work);
  }

  /** Writes samples into a part of their own. */
  async hold(samples: readonly Sample[]): Promise<void> {
    const decoded = await this.run(this.store.decode(body(samples)));
    await this.run(decoded.append(new Set(decoded.partitions)));
    decoded.release();
    await this.run(this.storage.ingester.flushNow());
  }

  /** Applies a delete of some series, as the protocols do before it comes into force. `series` is a regular expression. */
  async apply(id: string, series: string): Promise<DeleteRequest> {
    const matchers = encodeSelectors([[new Matcher('series', '=~', series)]]);
    const request = { id, matchers, fromMs: oldWindow.startMs, toMs: oldWindow.endMs };
    await this.run(this.store.applyDeletes([...this.deletes, request]));
    return request;
  }

  async delete(id: string, series: string): Promise<void> {
    this.deletes.push(await this.apply(id, series));
    this.store.settleDeletes();
    await this.clock.advance(10);
  }

  /** The files of a piece. */
  async make(extent = wholeWindow): Promise<Uint8Array[]> {
    const piece = await this.run(this.store.pieces.open(extent));
    try {
      const sizes = await this.run(piece.fileSizes);
      return await Promise.all(sizes.map((sizeBytes, file) => piece.read({ file, offset: 0, sizeBytes })));
    } finally {
      await this.run(piece.release());
    }
  }

  expect(extent = wholeWindow): Promise<IncomingPiece> {
    return this.run(this.store.pieces.expect(extent, this.deletes));
  }

  async check(piece: IncomingPiece, files: readonly Uint8Array[]): Promise<CheckedPiece> {
    await piece.begin(files.map(({ length }) => length));
    for (const [file, bytes] of files.entries()) await piece.write({ file, offset: 0, sizeBytes: bytes.length }, bytes);
    return this.run(piece.check());
  }

  async take(files: readonly Uint8Array[], expected?: IncomingPiece): Promise<void> {
    const piece = expected ?? (await this.expect());
    try {
      await this.run(this.store.pieces.commit([await this.check(piece, files)]));
    } finally {
      await this.run(piece.release());
    }
    await this.clock.advance(1);
  }

  /** As a restore does for one day. */
  async restore(files: readonly Uint8Array[], dayStartMs: number, extent = wholeWindow): Promise<void> {
    const piece = await this.expect(extent);
    const { directories } = await this.check(piece, files);
    await this.run(this.storage.compactor.pieces.commitRestored(directories, dayStartMs));
    await this.run(piece.release());
  }

  get temporaryNames(): string[] {
    return this.disk.list('parts').flatMap(({ name }) => (name.endsWith('.tmp') ? name : []));
  }
}
