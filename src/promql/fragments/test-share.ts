// Series in memory as the share of a node, for tests.
import { hash } from 'node:crypto';
import type { Queryable } from '../queryable.ts';
import type { StoredShare } from './share-series.ts';

/** With a range, the share shows no samples outside it, like a node that serves it alone. */
export function shareOf(
  stored: Pick<Queryable, 'select'>,
  { fromMs, toMs } = { fromMs: -Infinity, toMs: Infinity },
): StoredShare {
  return {
    fingerprint: (labels) => hash('sha256', labels.key(), 'buffer'),
    select: (requests, control) =>
      stored.select(
        requests.map((each) => ({
          ...each,
          startMs: Math.max(each.startMs, fromMs),
          endMs: Math.min(each.endMs, toMs),
        })),
        control,
      ),
  };
}
