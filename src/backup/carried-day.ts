// A day of which the origin can't read all samples. The backup keeps the pieces of the one before it, and adds the *rest*: what can still
// be read, because that may have late samples.
import { liesIn, type HalfOpenRange } from '../model/index.ts';
import type { OpenSpan, OriginFacts, RememberedDelete } from './contracts.ts';
import { type BackupList, daysOf, type SavedSpan } from './list.ts';
import type { SavedPiece } from './saved-piece.ts';
import { areEqualDigests, joined } from './spans.ts';

/** `saveRest` is called only if the rest may have something new. */
export async function carriedDay(
  day: HalfOpenRange,
  before: BackupList,
  { deletes }: OriginFacts,
  rest: OpenSpan,
  saveRest: () => Promise<readonly SavedPiece[]>,
): Promise<SavedSpan> {
  const spans = before.spans.filter((span) => liesIn(span, day));
  const { pieces = [], totals } = daysOf(spans)[0] ?? {};
  const earlier = spans[0]?.carried;
  const isMissed = ({ id, startMs, endMs }: RememberedDelete): boolean =>
    startMs < day.endMs && endMs >= day.startMs && !before.deletes.some((known) => known.id === id);
  const missedDeletes = [...(earlier?.missedDeletes ?? []), ...deletes.filter(isMissed).map(({ id }) => id)];
  const total = rest.totals?.all;
  const isKnown = total && [totals?.all, earlier?.rest?.total].some((other) => other && areEqualDigests(other, total));
  if (rest.pieces.length === 0 || isKnown) return { ...day, totals, pieces, carried: { ...earlier, missedDeletes } };
  // A rest that has shrunk may lack samples of the one before it, which then stays too.
  const hasShrunk = (total?.samplesCount ?? Infinity) < (earlier?.rest?.total?.samplesCount ?? 0);
  const kept = pieces.slice(0, pieces.length - (hasShrunk ? 0 : (earlier?.rest?.piecesCount ?? 0)));
  const added = await saveRest();
  const carried = { missedDeletes, rest: { piecesCount: added.length, total } };
  return { ...day, totals: undefined, pieces: [...kept, ...added], carried };
}

/** The deletes of a list whose samples its carried days may still have, cut to these days. */
export function missedDeletesOf({ deletes, heardDeletes = [], spans }: BackupList): RememberedDelete[] {
  const carried = spans.filter((span) => span.carried);
  return [...deletes, ...heardDeletes].flatMap((each) =>
    joined(carried.filter((span) => span.carried?.missedDeletes.includes(each.id))).map(({ startMs, endMs }) => ({
      ...each,
      startMs: Math.max(each.startMs, startMs),
      endMs: Math.min(each.endMs, endMs - 1),
    })),
  );
}
