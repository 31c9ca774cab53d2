// Finds the deletes of an origin whose samples a destination still has after a sync. A sync never deletes, and a value that the origin has
// corrected downwards loses against the old one.
import { type Matcher, ofTenants } from '../model/index.ts';
import { isSelected } from '../storage/index.ts';
import { Comparison } from './compare.ts';
import type { OriginFacts, RememberedDelete } from './contracts.ts';
import type { ScratchPorts } from './copied-span.ts';
import { mayConcern } from './open-deletes.ts';
import type { TransferOptions } from './transfer.ts';

interface LackingDelete extends RememberedDelete {
  /** Whether the destination certainly has other values than the origin, and not only more samples. */
  readonly hidesCorrections: boolean;
}

const textOf = (matchers: readonly Matcher[]): string => matchers.map(String).sort().join();

/** The deletes of the origin that the destination has not made too, under the same id or with the same selectors. */
function unmade(from: OriginFacts, to: OriginFacts): RememberedDelete[] {
  const made = Map.groupBy(
    to.deletes.flatMap((each) => each.selectors.map((matchers) => ({ ...each, text: textOf(matchers) }))),
    ({ text }) => text,
  );
  return from.deletes.filter(({ selectors, startMs, endMs }) =>
    selectors.some(
      (matchers) => !made.get(textOf(matchers))?.some((own) => own.startMs <= startMs && own.endMs >= endMs),
    ),
  );
}

/**
 * Compares the days that such deletes touch. It goes by whole days, so it also names a delete if the destination has further samples of
 * its series earlier or later on that day. Throws the errors of a comparison.
 */
export async function lackingDeletes(
  { origin, destination, selectors, tenant, startMs, endMs }: Omit<TransferOptions, 'deleted' | 'withOwnMetrics'>,
  openScratch: () => Promise<ScratchPorts>,
): Promise<LackingDelete[]> {
  const deletes = unmade(await origin.facts(), await destination.facts()).filter(
    (each) => mayConcern(each, tenant) && each.startMs <= endMs && each.endMs >= startMs,
  );
  if (deletes.length === 0) return [];
  const range = {
    startMs: Math.max(
      startMs,
      deletes.reduce((ms, each) => Math.min(ms, each.startMs), Infinity),
    ),
    endMs: Math.min(
      endMs,
      deletes.reduce((ms, each) => Math.max(ms, each.endMs), -Infinity),
    ),
  };
  const chosen = (selectors.length > 0 ? selectors : [[]]).map((each) => ofTenants(each, tenant ? [tenant] : 'all'));
  const comparison = await Comparison.prepare([origin, destination], range, await openScratch());
  const hidesCorrections = new Map<RememberedDelete, boolean>();
  for (const day of await comparison.days()) {
    const open = deletes.filter(
      (each) => each.startMs < day.endMs && each.endMs >= day.startMs && !hidesCorrections.get(each),
    );
    if (open.length === 0) continue;
    for await (const {
      labels,
      samplesCounts: [sentCount, heldCount],
    } of comparison.series(day)) {
      // The origin may have got further samples since the sync.
      if (heldCount < sentCount || !isSelected(chosen, labels)) continue;
      for (const each of open)
        if (isSelected(each.selectors, labels))
          hidesCorrections.set(each, hidesCorrections.get(each) || heldCount === sentCount);
    }
  }
  return Array.from(hidesCorrections, ([each, hides]) => ({ ...each, hidesCorrections: hides }));
}
