// The rollups of a series whose samples come from several sources: parts, nodes, or its floats and histograms. A rollup
// of one source holds for the whole series if no other source has a sample in its time.
import { type ClosedInterval, type RolledUp, rollupAt, type RollupField, Rollups } from './rollups.ts';
import { SampleBuffer } from './samples.ts';

/** Where a source has samples, stale markers included: a run for each rollup, and one for each sample in a hole. */
export class SampleRuns {
  readonly #firstsMs: number[] = [];
  readonly #lastsMs: number[] = [];
  readonly #gapsMinMs: number[] = [];
  /** The first run that does not end before the last question's start. */
  #next = 0;

  /** Reads the holes of `rollups`, which are those of `source`, into `scratch`. */
  constructor(source: RolledUp, rollups: Rollups, range: ClosedInterval, scratch: SampleBuffer) {
    rollups.visit(
      range,
      (hole) => {
        source.read(scratch, hole);
        const timesMs = Array.from(scratch.timestampsMs.subarray(0, scratch.count));
        const all = scratch.histograms
          ? timesMs.concat(scratch.histograms.timestampsMs).sort((a, b) => a - b)
          : timesMs;
        for (const timeMs of all) this.#add(timeMs, timeMs, Infinity);
      },
      (first, end) => {
        for (let i = first; i < end; i++) {
          const gapMinMs = rollups.get(i, rollupAt.count) > 1 ? rollups.get(i, rollupAt.gapMinMs) : Infinity;
          this.#add(rollups.get(i, rollupAt.firstMs), rollups.get(i, rollupAt.lastMs), gapMinMs);
        }
      },
    );
  }

  #add(firstMs: number, lastMs: number, gapMinMs: number): void {
    this.#firstsMs.push(firstMs);
    this.#lastsMs.push(lastMs);
    this.#gapsMinMs.push(gapMinMs);
  }

  /** False if there is no sample from `startMs` to `endMs`. */
  mayHold(startMs: number, endMs: number): boolean {
    return (this.#firstsMs[this.#seek(startMs)] ?? Infinity) <= endMs;
  }

  /** No sample from `startMs` to `endMs` is closer than this to one of its neighbours. */
  gapMinMs(startMs: number, endMs: number): number {
    const firstsMs = this.#firstsMs;
    const lastsMs = this.#lastsMs;
    let leastMs = Infinity;
    for (let i = this.#seek(startMs); (firstsMs[i] ?? Infinity) <= endMs; i++) {
      const beforeMs = (firstsMs[i] as number) - (lastsMs[i - 1] ?? -Infinity);
      const afterMs = (firstsMs[i + 1] ?? Infinity) - (lastsMs[i] as number);
      leastMs = Math.min(leastMs, this.#gapsMinMs[i] as number, beforeMs, afterMs);
    }
    return leastMs;
  }

  #seek(startMs: number): number {
    const lastsMs = this.#lastsMs;
    if (this.#next > 0 && (lastsMs[this.#next - 1] as number) >= startMs) this.#next = 0;
    while (this.#next < lastsMs.length && (lastsMs[this.#next] as number) < startMs) this.#next++;
    return this.#next;
  }
}

export interface RollupSource extends RolledUp {
  /** All its samples lie in this time. Undefined: not known. */
  readonly extent?: ClosedInterval;
}

/** Owns the buffers for all series of a selection, and serves one series at a time. */
export class RollupUniter {
  readonly #tables: Rollups[] = [];
  #scratch: SampleBuffer | undefined;

  /** The rollups of each source. Valid until the next call. */
  readEach(sources: readonly RolledUp[], field: RollupField): Rollups[] {
    return sources.map((source, i) => {
      const table = (this.#tables[i] ??= new Rollups());
      table.clear();
      source.readRollups?.(table, field);
      return table;
    });
  }

  runsOf(source: RolledUp, rollups: Rollups, range: ClosedInterval): SampleRuns {
    return new SampleRuns(source, rollups, range, (this.#scratch ??= new SampleBuffer()));
  }

  /** Replaces the contents of `into`. */
  unite(sources: readonly RollupSource[], field: RollupField, into: Rollups): void {
    const tables = this.readEach(sources, field);
    // All runs are found first, because a dropped rollup would be a hole whose samples are read.
    const others = tables.map((table, own) => {
      if (table.count === 0) return [];
      const { extent } = table;
      return sources.flatMap((source, i) =>
        i === own || isApart(source, extent) ? [] : this.runsOf(source, tables[i] as Rollups, extent),
      );
    });
    into.clear();
    for (const [own, table] of tables.entries()) {
      for (const runs of others[own] ?? []) {
        table.keep((i) => !runs.mayHold(table.get(i, rollupAt.fromMs), table.get(i, rollupAt.lastMs)));
      }
      into.add(table);
    }
  }
}

function isApart({ extent }: RollupSource, { startMs, endMs }: ClosedInterval): boolean {
  return extent !== undefined && (extent.endMs < startMs || extent.startMs > endMs);
}
