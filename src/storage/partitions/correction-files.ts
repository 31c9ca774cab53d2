// Keeps the corrections of digests in corrections/, one file for each group of parts (docs/formats/digests.md). The compactor writes them,
// and readers of all threads read them.
//
// A file holds its *basis*: the parts, deletes and drops from which it was computed. It is only used for a group with the same basis. So
// nothing depends on when files are written or removed, and a release that knows nothing of them may change the directory meanwhile. A file
// that is lost, damaged or outdated only costs time.
import { ByteReader, ByteWriter, firstNotBefore, reportIfBug } from '../../base/index.ts';
import type { Digest } from '../../model/index.ts';
import type { Disk } from '../../ports/index.ts';
import { encodeEdit, type PartEntry } from '../manifest/manifest-edit.ts';
import type { Part } from '../part/index.ts';
import type { Deletions } from '../reader/deletions.ts';
import { horizonSeq } from '../retention/horizons.ts';
import { StateFiles } from '../state/state-files.ts';
import { settled } from '../tombstones.ts';
import type { DigestSums } from './correction.ts';
import { deletesOf, partialDropsOf, type PartGroup } from './part-groups.ts';

const directory = 'corrections';
const formatVersion = 1;
/** Partition, count and sum. Rows have one size, so that a question finds its few partitions without decoding the others. */
const rowBytes = 2 + 8 + 16;

/** A group, and what is deleted in the version of the catalog that it comes from. */
export interface CorrectedGroup {
  readonly group: PartGroup;
  readonly deletions: Deletions;
  /** Throws PART_CORRUPT. */
  readonly open: (entry: PartEntry) => Part;
}

export class StoredCorrection {
  /** Number of the last delete that the correction includes. */
  readonly #seq: number;
  readonly #basis: Uint8Array;
  readonly #rows: DataView;

  /** Throws the DECODE_… errors. */
  constructor(reader: ByteReader) {
    this.#seq = reader.uvarint();
    this.#basis = reader.bytes(reader.uvarint());
    const rows = reader.bytes(reader.uvarint() * rowBytes);
    this.#rows = new DataView(rows.buffer, rows.byteOffset, rows.byteLength);
  }

  /** Whether it is right for the group. Later deletes do not matter if they hide nothing there. Throws PART_CORRUPT. */
  isFor({ group, deletions, open }: CorrectedGroup): boolean {
    if (Buffer.compare(this.#basis, basisOf(group, deletions, this.#seq)) !== 0) return false;
    return group.parts.every((entry) => {
      const later = deletions.pending(entry).filter(({ seq }) => seq > this.#seq);
      return later.length === 0 || deletions.hiddenIn(open(entry), later).length === 0;
    });
  }

  of(partition: number): Digest {
    const rows = this.#rows;
    const at =
      rowBytes *
      firstNotBefore(0, rows.byteLength / rowBytes, (row) => rows.getUint16(row * rowBytes, true) < partition);
    if (at >= rows.byteLength || rows.getUint16(at, true) !== partition) return { samplesCount: 0, sum: 0n };
    const sum = (rows.getBigUint64(at + 18, true) << 64n) | rows.getBigUint64(at + 10, true);
    return { samplesCount: Number(rows.getBigInt64(at + 2, true)), sum };
  }
}

export class CorrectionFiles {
  readonly #disk: Disk;
  readonly #files: StateFiles;

  /** Only a writer needs `onFatal`. */
  constructor(disk: Disk, onFatal: (error: unknown) => void = () => undefined) {
    this.#disk = disk;
    this.#files = new StateFiles(disk, onFatal, directory);
  }

  /** Undefined if there is no file that is right for the group. Throws PART_CORRUPT. */
  find(corrected: CorrectedGroup): StoredCorrection | undefined {
    const stored = this.#load(nameOf(corrected.group));
    return stored?.isFor(corrected) ? stored : undefined;
  }

  #load(name: string): StoredCorrection | undefined {
    try {
      const bytes = this.#files.load(name);
      const reader = bytes && new ByteReader(bytes);
      return reader?.u8() === formatVersion ? new StoredCorrection(reader) : undefined;
    } catch (error) {
      reportIfBug(error);
      // The file is damaged, or the compactor has just removed it. The correction can be computed again.
      return undefined;
    }
  }

  /** Throws the disk's errors. */
  save({ group, deletions }: CorrectedGroup, correction: DigestSums): void {
    const seq = deletesOf(group, deletions).at(-1)?.seq ?? 0;
    const basis = basisOf(group, deletions, seq);
    const entries = correction.entries();
    const writer = new ByteWriter();
    writer.u8(formatVersion);
    writer.uvarint(seq);
    writer.uvarint(basis.length);
    writer.bytes(basis);
    writer.uvarint(entries.length);
    const rows = new DataView(new ArrayBuffer(entries.length * rowBytes));
    for (const [index, [partition, { samplesCount, sum }]] of entries.entries()) {
      const at = index * rowBytes;
      rows.setUint16(at, partition, true);
      rows.setBigInt64(at + 2, BigInt(samplesCount), true);
      rows.setBigUint64(at + 10, sum, true);
      rows.setBigUint64(at + 18, sum >> 64n, true);
    }
    writer.bytes(new Uint8Array(rows.buffer));
    this.#files.save(nameOf(group), writer.view());
  }

  /** Removes all files but those of these groups. Throws the disk's errors. */
  keepOnly(groups: readonly PartGroup[]): void {
    if (!this.#disk.exists(directory)) return;
    const kept = new Set(groups.map(nameOf));
    for (const { name } of this.#disk.list(directory)) {
      if (!kept.has(name)) this.#disk.removeFile(`${directory}/${name}`);
    }
  }
}

/** The id of the group's first part. */
export function nameOf({ parts }: PartGroup): string {
  return String(parts[0]?.id);
}

/**
 * The facts that a correction depends on, with the deletes up to `throughSeq`, in the encoding of MANIFEST. It stays the same if a delete
 * is settled, or if a part's number passes deletes that hide nothing. So each part gets the number of the first delete or drop that applies
 * to it, or 0. It also stays the same if a horizon moves on that has passed the group.
 */
export function basisOf(group: PartGroup, deletions: Deletions, throughSeq: number): Uint8Array {
  const tombstones = deletesOf(group, deletions)
    .filter(({ seq }) => seq <= throughSeq)
    .map((each) => (each.seq === horizonSeq ? { ...each, endMs: Math.min(each.endMs, group.endMs) } : each));
  const addDrops = partialDropsOf(group, deletions);
  const seqs = [...tombstones, ...addDrops].map(({ seq }) => seq).sort((a, b) => a - b);
  const add = group.parts.map((part) => ({ ...part, tombstoneSeq: seqs.find((seq) => seq > part.tombstoneSeq) ?? 0 }));
  return encodeEdit({ add, addTombstones: tombstones.map(settled), addDrops });
}
