// For tests of runs: an origin whose samples a test sets directly. Its pieces are real parts.
import { SimDisk } from '../../sim/disk.ts';
import { SimRandom } from '../../sim/random.ts';
import { dayMs, present, runWithoutPause } from '../base/index.ts';
import { type Digest, encodeLabels, Labels, type LocalShare, localShareOf, type PieceWindow } from '../model/index.ts';
import type { ObjectStore } from '../ports/index.ts';
import { filesOfPart } from '../storage/index.ts';
import { PartWriter } from '../storage/part/index.ts';
import { bitsOf, fillBuffer, kernel, type PlainSeries, sourceOf, testOptions } from '../storage/part/test-support.ts';
import { readFile } from '../storage/read-file.ts';
import { catalogWindow, levelOfWindow } from '../storage/windows.ts';
import type {
  OpenSpan,
  OriginFacts,
  ReadablePiece,
  Recalled,
  RunNews,
  RunningOrigin,
  SpanTotals,
} from './contracts.ts';
import { type BackupOptions, type BackupResult, runBackup } from './run.ts';
import type { ScratchPorts } from './copied-span.ts';
import { addDigests, noSamples, overlapMs, spanName } from './spans.ts';

/** The start of a window of 32 days: 2026-01-27. */
export const borderMs = 640 * 32 * dayMs;

const random = new SimRandom(1);

export const scratch = (): ScratchPorts => ({ disk: new SimDisk(), kernel });

export class TestOrigin implements RunningOrigin {
  readonly place = 'the test';
  id = 'a'.repeat(32);
  time = borderMs + 3.5 * dayMs;
  /** How far the clock of the node that is asked is ahead of `time`. */
  aheadMs = 0;
  retainedFromMs = -Infinity;
  deletes: OriginFacts['deletes'] = [];
  warnings: readonly string[] = [];
  /** Spans before this time come from one owner. Later ones come twice, as they do while copies may differ. */
  cleanUntilMs = Infinity;
  /** The names of the spans whose totals were asked for, with their days. */
  readonly asked: string[] = [];
  openCount = 0;
  /** In these, only the series of the job `late` can be read. */
  unreadable: readonly PieceWindow[] = [];
  selectorHorizonMs = -Infinity;
  readonly places = new Set<string>();
  /** Set for a single node. */
  runsCount: number | undefined;
  readonly #series = new Map<string, { readonly labels: Labels; readonly values: Map<number, number> }>();

  nowMs(): number {
    return this.time;
  }

  /** Without a value, deletes the sample. */
  set(pairs: Record<string, string>, timeMs: number, value: number | undefined): void {
    const labels = Labels.of(pairs);
    const series = this.#series.get(labels.key()) ?? { labels, values: new Map() };
    this.#series.set(labels.key(), series);
    if (value === undefined) series.values.delete(timeMs);
    else series.values.set(timeMs, value);
  }

  /** Three series, one of them an own metric, with four samples in each of these days after `borderMs`, as far as they have come. */
  fill(days: readonly number[]): this {
    for (const timeMs of days.flatMap((day) => [0, 0.25, 0.4, 0.99].map((share) => borderMs + (day + share) * dayMs))) {
      if (timeMs > this.time) continue;
      for (const job of ['a', 'b', 'timbala']) this.set({ __name__: 'up', job }, timeMs, (timeMs % 1000) + job.length);
    }
    return this;
  }

  /** Takes a second. */
  backUp(objects: ObjectStore, options: Partial<BackupOptions> = {}): Promise<BackupResult> {
    this.time += 1000;
    const clock = { monotonicMs: () => this.time };
    return runBackup({ origin: this, objects, clock, random, warn: () => undefined, ...options });
  }

  async facts(): Promise<OriginFacts> {
    const timesMs = [...this.#series.values()].flatMap(({ values }) => [...values.keys()]);
    const windows = new Map(
      timesMs.map((timeMs) => catalogWindow(timeMs, this.time)).map((each) => [each.startMs, each]),
    );
    const nowMs = this.time + this.aheadMs;
    const { id, retainedFromMs, selectorHorizonMs, deletes, unreadable } = this;
    const sized = Array.from(windows.values(), ({ startMs, endMs }) => ({ startMs, endMs, sizeBytes: 100 }));
    return {
      id,
      nowMs,
      retainedFromMs,
      selectorHorizonMs,
      deletes,
      areDeletesSettled: true,
      windows: sized,
      unreadable,
    };
  }

  #isUnreadable(span: PieceWindow): boolean {
    return this.unreadable.some((window) => overlapMs(window, span) > 0);
  }

  #within({ startMs, endMs }: PieceWindow): PlainSeries[] {
    const fromMs = Math.max(startMs, this.retainedFromMs);
    const all = Array.from(this.#series.values(), ({ labels, values }) => ({
      labels,
      samples: [...values]
        .filter(([timeMs]) => timeMs >= fromMs && timeMs < endMs)
        .filter(
          ([timeMs]) => labels.get('job') === 'late' || !this.#isUnreadable({ startMs: timeMs, endMs: timeMs + 1 }),
        )
        .sort(([a], [b]) => a - b)
        .map(([timeMs, value]) => [timeMs, bitsOf(value)] as const),
    }));
    return all.filter(({ samples }) => samples.length > 0).sort((a, b) => Labels.compare(a.labels, b.labels));
  }

  async totalOf(span: PieceWindow, of: keyof SpanTotals): Promise<Digest | undefined> {
    this.asked.push(`${spanName(span)} +${Math.floor((span.endMs - span.startMs) / dayMs)}`);
    return span.endMs <= this.cleanUntilMs && !this.#isUnreadable(span) ? this.totalsOf(span)[of] : undefined;
  }

  totalsOf(span: PieceWindow): SpanTotals {
    const series = this.#within(span);
    const sumOf = (some: readonly PlainSeries[]): Digest => some.map(digestOf).reduce(addDigests, noSamples);
    const shareOf = (share: LocalShare): Digest => sumOf(series.filter(({ labels }) => localShareOf(labels) === share));
    return { all: sumOf(series), own: shareOf('own'), rules: shareOf('rules') };
  }

  async open(span: PieceWindow): Promise<OpenSpan> {
    const series = this.#within(span);
    const isClean = span.endMs <= this.cleanUntilMs;
    const shares = isClean ? [series.slice(0, 1), series.slice(1)] : [series, series.slice(1)];
    const pieces = shares.filter((share) => share.length > 0).map((share) => pieceOf(span, share));
    this.openCount++;
    const release = async (): Promise<void> => void this.openCount--;
    const warnings = this.#isUnreadable(span) ? ['objects are missing'] : this.warnings;
    return { pieces, totals: isClean ? this.totalsOf(span) : undefined, warnings, release };
  }

  async remember({ place, runsCount = 0 }: RunNews): Promise<Recalled> {
    if (place !== undefined) this.places.add(place);
    if (this.runsCount === undefined) return { places: [...this.places], deletes: [] };
    this.runsCount = Math.max(this.runsCount, runsCount);
    return { places: [...this.places], deletes: [], runsCount: this.runsCount };
  }

  async documents(): Promise<Uint8Array> {
    return new Uint8Array();
  }

  async metadata(): Promise<Uint8Array> {
    return Uint8Array.of(1, 0);
  }
}

function digestOf(series: PlainSeries): Digest {
  const { timestampsMs, values, count } = fillBuffer(series);
  const fingerprint = kernel.fingerprint(encodeLabels(series.labels)).slice();
  return { samplesCount: count, sum: kernel.digestOf(fingerprint, timestampsMs, values, count) };
}

function pieceOf(span: PieceWindow, series: readonly PlainSeries[]): ReadablePiece {
  const disk = new SimDisk();
  const options = { ...testOptions, ...span, level: levelOfWindow(span) };
  runWithoutPause(new PartWriter(disk, 'part', options, kernel).writeAll(sourceOf(series)));
  const files = filesOfPart('part').map((path) => readFile(disk, path));
  return {
    fileSizes: files.map(({ length }) => length),
    read: async ({ file, offset, sizeBytes }) => present(files[file], 'a file').slice(offset, offset + sizeBytes),
  };
}
