// Reads the WAL of earlier runs into the head, while the node already accepts new writes. It works in short slices, so that writes can run
// between them.
//
// All generations of the WAL that are not in parts yet go into one generation of the head, which is flushed at once. A node that restarts
// often therefore keeps little WAL. If the head is full, it is written to parts, and the replay continues in an empty one. So a WAL of any
// size can be read.
//
// Replaying a record twice is harmless, because samples are a set.
import { hasCode, present, secondMs, TimbalaError } from '../../base/index.ts';
import { type Clock, type Disk, type Log, sleep } from '../../ports/index.ts';
import type { DamageReport, ReplayReport } from '../contracts.ts';
import type { Generation, LiveHead } from '../head/generations.ts';
import { frameTypes, newestLogVersion } from '../log/frame.ts';
import { batchesOf, holdsSamples } from '../log/frame-batches.ts';
import { GenerationReader, type LogFrame, type LogSegment, passOverUnbegun, sizeOf } from '../log/log-reader.ts';
import { type SampleRecord, splitSampleRecord } from '../log/sample-record.ts';
import { keepDamaged, type MissingSegment } from '../log/segment-notes.ts';
import { newerFormat } from '../newer-format.ts';
import { ReplayedSeries } from './replayed-series.ts';

/** After this time, new writes run before the next batch of frames. */
const sliceMs = 10;
const progressIntervalMs = 5 * secondMs;
/** For a single large frame, the replay tries heads of up to this many times the usual size. */
const headSizeMax = 64;

export interface ReplayOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly log: Log;
  readonly ingester: number;
  /** The segments of earlier runs, in order, without generations that are in parts already. */
  readonly segments: readonly LogSegment[];
  /** Segments that should exist but do not. */
  readonly missing: readonly MissingSegment[];
  /** Opens a generation in a separate head. `size`: how many times larger than usual that head is. */
  readonly openGeneration: (number: number, size: number) => Generation;
  /** Freezes a full generation, and resolves when it is in parts and its memory is free. */
  readonly flushPartly: (generation: Generation) => Promise<void>;
  readonly isFull: (generation: Generation) => boolean;
  readonly isClosing: () => boolean;
  /** Called for each batch of samples, while it is staged. Threads may be changing the head, so it may only read. */
  readonly onStaged: (live: LiveHead) => void;
  /** Called with the cells of all samples that clients wrote (Head.stagedCells). */
  readonly onWritten: ((cells: Float64Array) => void) | undefined;
}

interface BatchSort {
  /** Clients wrote its samples. */
  readonly areWritten: boolean;
  /** It defines series. */
  readonly areNew: boolean;
}

export class Replay {
  readonly #options: ReplayOptions;
  #target: Generation | undefined;
  #isTargetEmpty = true;
  /** The head whose staged batch `onStaged` has yet to see. */
  #unnoted: LiveHead | undefined;
  readonly #series: ReplayedSeries;
  #samplesCount = 0;
  #sizeBytes = 0;
  #totalBytes = 0;
  #progressDueMs = 0;
  #lostRowsCount = 0;
  #lastSequence = 0;
  #isCutShort = false;
  readonly #damage: DamageReport[] = [];

  constructor(options: ReplayOptions) {
    this.#options = options;
    this.#series = new ReplayedSeries(options.disk);
  }

  /** The generation that holds the replayed samples, not frozen yet; undefined if there was nothing to replay. */
  get target(): Generation | undefined {
    return this.#target;
  }

  /** The sequence number of the last frame found; 0 if there was none. */
  get lastSequence(): number {
    return this.#lastSequence;
  }

  /** Whether the last frame is not an end frame, because the last run was killed. */
  get isCutShort(): boolean {
    return this.#isCutShort;
  }

  async run(): Promise<ReplayReport> {
    const { disk, segments, clock } = this.#options;
    const startMs = clock.monotonicMs();
    // The highest number, so that its flush removes all these files, even those without samples.
    const highest = segments.at(-1)?.generation;
    if (highest !== undefined) this.#target = this.#options.openGeneration(highest, 1);
    const { begun, damage } = passOverUnbegun(disk, this.#options.ingester, segments);
    this.#damage.push(...damage);
    this.#totalBytes = begun.reduce((sum, { path }) => sum + sizeOf(disk, path), 0);
    this.#progressDueMs = startMs + progressIntervalMs;
    const generations = new Set(begun.map(({ generation }) => generation));
    for (const generation of generations) await this.#replayGeneration(generation, begun);
    this.#noteStaged();
    if (this.#lostRowsCount > 0) this.#reportLostRows();
    for (const { path, framesCount } of this.#options.missing) {
      const known = framesCount > 0 ? ` (its generation had ${framesCount} frames on disk)` : '';
      const text = `this segment is missing; what was written to it is lost, unless it is in data files${known}`;
      this.#damage.push({ file: path, offset: 0, kind: 'corrupt', text });
    }
    return {
      segmentsCount: segments.length,
      seriesCount: this.#series.count,
      samplesCount: this.#samplesCount,
      sizeBytes: this.#sizeBytes,
      durationMs: clock.monotonicMs() - startMs,
      damage: this.#damage,
    };
  }

  async #replayGeneration(generation: number, segments: readonly LogSegment[]): Promise<void> {
    const { disk, ingester, clock } = this.#options;
    const reader = new GenerationReader(disk, ingester, generation, segments);
    this.#series.clear();
    let sliceStartMs = clock.monotonicMs();
    try {
      for (const frames of batchesOf(reader)) {
        await this.#replayBatch(frames);
        const last = present(frames.at(-1), 'frame');
        this.#lastSequence = last.sequence;
        this.#isCutShort = last.type !== frameTypes.end;
        if (clock.monotonicMs() - sliceStartMs < sliceMs) continue;
        this.#logProgress(this.#sizeBytes + reader.readBytes);
        await sleep(clock, 0);
        if (this.#options.isClosing())
          throw new TimbalaError('STORAGE_CLOSED', 'the node stopped while it was reading its WAL');
        sliceStartMs = clock.monotonicMs();
      }
    } finally {
      reader.close();
      this.#sizeBytes += reader.sizeBytes;
      this.#damage.push(...reader.damage);
      for (const { file, kind } of reader.damage) if (kind !== 'torn-tail') keepDamaged(disk, file);
    }
  }

  #logProgress(readBytes: number): void {
    const { clock, log } = this.#options;
    if (clock.monotonicMs() < this.#progressDueMs) return;
    this.#progressDueMs = clock.monotonicMs() + progressIntervalMs;
    log.info('log-replaying', {
      percent: Math.floor((100 * readBytes) / this.#totalBytes),
      sizeBytes: this.#totalBytes,
      seriesCount: this.#series.count,
      samplesCount: this.#samplesCount,
    });
  }

  async #replayBatch(frames: readonly LogFrame[]): Promise<void> {
    for (let size = 1; ;) {
      try {
        this.#apply(frames);
        break;
      } catch (error) {
        if (!hasCode(error, 'HEAD_MEMORY_FULL') || size > headSizeMax) throw error;
        if (frames.length > 1) {
          // A batch is no reason for a larger head. It may have left series in this one.
          this.#isTargetEmpty = false;
          for (const frame of frames) await this.#replayBatch([frame]);
          return;
        }
        // If the frame does not even fit into an empty head, a node with more memory has written it.
        if (this.#isTargetEmpty) size *= 2;
        await this.#continueInNewHead(size);
      }
    }
    this.#isTargetEmpty = false;
    if (this.#target && this.#options.isFull(this.#target)) await this.#continueInNewHead(1);
  }

  async #continueInNewHead(size: number): Promise<void> {
    const full = this.#target;
    if (!full) return;
    this.#noteStaged();
    this.#target = undefined;
    await this.#options.flushPartly(full);
    this.#series.forgetHead();
    this.#target = this.#options.openGeneration(full.number, size);
    this.#isTargetEmpty = true;
  }

  /** Throws LOG_VERSION for a frame of an unknown type. If it were skipped, its data would be lost when the file is removed. */
  #apply(frames: readonly LogFrame[]): void {
    const target = this.#target;
    if (!target) return;
    const records: SampleRecord[] = [];
    const definitions: LogFrame[] = [];
    for (const frame of frames) {
      const { type, payload, place } = frame;
      if (type === frameTypes.series || type === frameTypes.packedSeries) {
        definitions.push(frame);
      } else if (holdsSamples(frame)) {
        records.push(splitSampleRecord(payload));
      } else if (type !== frameTypes.end) {
        throw newerFormat({ kind: 'LOG', path: place.path, found: `a frame of type ${type}`, known: newestLogVersion });
      }
    }
    // A reference means one series in a whole generation, so series may be defined ahead of earlier samples.
    this.#series.define(definitions, target.live.head, () => this.#noteStaged());
    this.#noteStaged();
    const areWritten = frames.some(({ type }) => type === frameTypes.samples);
    if (records.length > 0) this.#append(target, records, { areWritten, areNew: definitions.length > 0 });
  }

  #noteStaged(): void {
    const live = this.#unnoted;
    this.#unnoted = undefined;
    if (live) this.#options.onStaged(live);
  }

  #append({ live, slot }: Generation, records: readonly SampleRecord[], { areWritten, areNew }: BatchSort): void {
    const { head } = live;
    const { refs } = head.decodeRecords(records.map(({ samples }) => samples));
    const lostRowsCount = this.#series.translate(refs, head);
    const bodies = records.flatMap((record) => this.#series.translateBodies(record.bodies));
    if (bodies.length > 0) head.keepBodies(slot, bodies);
    const { onWritten } = this.#options;
    const { appended, duplicates } = head.append(slot, (lanes) => {
      if (areWritten && onWritten) for (const lane of lanes) onWritten(lane.stagedCells());
      this.#unnoted = live;
      // New series are the most work to note. More usually follow, and to register those gives the threads more time than this append.
      if (!areNew) this.#noteStaged();
    });
    this.#samplesCount += appended + duplicates;
    this.#lostRowsCount += lostRowsCount;
  }

  #reportLostRows(): void {
    const text = `${this.#lostRowsCount} rows of samples belong to series whose records were in a damaged frame; they are lost`;
    this.#damage.push({ file: 'log', offset: 0, kind: 'corrupt', text });
  }
}
