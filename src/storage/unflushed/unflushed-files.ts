// The files in unflushed/. Each has the records of series that a flush could not write, within one window of the longest kind. Queries
// can't read them, and warn instead.
//
// A delete or drop is applied to them before MANIFEST may forget it.
import { errorMessage, lowerBound, reportIfBug } from '../../base/index.ts';
import { decodeLabels, SampleBuffer } from '../../model/index.ts';
import type { Disk, Log } from '../../ports/index.ts';
import type { PagesKernel } from '../../wasm/index.ts';
import type { UnreadablePart } from '../contracts.ts';
import { nameOf, namesText, partitionOf, type TimeInterval } from '../part/index.ts';
import type { UnflushedEntry } from '../protocol.ts';
import type { DeletedIntervals, Deletions } from '../reader/deletions.ts';
import { StateFiles } from '../state/state-files.ts';
import { maskSamples } from '../tombstones.ts';
import { alignedWindow, type Window, windowWidthsMs } from '../windows.ts';
import { decodeRecords, encodeRecords, type Records, type UnflushedSeries } from './records.ts';

export const unflushedDirectory = 'unflushed';
/** Operators name these files like parts, so their numbers lie far from those of parts. */
const firstId = 800_000_000_001;
/** The catalog names so many series of a file. With more, all queries of its time warn. */
const namedSeriesMax = 100;

export interface UnflushedFile extends UnreadablePart, UnflushedEntry {
  readonly tombstoneSeq: number;
  readonly sizeBytes: number;
  readonly partitions: readonly number[];
}

export interface UnflushedFilesOptions {
  readonly disk: Disk;
  readonly log: Log;
  readonly kernel: PagesKernel;
  readonly onFatal: (error: unknown) => void;
}

export class UnflushedFiles {
  readonly #options: UnflushedFilesOptions;
  readonly #files: StateFiles;
  readonly #known = new Map<number, UnflushedFile>();
  #nextId: number;

  constructor(options: UnflushedFilesOptions) {
    this.#options = options;
    this.#files = new StateFiles(options.disk, options.onFatal, unflushedDirectory);
    const ids = this.#files.names().map(Number).filter(Number.isInteger);
    this.#nextId = Math.max(firstId, ...ids.map((id) => id + 1));
    for (const id of ids) {
      try {
        const bytes = this.bytesOf(id);
        this.#note(id, decodeRecords(bytes), bytes.length);
      } catch (error) {
        reportIfBug(error);
        options.log.error('unflushed-not-read', { file: `${unflushedDirectory}/${id}`, reason: errorMessage(error) });
      }
    }
  }

  get all(): UnflushedFile[] {
    return [...this.#known.values()];
  }

  /** Throws the errors of StateFiles.load. */
  bytesOf(id: number): Uint8Array<ArrayBuffer> {
    return this.#files.load(String(id)) ?? encodeRecords({ tombstoneSeq: 0, series: [] });
  }

  /** Saves records durably, without what `deleted` hides. Returns the numbers of their files. */
  add(bytes: Uint8Array, deleted: DeletedIntervals, tombstoneSeq: number): number[] {
    const byWindow = new Map<number, UnflushedSeries[]>();
    for (const { labelBytes, samples } of this.#without(decodeRecords(bytes).series, deleted)) {
      for (let from = 0; from < samples.count;) {
        const { startMs, endMs } = alignedWindow(samples.timestampsMs[from] as number, windowWidthsMs.length - 1);
        const some = samplesWithin(samples, { startMs, endMs: endMs - 1 });
        byWindow.set(startMs, byWindow.get(startMs) ?? []);
        byWindow.get(startMs)?.push({ labelBytes, samples: some });
        from += some.count;
      }
    }
    return Array.from(byWindow.values(), (series) => this.#save(this.#nextId++, { tombstoneSeq, series }));
  }

  /** Removes what deletes and drops hide. With `areHorizonsNew`, also in files that have applied all numbered ones. */
  apply(deletions: Deletions, tombstoneSeq: number, areHorizonsNew = false): void {
    for (const file of this.all) {
      if (file.tombstoneSeq >= tombstoneSeq && !areHorizonsNew) continue;
      const series = this.#without(decodeRecords(this.bytesOf(file.id)).series, deletions.ofPart(file));
      if (file.tombstoneSeq < tombstoneSeq || samplesCountOf(series) < file.samplesCount)
        this.#save(file.id, { tombstoneSeq, series });
    }
  }

  /** Removes the series of all other partitions, and the file if none is left. */
  keepOnly(id: number, partitions: readonly number[]): void {
    const { series, tombstoneSeq } =
      partitions.length > 0 ? decodeRecords(this.bytesOf(id)) : { series: [], tombstoneSeq: 0 };
    const kept = new Set(partitions);
    this.#save(id, {
      tombstoneSeq,
      series: series.filter(({ labelBytes }) => kept.has(this.#partitionOf(labelBytes))),
    });
  }

  #partitionOf(labelBytes: Uint8Array): number {
    return partitionOf(this.#options.kernel.fingerprint(labelBytes));
  }

  #without(series: readonly UnflushedSeries[], deleted: DeletedIntervals): UnflushedSeries[] {
    for (const { labelBytes, samples } of series)
      maskSamples(
        samples,
        0,
        deleted?.(this.#options.kernel.fingerprint(labelBytes).slice(), () => decodeLabels(labelBytes)) ?? [],
      );
    return series.filter(({ samples }) => samples.count > 0);
  }

  #save(id: number, records: Records): number {
    const { disk } = this.#options;
    if (records.series.length > 0) {
      const bytes = encodeRecords(records);
      this.#files.save(String(id), bytes);
      this.#note(id, records, bytes.length);
    } else {
      if (disk.exists(`${unflushedDirectory}/${id}`)) disk.removeFile(`${unflushedDirectory}/${id}`);
      disk.syncDirectory(unflushedDirectory);
      this.#known.delete(id);
    }
    return id;
  }

  #note(id: number, { tombstoneSeq, series }: Records, sizeBytes: number): void {
    const minTimeMs = series.reduce((min, { samples }) => Math.min(min, samples.timestampsMs[0] as number), Infinity);
    const maxTimeMs = series.reduce(
      (max, { samples }) => Math.max(max, samples.timestampsMs[samples.count - 1] as number),
      -Infinity,
    );
    const { startMs, endMs } = windowWidthsMs
      .map((_, level) => alignedWindow(minTimeMs, level))
      .find((window) => maxTimeMs < window.endMs) as Window;
    const labelBytes = series.map((each) => each.labelBytes);
    this.#known.set(id, {
      id,
      startMs,
      endMs,
      minTimeMs,
      maxTimeMs,
      samplesCount: samplesCountOf(series),
      cause: 'unflushed',
      reason: `${series.length} series could not be written to a data file${namesText(labelBytes.slice(0, 4).map(nameOf))}`,
      tombstoneSeq,
      sizeBytes,
      partitions: [...new Set(labelBytes.map((bytes) => this.#partitionOf(bytes)))],
      labelBytes: series.length <= namedSeriesMax ? labelBytes.map((bytes) => new Uint8Array(bytes)) : undefined,
    });
  }
}

const samplesCountOf = (series: readonly UnflushedSeries[]): number =>
  series.reduce((sum, { samples }) => sum + samples.count, 0);

/** A copy, with the same bodies. */
export function samplesWithin(samples: SampleBuffer, { startMs, endMs }: TimeInterval): SampleBuffer {
  const from = lowerBound(samples.timestampsMs, startMs, 0, samples.count);
  const to = lowerBound(samples.timestampsMs, endMs + 1, from, samples.count);
  const some = new SampleBuffer(to - from);
  some.timestampsMs.set(samples.timestampsMs.subarray(from, to));
  some.values.set(samples.values.subarray(from, to));
  some.count = to - from;
  some.bodies = samples.bodies;
  return some;
}
