// The samples that a node leaves out of its answer, because it sends their rollups (docs/formats/answer.md, "Rollups").
// Both nodes compute their times from the rollups.
import { minuteMs } from '../../base/index.ts';
import { appendSamples, keepUsable, rollupAt, type RollupField, Rollups, SampleBuffer } from '../../model/index.ts';
import type { SelectedSeries, TimeRange } from '../../promql/index.ts';
import { rangesOutside } from '../../storage/index.ts';
import { keepRanges } from './segment-ranges.ts';
import type { WantedSamples } from './wanted.ts';

/** Samples this close to a hole are sent, because the rule for pairs of servers looks at neighbours. Part of the format. */
const marginMs = 20 * minuteMs;
const always: TimeRange = { startMs: -Infinity, endMs: Infinity };

/** Ascending. */
export function sparedRanges(rollups: Rollups, needed: readonly TimeRange[]): TimeRange[] {
  const spared: TimeRange[] = [];
  const addRow = (first: number, end: number): void => {
    const startMs = rollups.get(first, rollupAt.firstMs) + marginMs;
    const endMs = rollups.get(end - 1, rollupAt.lastMs) - marginMs;
    spared.push(...rangesOutside({ startMs, endMs }, needed));
  };
  rollups.visit(always, () => undefined, addRow);
  return spared;
}

/** Reads one series after another into its buffers. A series with rollups always has samples too. */
export class SparingReader {
  readonly rollups = new Rollups();
  readonly samples = new SampleBuffer();
  readonly #some = new SampleBuffer();

  /** `within`: the times that this node serves. `field`: given if the series needs another one than the request names. */
  read(series: SelectedSeries, within: readonly TimeRange[], spare: WantedSamples['spare'], field?: RollupField): void {
    const { rollups, samples } = this;
    rollups.clear();
    if (spare) {
      series.readRollups?.(rollups, field ?? spare.windows.field);
      rollups.keepWithin(within);
      keepUsable(rollups, spare.windows);
    }
    if (spare && rollups.count > 0) {
      samples.clear();
      const spared = sparedRanges(rollups, spare.needed);
      for (const range of rangesOutside(always, spared)) {
        series.read(this.#some, range);
        appendSamples(samples, this.#some);
      }
    } else series.read(samples);
    keepRanges(samples, within);
  }
}
