// The batches that wait to be forwarded, in the order of their arrival. A *position* counts all bytes that were ever queued. They lie in
// *segments*, of which only the newest grows, and the oldest goes first.
//
// The queue yields to storage. If the disk is short of space, it drops its backlog, and passes new batches on through memory.
// There, too, the oldest go first, so an entry that is stuck costs the others nothing.
import { errorMessage, gib, hasCode, mib, reportIfBug } from '../../base/index.ts';
import type { Disk } from '../../ports/index.ts';
import { bytesAt, queueDirectory, withFile } from './files.ts';
import { decodeBatch, encodeBatches, type QueuedBatch, readRecord } from './records.ts';

const diskFractionMax = 1 / 20;
const segmentBytesMax = 16 * mib;
/** Retention ends its grace period if less than this is free, and less than the data files take. */
const nearlyFullBytes = gib;
/** Other writers can take some space before the queue looks again. */
const marginBytesMax = 256 * mib;
/** Records can be read only forwards, so the queue remembers where so many of the latest appends began. */
const appendStartsMax = 1024;

interface Segment {
  readonly start: number;
  readonly firstMs: number;
  sizeBytes: number;
  /** Only if the segment has no file. */
  readonly bytes?: Uint8Array;
}

export interface ReadBatch {
  readonly batch: QueuedBatch;
  /** The position after it. */
  readonly next: number;
}

const nameOf = ({ start, firstMs }: Segment): string => `${start}-${firstMs}`;
const sizeOf = (segments: readonly Segment[]): number => segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);

export class BatchQueue {
  /** The position of the next batch. */
  end: number;
  /** Why the latest batches are not on the disk. Empty if they are. */
  failure = '';
  readonly #disk: Disk;
  readonly #memoryBytesMax: number;
  readonly #segments: Segment[] = [];
  /** A segment of an earlier process may have a torn end, and is never continued. */
  #growing: Segment | undefined;
  readonly #unsynced = new Set<Segment>();
  /** The end of the last segment that was dropped from memory. Files before it are kept, so it can leave a hole. */
  #droppedEnd = 0;
  /** The positions at which the latest calls of `append` began, oldest first. */
  readonly #appendStarts: number[] = [];

  /** `knownEnd`: the end that was last saved. A power failure may have lost the batches before it. Throws the errors of the disk. */
  constructor(disk: Disk, knownEnd: number, memoryBytesMax: number) {
    this.#disk = disk;
    this.#memoryBytesMax = memoryBytesMax;
    for (const { name, isDirectory } of disk.exists(queueDirectory) ? disk.list(queueDirectory) : []) {
      const [, start, firstMs] = /^(\d+)-(\d+)$/.exec(name) ?? [];
      if (!start || isDirectory) continue;
      const sizeBytes = withFile(disk, name, 'read', (file) => file.sizeBytes());
      if (sizeBytes > 0) this.#segments.push({ start: Number(start), firstMs: Number(firstMs), sizeBytes });
      else disk.removeFile(`${queueDirectory}/${name}`);
    }
    this.#segments.sort((a, b) => a.start - b.start);
    this.end = this.#segments.reduce((end, { start, sizeBytes }) => Math.max(end, start + sizeBytes), knownEnd);
  }

  /** Whether the batch at this position was dropped for lack of room. */
  hasDropped(position: number): boolean {
    if (position < (this.#segments[0]?.start ?? this.end)) return true;
    const holds = ({ start, sizeBytes }: Segment): boolean => position >= start && position < start + sizeBytes;
    return position < this.#droppedEnd && !this.#segments.some(holds);
  }

  get sizeBytes(): number {
    return sizeOf(this.#segments);
  }

  append(batches: readonly QueuedBatch[]): void {
    const [first] = batches;
    if (!first) return;
    const bytes = encodeBatches(batches);
    const fresh = { start: this.end, firstMs: first.queuedMs, sizeBytes: 0 };
    try {
      this.failure = this.makeRoom(bytes.length) ? '' : 'the disk is nearly full';
      if (!this.failure) this.#write(bytes, fresh);
    } catch (error) {
      reportIfBug(error);
      this.failure = errorMessage(error);
    }
    if (this.failure) {
      this.#growing = undefined;
      this.#freeMemory(bytes.length);
      this.#segments.push({ ...fresh, sizeBytes: bytes.length, bytes });
    }
    if (this.#appendStarts.push(this.end) > appendStartsMax) this.#appendStarts.shift();
    this.end += bytes.length;
  }

  #freeMemory(addedBytes: number): void {
    const inMemory = this.#segments.filter(({ bytes }) => bytes);
    let excessBytes = sizeOf(inMemory) + addedBytes - this.#memoryBytesMax;
    for (const segment of inMemory) {
      if (excessBytes <= 0) return;
      this.#segments.splice(this.#segments.indexOf(segment), 1);
      this.#droppedEnd = segment.start + segment.sizeBytes;
      excessBytes -= segment.sizeBytes;
    }
  }

  #write(bytes: Uint8Array, fresh: Segment): void {
    const segment = this.#growing ?? fresh;
    try {
      withFile(this.#disk, nameOf(segment), 'write', (file) => file.write(bytes, segment.sizeBytes));
    } catch (error) {
      if (segment === fresh) this.#removeFile(fresh);
      throw error;
    }
    if (segment === fresh) this.#segments.push(fresh);
    segment.sizeBytes += bytes.length;
    this.#unsynced.add(segment);
    this.#growing = segment;
  }

  /** `spareBytes`: what the queue may still take of the free space; negative if it should give some back. */
  #room(): { readonly shareBytes: number; readonly marginBytes: number; readonly spareBytes: number } {
    const totalBytes = this.#disk.totalBytes();
    const freeBytes = this.#disk.freeBytes();
    const shareBytes = diskFractionMax * totalBytes;
    const marginBytes = Math.min(marginBytesMax, shareBytes / 2);
    const keptFreeBytes = freeBytes < Infinity ? Math.min(nearlyFullBytes, totalBytes - freeBytes) : 0;
    return { shareBytes, marginBytes, spareBytes: freeBytes - keptFreeBytes - marginBytes };
  }

  /** How large the backlog can become. Throws the errors of the disk. */
  capacityBytes(): number {
    if (this.failure) return this.#memoryBytesMax;
    const { shareBytes, spareBytes } = this.#room();
    return Math.max(0, Math.min(shareBytes, this.sizeBytes + spareBytes));
  }

  /** Drops the oldest segments until the queue is within its bounds. Returns whether the disk has room for so many more bytes. */
  makeRoom(addedBytes = 0): boolean {
    const { shareBytes, marginBytes, spareBytes } = this.#room();
    const onDisk = this.#segments.filter(({ bytes }) => !bytes);
    let excessBytes = Math.max(this.sizeBytes - shareBytes, -spareBytes) + addedBytes;
    if ((this.#growing?.sizeBytes ?? 0) >= Math.min(segmentBytesMax, marginBytes / 4)) this.#growing = undefined;
    for (const segment of onDisk) {
      // The newest file may use the margin, so a receiver that keeps up loses nothing.
      if (excessBytes <= (segment === onDisk.at(-1) ? marginBytes + addedBytes : 0)) break;
      if (segment === this.#growing) this.#growing = undefined;
      this.release(segment.start + segment.sizeBytes);
      excessBytes -= segment.sizeBytes;
    }
    return excessBytes <= 0;
  }

  /** Removes the finished segments before this position. */
  release(position: number): void {
    for (let oldest; (oldest = this.#segments[0]) && oldest !== this.#growing; this.#segments.shift()) {
      if (oldest.start + oldest.sizeBytes > position) return;
      this.#unsynced.delete(oldest);
      if (!oldest.bytes) this.#removeFile(oldest);
    }
  }

  #removeFile(segment: Segment): void {
    const path = `${queueDirectory}/${nameOf(segment)}`;
    if (this.#disk.exists(path)) this.#disk.removeFile(path);
  }

  sync(): void {
    for (const segment of this.#unsynced) {
      this.#unsynced.delete(segment);
      withFile(this.#disk, nameOf(segment), 'write', (file) => file.sync());
    }
  }

  /** Where the segment after this position begins, and when. The time is undefined if there is none yet. */
  after(position: number): { readonly start: number; readonly firstMs?: number } {
    return this.#segments.find(({ start }) => start > position) ?? { start: this.end };
  }

  /** The latest batches that this process has queued from this position on, newest first. Throws as `read` does. */
  *newestFirst(positionMin: number): Generator<QueuedBatch> {
    let { end } = this;
    for (const start of this.#appendStarts.toReversed()) {
      if (end <= positionMin) return;
      const batches: QueuedBatch[] = [];
      for (let position = start, read; position < end && (read = this.read(position)); position = read.next)
        if (position >= positionMin) batches.push(read.batch);
      yield* batches.toReversed();
      end = start;
    }
  }

  /** Undefined if the batch was dropped or damaged. Throws DISK_UNAVAILABLE, after which it should be read again. */
  read(position: number): ReadBatch | undefined {
    const segment = this.#segments.findLast(({ start }) => start <= position);
    if (!segment) return undefined;
    const { bytes } = segment;
    const at = position - segment.start;
    try {
      const record = bytes
        ? readRecord((offset, count) => bytes.subarray(at + offset, at + offset + count))
        : withFile(this.#disk, nameOf(segment), 'read', (file) =>
            readRecord((offset, count) => bytesAt(file, at + offset, count)),
          );
      return record && { batch: decodeBatch(record.content), next: position + record.sizeBytes };
    } catch (error) {
      if (hasCode(error, 'DISK_IO', 'DISK_NOT_FOUND')) return undefined;
      throw error;
    }
  }
}
