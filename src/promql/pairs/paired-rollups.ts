// The rollups of a series that several servers scrape. A rollup of one server holds for the united series if shown-samples.ts would
// show all its samples, and none of another server between them. This is so if no earlier server has samples nearby, and if its gaps are
// too short for a later server to fill. In a recorded series, so must be the gaps of its recent past, or its samples might give way.
import { rollupAt, type RollupField, type Rollups, type RollupUniter, rollupWidth } from '../../model/index.ts';
import type { TimeRange } from '../queryable.ts';
import { pastMs, withPast } from './recorded.ts';
import { isUnfilled, neighbourMs } from './shown-samples.ts';
import type { SelectedCopies } from './unite-copies.ts';

type SampleRuns = ReturnType<RollupUniter['runsOf']>;

/** Replaces the contents of `into` by the rollups in `range`. */
export function readPairedRollups(
  { copies, selected, isRecorded }: SelectedCopies,
  range: TimeRange,
  field: RollupField,
  uniter: RollupUniter,
  into: Rollups,
): void {
  into.clear();
  const tables = uniter.readEach(copies, field);
  if (tables.every(({ count }) => count === 0)) return;
  const known = isRecorded ? withPast(selected) : selected;
  const runs =
    copies.length === 1 ? [] : copies.map((copy, server) => uniter.runsOf(copy, tables[server] as Rollups, known));
  for (const [server, table] of tables.entries()) {
    const earlier = runs.slice(0, server);
    const later = runs.slice(server + 1);
    let previous = { firstMs: Infinity, lastMs: -Infinity, gapMaxMs: Infinity };
    const isShown = (index: number): boolean => {
      const firstMs = table.get(index, rollupAt.firstMs);
      const lastMs = table.get(index, rollupAt.lastMs);
      const gapMaxMs = table.get(index, rollupAt.gapMaxMs);
      // The gap before a rollup is known only if it follows another: the sample before it may be a stale marker, or deleted.
      const leadMs = table.get(index, rollupAt.fromMs) === previous.lastMs + 1 ? firstMs - previous.lastMs : Infinity;
      const recentMs = firstMs - pastMs;
      const recentGapMs = previous.firstMs <= recentMs ? Math.max(previous.gapMaxMs, leadMs, gapMaxMs) : Infinity;
      previous = { firstMs, lastMs, gapMaxMs };
      const mayGiveWayTo = (other: SampleRuns): boolean =>
        other.mayHold(recentMs, lastMs) && !isUnfilled(recentGapMs, other.gapMinMs(recentMs, lastMs));
      if (isRecorded && later.some(mayGiveWayTo)) return false;
      if (table.get(index, rollupAt.count) < 2) return false;
      const nearMs = firstMs - neighbourMs;
      if (earlier.some((other) => other.mayHold(nearMs, lastMs + neighbourMs))) return false;
      const intervalMs = later.reduce((least, other) => Math.min(least, other.gapMinMs(nearMs, lastMs)), Infinity);
      if (!isUnfilled(leadMs, intervalMs)) table.numbers[index * rollupWidth + rollupAt.fromMs] = firstMs;
      return isUnfilled(gapMaxMs, intervalMs);
    };
    if (copies.length > 1) table.keep(isShown);
    table.keepWithin([range]);
    into.add(table);
  }
}
