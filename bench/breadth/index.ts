// Q8: the CPU time of each way in and out, at two sizes. Its purpose is to find the loads that no other benchmark times, so the rows
// are sorted by their ratio to the best peer.
import { geometricMean, ratioOf, type Row } from '../report.ts';
import type { BenchOptions } from '../run.ts';
import { measureLongSeries, measurePairs, measureSite, measureTargets } from './stores.ts';
import { Survey } from './survey.ts';
import { measureWrites } from './writes.ts';

export const bestPeer = 'best peer';
const sizes = { small: 0.1, large: 1 };

function withBestPeer(row: Row, peerNames: readonly string[]): Row {
  const figureOf = (name: string): number => row.figures.get(name) ?? Infinity;
  const [best] = peerNames.filter((name) => row.figures.has(name)).sort((a, b) => figureOf(a) - figureOf(b));
  if (best === undefined) return row;
  return {
    ...row,
    figures: new Map(row.figures).set(bestPeer, figureOf(best)),
    turns: new Map(row.turns).set(bestPeer, row.turns?.get(best) ?? []),
  };
}

/** Each ratio is the mean over the rows that both servers have. */
function meanOf(rows: readonly Row[], others: readonly string[]): Row {
  const meanRatio = (name: string): number =>
    geometricMean(rows.map((row) => ratioOf(row, 'timbala', name)).filter(Number.isFinite));
  return {
    what: 'Q8 geometric mean',
    unit: '× the best peer',
    figures: new Map([['timbala', meanRatio(bestPeer)]]),
    turns: new Map([['timbala', [1]], ...others.map((name): [string, number[]] => [name, [1 / meanRatio(name)]])]),
  };
}

/** `names` chooses rows by their whole names, such as 'large, head: series of a job'. Only the stores that they need are loaded. */
export async function benchBreadth(options: BenchOptions, names: RegExp): Promise<Row[]> {
  const survey = new Survey(names, options.rounds);
  for (const [size, share] of Object.entries(sizes)) {
    for (const measure of [measureSite, measurePairs, measureLongSeries, measureTargets, measureWrites])
      await measure({ ...options, scale: share * options.scale }, size, survey);
  }
  const peerNames = options.peers.filter(({ isOurs }) => !isOurs).map(({ name }) => name);
  const badness = (row: Row): number => ratioOf(row, 'timbala', bestPeer) || 0;
  const rows = survey.measurements.rows().map((row) => withBestPeer(row, peerNames));
  rows.sort((a, b) => badness(b) - badness(a));
  const others = [...options.peers.map(({ name }) => name).filter((name) => name !== 'timbala'), bestPeer];
  const differing = {
    what: 'Q8 answers that differ',
    unit: 'rows',
    figures: new Map([['timbala', survey.differingCount]]),
  };
  return [meanOf(rows, others), ...rows, differing];
}
