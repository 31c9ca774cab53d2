// Writes an ingester's WAL with group commit: while one group of frames is written and synced, the next group collects. The sequence
// number, offset and checksum of a frame are fixed when it is appended.
//
// Invariants:
// - Only one write or sync runs at a time.
// - A frame is only written when every frame before it is durable.
// - The name and the header of a new segment are durable before its first frame is written.
//
// A failed write ends the generation, and so does the removal of its file: its waiting frames fail, and the ingester begins a new
// generation (`onGenerationFailed`). A failed sync is fatal, and the process must end.
//
// The writer regularly stores in the segment's header how far its frames are durable. This shows later if the file was cut.
//
// Buffers: `append` copies payloads; the buffer of a group belongs to the disk from the write to the end of the sync.
//
// These rules tell a torn tail from damage. If a later group could be written before an earlier one is durable, a power failure could leave
// a hole before valid frames, which a replay would have to report as lost samples. A failed sync is not repeated, because Linux may have
// dropped the pages and would then report success.
import { assert, discard, errorMessage, hasCode, reportIfBug, secondMs, TimbalaError } from '../../base/index.ts';
import type { Clock, Disk, DiskFile, Random } from '../../ports/index.ts';
import {
  encodeSegmentHeader,
  firstSequence,
  FrameCodec,
  frameHeaderBytes,
  frameTypes,
  type LogVersion,
  segmentHeaderBytes,
  seedOf,
  type SegmentHeader,
  segmentPath,
} from './frame.ts';
import { noteProgress, noteSegments } from './segment-notes.ts';
import { packSeries } from './series-record.ts';

export interface LogWriterOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly random: Random;
  readonly ingester: number;
  /** When a segment reaches this size, a new one is begun. */
  readonly segmentBytesMax: number;
  /** How long a group may wait for more requests, if several arrived together before. */
  readonly lingerMs: number;
  /** Called when a sync failed. It is then unknown what is on disk, so the process must end. */
  readonly onFatal: (error: unknown) => void;
  /** Called when a write failed. The ingester then begins another generation. */
  readonly onGenerationFailed: (generation: number, error: unknown) => void;
}

interface Segment {
  readonly file: DiskFile;
  readonly codec: FrameCodec;
  readonly header: SegmentHeader;
  readonly generation: number;
  endOffset: number;
  /** No more frames will be added. The file is closed when its last group is durable. */
  finished: boolean;
}

interface Group {
  readonly segment: Segment;
  readonly offset: number;
  bytes: Uint8Array<ArrayBuffer>;
  length: number;
  lastSequence: number;
  readonly waiters: { resolve(): void; reject(error: unknown): void }[];
}

/** Longest time until the header shows which frames are durable. */
const noteDelayMs = secondMs;
const groupBytesInitial = 64 * 1024;
/**
 * Groups up to this size are written synchronously. That only copies them to the system's memory, which is faster than passing them to
 * another thread. The sync waits for the disk, so it always runs in another thread.
 */
const groupBytesWrittenHere = 64 * 1024;
/** Buffers up to this size are reused for later groups. */
const groupBytesKept = 4 * 1024 * 1024;

export class LogWriter {
  readonly #options: LogWriterOptions;
  readonly #groups: Group[] = [];
  readonly #spareBuffers: Uint8Array<ArrayBuffer>[] = [];
  #segment: Segment | undefined;
  #segmentNumber = 0;
  #sequence = 0;
  #durable = 0;
  #running = false;
  #inFlight: Group | undefined;
  /** Number of writers that waited for the last group. */
  #lastWaitersCount = 0;
  /** Set while the next group waits for more writers. */
  #endLinger: (() => void) | undefined;
  #fatal: TimbalaError | undefined;
  #isNoteDue = false;
  /** Size of all segments of the present generation. */
  generationBytes = 0;
  /** The part of them that defines series. */
  seriesBytes = 0;
  /** Bytes that were appended and are not durable yet. */
  pendingBytes = 0;
  commitsTotal = 0;
  commitSeconds = 0;

  constructor(options: LogWriterOptions) {
    this.#options = options;
  }

  /** The sequence number of the newest durable frame; 0 until there is one. */
  get durable(): number {
    return this.#durable;
  }

  /** Begins a generation. When this returns, its first segment and the name of that file are durable. Throws disk errors. */
  beginGeneration(generation: number, version: LogVersion = 1): void {
    this.#finishSegment();
    ensureLogDirectory(this.#options.disk);
    this.#segmentNumber = 0;
    this.#segment = this.#createSegment(generation, 0, version);
    this.#sequence = firstSequence(generation);
    this.generationBytes = segmentHeaderBytes;
    this.seriesBytes = 0;
  }

  #createSegment(generation: number, segment: number, version: LogVersion): Segment {
    const { disk, random, ingester } = this.#options;
    const id = new Uint8Array(8);
    random.fill(id);
    const fileId = new DataView(id.buffer).getBigUint64(0, true);
    const header = { version, fileId, generation, ingester, segment, durable: this.#durable };
    const path = segmentPath(generation, ingester, segment);
    const file = disk.open(path, 'create');
    try {
      file.write(encodeSegmentHeader(header), 0);
    } catch (error) {
      file.close();
      this.#removeUnbegun(path);
      throw error;
    }
    try {
      file.sync();
      disk.syncDirectory('log');
    } catch (cause) {
      throw this.#failSync(path, cause);
    }
    noteSegments(disk, ingester);
    const codec = new FrameCodec(seedOf(fileId));
    return { file, codec, header, generation, endOffset: segmentHeaderBytes, finished: false };
  }

  /** A full disk refuses many writes, and each would leave a file behind. */
  #removeUnbegun(path: string): void {
    try {
      this.#options.disk.removeFile(path);
    } catch (error) {
      reportIfBug(error);
      // The caller gets the first error, and the replay skips files without frames.
    }
  }

  #finishSegment(): void {
    const segment = this.#segment;
    this.#segment = undefined;
    if (!segment) return;
    segment.finished = true;
    if (!this.#groups.some((group) => group.segment === segment)) this.#closeSegment(segment);
  }

  #closeSegment(segment: Segment): void {
    this.#noteDurable(segment);
    segment.file.close();
  }

  /**
   * Stores in the header, and in a file beside the segments, which frames are on disk. This is not synced: after a crash, an older number
   * is still true. It is only needed to recognize files that were cut or replaced.
   */
  #noteDurable({ file, header }: Segment): void {
    const { disk, ingester } = this.#options;
    noteProgress(disk, ingester, { durable: this.#durable });
    try {
      file.write(encodeSegmentHeader({ ...header, durable: this.#durable }), 0);
    } catch (error) {
      reportIfBug(error);
      // If the disk has a problem, the next write of frames reports it.
    }
  }

  #scheduleNote(): void {
    if (this.#isNoteDue) return;
    this.#isNoteDue = true;
    this.#options.clock.setTimer(noteDelayMs, () => {
      this.#isNoteDue = false;
      if (this.#segment && !this.#fatal) this.#noteDurable(this.#segment);
    });
  }

  /** Adds a frame to the present generation. Throws LOG_FAILED if there is none, and disk errors if a new segment cannot be created. */
  append(type: number, payload: Uint8Array): void {
    const group = this.#gatheringGroup();
    const { segment } = group;
    const at = group.length;
    this.#reserve(group, frameHeaderBytes + payload.length);
    group.bytes.set(payload, at + frameHeaderBytes);
    group.length += frameHeaderBytes + payload.length;
    group.lastSequence = ++this.#sequence;
    segment.codec.seal(group.bytes, at, segment.endOffset, {
      type,
      generation: segment.generation,
      ingester: this.#options.ingester,
      sequence: group.lastSequence,
      durable: this.#durable,
      payloadBytes: payload.length,
    });
    segment.endOffset += frameHeaderBytes + payload.length;
    this.generationBytes += frameHeaderBytes + payload.length;
    this.pendingBytes += frameHeaderBytes + payload.length;
  }

  /** Adds a series record, compressed if the version of the generation allows it. Throws what `append` throws. */
  appendSeries(record: Uint8Array): void {
    const packed = this.#segment?.header.version === 2 ? packSeries(record) : undefined;
    this.append(packed ? frameTypes.packedSeries : frameTypes.series, packed ?? record);
    this.seriesBytes += frameHeaderBytes + (packed ?? record).length;
  }

  /** Resolves when every frame appended so far is durable. Rejects with LOG_FAILED or DISK_FULL if one of them cannot be written. */
  commit(): Promise<void> {
    const group = this.#groups.at(-1);
    if (this.#fatal) return Promise.reject(this.#fatal);
    if (!group) return Promise.resolve();
    const durable = new Promise<void>((resolve, reject) => group.waiters.push({ resolve, reject }));
    this.#schedule();
    if (group.waiters.length >= this.#lastWaitersCount) this.#endLinger?.();
    return durable;
  }

  /** Closes the generation, with an end frame unless it is empty. Resolves when all its frames are durable. */
  endGeneration(): Promise<void> {
    if (!this.#segment) return Promise.resolve();
    // An end frame alone would raise the position of a WAL that was restored from a snapshot, before any peer has checked it.
    if (this.generationBytes > segmentHeaderBytes) this.append(frameTypes.end, new Uint8Array(0));
    const durable = this.commit();
    this.#finishSegment();
    return durable;
  }

  #gatheringGroup(): Group {
    if (this.#fatal) throw this.#fatal;
    const last = this.#groups.at(-1);
    if (last !== undefined && last !== this.#inFlight && !last.segment.finished) return last;
    if (!this.#segment) throw new TimbalaError('LOG_FAILED', 'no WAL is open; send the samples again');
    const segment =
      this.#segment.endOffset < this.#options.segmentBytesMax ? this.#segment : this.#rollSegment(this.#segment);
    const bytes = this.#spareBuffers.pop() ?? new Uint8Array(groupBytesInitial);
    const group = { segment, offset: segment.endOffset, bytes, length: 0, lastSequence: this.#sequence, waiters: [] };
    this.#groups.push(group);
    return group;
  }

  #rollSegment(full: Segment): Segment {
    try {
      const segment = this.#createSegment(full.generation, this.#segmentNumber + 1, full.header.version);
      this.#finishSegment();
      this.#segmentNumber++;
      this.#segment = segment;
      this.generationBytes += segmentHeaderBytes;
      return segment;
    } catch (error) {
      reportIfBug(error);
      throw this.#failGeneration(full.generation, error);
    }
  }

  #reserve(group: Group, count: number): void {
    if (group.length + count <= group.bytes.length) return;
    // A power of two, so that the buffer only exceeds `groupBytesKept` if the group does.
    const grown = new Uint8Array(2 ** Math.ceil(Math.log2(group.length + count)));
    grown.set(group.bytes.subarray(0, group.length));
    discard(group.bytes);
    group.bytes = grown;
  }

  #schedule(): void {
    if (this.#running) return;
    this.#running = true;
    void this.#commitGroups();
  }

  /** Waits until as many writers have come as the last group had, but only for a moment. So a single writer never waits. */
  async #linger(): Promise<void> {
    const { clock, lingerMs } = this.#options;
    if (this.#lastWaitersCount <= 1) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = clock.setTimer(lingerMs, resolve);
    this.#endLinger = resolve;
    await promise;
    this.#endLinger = undefined;
    timer.cancel();
  }

  async #commitGroups(): Promise<void> {
    const { clock } = this.#options;
    await this.#linger();
    for (let group = this.#groups[0]; group; group = this.#groups[0]) {
      this.#inFlight = group;
      const startMs = clock.monotonicMs();
      if ((await this.#write(group)) && (await this.#sync(group)) && this.#isNamed(group)) {
        this.#finishGroup(group);
        this.commitSeconds += (clock.monotonicMs() - startMs) / 1000;
      }
      this.#inFlight = undefined;
    }
    this.#running = false;
  }

  #finishGroup(group: Group): void {
    assert(group.lastSequence > this.#durable, 'sequence numbers rise');
    this.#durable = group.lastSequence;
    this.#groups.shift();
    this.#lastWaitersCount = group.waiters.length;
    this.commitsTotal++;
    this.#release(group);
    this.#scheduleNote();
    for (const { resolve } of group.waiters) resolve();
  }

  async #write(group: Group): Promise<boolean> {
    const bytes = group.bytes.subarray(0, group.length);
    const { file } = group.segment;
    try {
      if (bytes.length <= groupBytesWrittenHere) file.write(bytes, group.offset);
      else await file.writeAsync([bytes], group.offset);
      return true;
    } catch (error) {
      reportIfBug(error);
      this.#failGeneration(group.segment.generation, error, group);
      return false;
    }
  }

  async #sync(group: Group): Promise<boolean> {
    try {
      await group.segment.file.syncAsync();
      return true;
    } catch (cause) {
      reportIfBug(cause);
      this.#failSync(group.segment.file.path, cause);
      return false;
    }
  }

  /** The next start would not find frames in a file that somebody has removed. */
  #isNamed(group: Group): boolean {
    const { file, generation } = group.segment;
    try {
      if (!file.hasItsName())
        throw new TimbalaError('DISK_NOT_FOUND', `${file.path} was removed while the node wrote to it`);
      return true;
    } catch (error) {
      reportIfBug(error);
      this.#failGeneration(generation, error, group);
      return false;
    }
  }

  #failSync(path: string, cause: unknown): TimbalaError {
    const fatal = new TimbalaError('LOG_SYNC_FAILED', `${path} could not be synced; the process must exit`, { cause });
    this.#fatal = fatal;
    for (const { waiters } of this.#groups.splice(0)) for (const { reject } of waiters) reject(fatal);
    this.#options.onFatal(fatal);
    return fatal;
  }

  // Fails all waiting frames of the generation, because their numbers and offsets follow the missing ones. If a new segment caused the
  // failure, the group that is being written is not affected and continues.
  #failGeneration(generation: number, cause: unknown, failing?: Group): TimbalaError {
    const failure = logFailure(cause);
    const failed = this.#groups.filter(
      (group) => group.segment.generation === generation && (group === failing || group !== this.#inFlight),
    );
    this.#groups.splice(0, this.#groups.length, ...this.#groups.filter((group) => !failed.includes(group)));
    if (this.#segment?.generation === generation) this.#finishSegment();
    for (const group of failed) {
      this.#release(group);
      for (const { reject } of group.waiters) reject(failure);
    }
    this.#options.onGenerationFailed(generation, cause);
    return failure;
  }

  #release(group: Group): void {
    this.pendingBytes -= group.length;
    if (group.bytes.length <= groupBytesKept && this.#spareBuffers.length < 2) this.#spareBuffers.push(group.bytes);
    else discard(group.bytes);
    const { segment } = group;
    if (segment.finished && !this.#groups.some((other) => other.segment === segment)) this.#closeSegment(segment);
  }
}

/** The error that clients get if the WAL could not be written. */
export function logFailure(cause: unknown): TimbalaError {
  const consequence = 'nothing was acknowledged, send the samples again';
  return hasCode(cause, 'DISK_FULL')
    ? new TimbalaError('DISK_FULL', `the disk has no room for the WAL; ${consequence}`, { cause })
    : new TimbalaError('LOG_FAILED', `the WAL could not be written (${errorMessage(cause)}); ${consequence}`, {
        cause,
      });
}

export function ensureLogDirectory(disk: Disk): void {
  if (disk.exists('log')) return;
  disk.makeDirectory('log');
  disk.syncDirectory('.');
}
