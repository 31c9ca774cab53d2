// Reads the WAL of earlier runs into the head, while the node already accepts new writes. It works in short slices, so that writes can run
// between them.
//
// All generations of the WAL that are not in parts yet go into one generation of the head, which is flushed at once. A node that restarts
// often therefore keeps little WAL. If the head is full, it is written to parts, and the replay continues in an empty one. So a WAL of any
// size can be read.
//
// Replaying a record twice is harmless, because samples are a set.
import { hasCode, TimbalaError } from '../../base/index.ts';
import { type Clock, type Disk, sleep } from '../../ports/index.ts';
import type { DamageReport, ReplayReport } from '../contracts.ts';
import type { Generation, LiveHead } from '../head/generations.ts';
import { frameTypes, newestLogVersion } from '../log/frame.ts';
import { GenerationReader, type LogFrame, type LogSegment, passOverUnbegun } from '../log/log-reader.ts';
import { splitSampleRecord } from '../log/sample-record.ts';
import { keepDamaged, type MissingSegment } from '../log/segment-notes.ts';
import { newerFormat } from '../newer-format.ts';
import { ReplayedSeries } from './replayed-series.ts';

/** The longest time for which a slice delays new writes. */
const sliceMs = 10;
/** For a single large frame, the replay tries heads of up to this many times the usual size. */
const headSizeMax = 64;

export interface ReplayOptions {
  readonly disk: Disk;
  readonly clock: Clock;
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
  /** Called for each record of samples, while they are staged. */
  readonly onAppended: (live: LiveHead) => void;
  /** Called for each record of samples that clients wrote, with its cells (Head.stagedCells). */
  readonly onWritten?: (cells: Float64Array) => void;
}

export class Replay {
  readonly #options: ReplayOptions;
  #target: Generation | undefined;
  #isTargetEmpty = true;
  readonly #series: ReplayedSeries;
  #samplesCount = 0;
  #sizeBytes = 0;
  #lostRowsCount = 0;
  #lastSequence = 0;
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

  async run(): Promise<ReplayReport> {
    const { disk, segments, clock } = this.#options;
    const startMs = clock.monotonicMs();
    // The highest number, so that its flush removes all these files, even those without samples.
    const highest = segments.at(-1)?.generation;
    if (highest !== undefined) this.#target = this.#options.openGeneration(highest, 1);
    const { begun, damage } = passOverUnbegun(disk, this.#options.ingester, segments);
    this.#damage.push(...damage);
    const generations = new Set(begun.map(({ generation }) => generation));
    for (const generation of generations) await this.#replayGeneration(generation, begun);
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
      for (let frame = reader.next(); frame; frame = reader.next()) {
        await this.#replayFrame(frame);
        this.#lastSequence = frame.sequence;
        if (clock.monotonicMs() - sliceStartMs < sliceMs) continue;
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

  async #replayFrame(frame: LogFrame): Promise<void> {
    // The frame's bytes belong to the reader. They stay valid, because nothing reads the next frame during this loop.
    for (let size = 1; ;) {
      try {
        this.#applyFrame(frame);
        break;
      } catch (error) {
        if (!hasCode(error, 'HEAD_MEMORY_FULL') || size > headSizeMax) throw error;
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
    this.#target = undefined;
    await this.#options.flushPartly(full);
    this.#series.forgetHead();
    this.#target = this.#options.openGeneration(full.number, size);
    this.#isTargetEmpty = true;
  }

  /** Throws LOG_VERSION for a frame of an unknown type. If it were skipped, its data would be lost when the file is removed. */
  #applyFrame(frame: LogFrame): void {
    const target = this.#target;
    if (!target) return;
    const { head } = target.live;
    const { type, payload, place } = frame;
    if (type === frameTypes.series || type === frameTypes.packedSeries) {
      this.#series.define(frame, head);
    } else if (type === frameTypes.samples || type === frameTypes.copiedSamples) {
      const { samples, bodies } = splitSampleRecord(payload);
      const { refs } = head.decodeSamples(samples);
      const lostRowsCount = this.#series.translate(refs, head);
      if (type === frameTypes.samples) this.#options.onWritten?.(head.stagedCells());
      if (bodies.length > 0) head.keepBodies(target.slot, this.#series.translateBodies(bodies));
      const { appended, duplicates } = head.append(target.slot);
      this.#options.onAppended(target.live);
      this.#samplesCount += appended + duplicates;
      this.#lostRowsCount += lostRowsCount;
    } else if (type !== frameTypes.end) {
      throw newerFormat({ kind: 'LOG', path: place.path, found: `a frame of type ${type}`, known: newestLogVersion });
    }
  }

  #reportLostRows(): void {
    const text = `${this.#lostRowsCount} rows of samples belong to series whose records were in a damaged frame; they are lost`;
    this.#damage.push({ file: 'log', offset: 0, kind: 'corrupt', text });
  }
}
