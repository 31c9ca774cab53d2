// Pieces of the model of storage. A piece is two files with half of its samples each. It keeps the contract of `PieceStore`.
import { TimbalaError, windowMs } from '../../src/base/index.ts';
import {
  type DeleteRequest,
  type IncomingPiece,
  type OutgoingPiece,
  type PieceStore,
} from '../../src/cluster/index.ts';
import type { CheckedPiece, PieceExtent, StoredWindow } from '../../src/model/index.ts';
import { crc32 } from 'node:zlib';
import { decodeSamples, encodeSamples, type Sample } from './data.ts';
import type { ModelDisk } from './model-disk.ts';

export interface PieceBugs {
  /** A piece counts as newer than the deletes that the receiver has heard of while it travelled. */
  readonly numbersPiecesAtCommit?: boolean;
  /** Parts are sent as they are, although a delete is pending for them. */
  readonly sendsHiddenSamples?: boolean;
  /** The sender takes the checksum from the pages that it copies, and not from what it has stored about them. */
  readonly sealsDamagedPages?: boolean;
  /** The receiver does not compare checksums. */
  readonly trustsPieces?: boolean;
}

/** What pieces need of their store. */
export interface PieceHost {
  readonly bugs: PieceBugs;
  readonly disk: ModelDisk;
  /** Resolves after a random time up to this. If the machine has crashed by then, it never resolves. */
  within<Result>(delayMsMax: number, result: () => Result): Promise<Result>;
  /** The samples on disk, with or without those that deletes hide. */
  samples(withHidden: boolean): readonly Sample[];
  settledDeletes(): Iterable<string>;
  nowMs(): number;
  /** See `ModelStore.onCopied`. */
  onCopied(sample: Sample): void;
  /** Stores samples, except those that a delete matches which is not among `appliedIds`. */
  add(samples: readonly Sample[], appliedIds: ReadonlySet<string> | undefined): void;
}

/** Wider than the windows of repair, as in production. */
export const pieceWindowMs = 2 * windowMs;
const stepMsMax = 1;
/** The samples of a piece that has taken longer may have expired on its way. */
const promptMsMax = 4000;

export class ModelPieces implements PieceStore {
  readonly #host: PieceHost;
  readonly #checked = new WeakMap<CheckedPiece, { samples: Sample[]; appliedIds: ReadonlySet<string> }>();

  constructor(host: PieceHost) {
    this.#host = host;
  }

  windows(): Promise<StoredWindow[]> {
    return this.#host.within(stepMsMax, () => {
      const byWindow = Map.groupBy(
        this.#host.samples(true),
        ({ timestampMs }) => timestampMs - (timestampMs % pieceWindowMs),
      );
      return [...byWindow].map(([startMs, { length }]) => ({
        startMs,
        endMs: startMs + pieceWindowMs,
        sizeBytes: length,
      }));
    });
  }

  async open({ partitions, fromMs, endMs }: PieceExtent): Promise<OutgoingPiece> {
    const host = this.#host;
    const samples = host
      .samples(host.bugs.sendsHiddenSamples ?? false)
      .filter(
        ({ series, timestampMs }) =>
          partitions.includes(host.disk.partitionOf(series)) && timestampMs >= fromMs && timestampMs < endMs,
      );
    const half = Math.ceil(samples.length / 2);
    const files =
      samples.length === 0 ? [] : [samples.slice(0, half), samples.slice(half)].map((some) => this.#fileOf(some));
    return {
      fileSizes: host.within(host.disk.pieceMsMax, () => {
        this.#demandRoom();
        return files.map(({ length }) => length);
      }),
      read: async ({ file, offset, sizeBytes }) => files[file]?.slice(offset, offset + sizeBytes) ?? new Uint8Array(0),
      release: async () => {},
    };
  }

  /** A checksum, which stands for the stored digests, and the samples. Damage changes the value of the last one. */
  #fileOf(samples: readonly Sample[]): Uint8Array {
    const encoded = encodeSamples(samples);
    const { disk, bugs } = this.#host;
    const copied =
      disk.damagesPieces && samples.length > 0
        ? encoded.with(encoded.length - 1, (encoded.at(-1) ?? 0) ^ 0x40)
        : encoded;
    const file = new Uint8Array(4 + copied.length);
    new DataView(file.buffer).setUint32(0, crc32(bugs.sealsDamagedPages ? copied : encoded));
    file.set(copied, 4);
    return file;
  }

  async expect(_extent: PieceExtent, deletes: readonly DeleteRequest[]): Promise<IncomingPiece> {
    const host = this.#host;
    const appliedIds = await host.within(
      stepMsMax,
      () => new Set([...host.settledDeletes(), ...deletes.map(({ id }) => id)]),
    );
    const askedMs = host.nowMs();
    let files: Uint8Array[] = [];
    return {
      begin: async (fileSizes) => {
        this.#demandRoom();
        files = fileSizes.map((sizeBytes) => new Uint8Array(sizeBytes));
      },
      write: async ({ file, offset }, bytes) => files[file]?.set(bytes, offset),
      check: () =>
        host.within(host.disk.pieceMsMax, () => {
          const samples = files.flatMap((file) => this.#samplesOf(file));
          if (host.nowMs() - askedMs < promptMsMax) for (const sample of samples) host.onCopied(sample);
          const partitions = Uint32Array.from(new Set(samples.map(({ series }) => host.disk.partitionOf(series))));
          const piece = { directories: [], partitions, samplesCount: samples.length };
          this.#checked.set(piece, { samples, appliedIds });
          return piece;
        }),
      release: async () => {},
    };
  }

  /** A piece from outside the cluster, as it is after its check. */
  fromOutside(samples: readonly Sample[]): CheckedPiece {
    const host = this.#host;
    const partitions = Uint32Array.from(new Set(samples.map(({ series }) => host.disk.partitionOf(series))));
    const piece = { directories: [], partitions, samplesCount: samples.length };
    this.#checked.set(piece, { samples: [...samples], appliedIds: new Set(host.settledDeletes()) });
    return piece;
  }

  #samplesOf(file: Uint8Array): Sample[] {
    const encoded = file.subarray(4);
    if (new DataView(file.buffer).getUint32(0) !== crc32(encoded) && !this.#host.bugs.trustsPieces) {
      throw new TimbalaError('PART_CORRUPT', 'a piece does not match its checksum');
    }
    return decodeSamples(encoded);
  }

  /** The node may crash before the samples are stored, or between that and the answer. */
  async commit(pieces: readonly CheckedPiece[]): Promise<void> {
    const host = this.#host;
    await host.within(host.disk.pieceMsMax / 4, () => {
      for (const { samples, appliedIds } of pieces.flatMap((piece) => this.#checked.get(piece) ?? [])) {
        host.add(samples, host.bugs.numbersPiecesAtCommit ? undefined : appliedIds);
      }
    });
    await host.within(host.disk.pieceMsMax / 4, () => {});
  }

  #demandRoom(): void {
    if (this.#host.disk.isFull) throw new TimbalaError('DISK_FULL', 'the disk has no room for a piece');
  }
}
