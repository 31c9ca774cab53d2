// Which lines of a graph an exemplar belongs to. An exemplar has the labels of a stored series, and a line has those of a result, which
// may lack some and have others.
import type { Labels } from '../../base/series.ts';

/**
 * The indexes of the lines that no label of the series contradicts, and of these the closest: they have the fewest labels that the
 * series lacks, and then the most that it has. In `a or sum(b)`, the series of `a` also fit the sum, but belong to their own lines.
 */
export function ownersOf(series: Labels, lines: readonly (readonly [index: number, labels: Labels])[]): number[] {
  const fitting = lines.flatMap(([index, labels]) => {
    const names = Object.keys(labels);
    const shared = names.filter((name) => Object.hasOwn(series, name));
    const fits = shared.every((name) => series[name] === labels[name]);
    return fits ? { index, lackedCount: names.length - shared.length, sharedCount: shared.length } : [];
  });
  const [best] = fitting.toSorted((a, b) => a.lackedCount - b.lackedCount || b.sharedCount - a.sharedCount);
  return fitting
    .filter(({ lackedCount, sharedCount }) => lackedCount === best?.lackedCount && sharedCount === best.sharedCount)
    .map(({ index }) => index);
}
