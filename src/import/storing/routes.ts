// Chooses the route of each day of a job. A piece meets no check for other values. So it goes only into an area (area.ts) that is empty, or
// completes what an earlier run has stored there. All else takes remote write.
import type { RunningStore } from '../../backup/index.ts';
import { dayText, hourMs, timeText } from '../../base/index.ts';
import type { AskedNode } from '../../client/index.ts';
import { type Digest, type Matcher, ofTenants, type HalfOpenRange } from '../../model/index.ts';
import { catalogWindows, levelOfWindow, windowWidthsMs } from '../../storage/index.ts';
import { areEmptyAreas } from '../area.ts';
import type { HeldTotals, PieceTerms, Stretch } from './protocol.ts';

/** The horizon of retention moves on while a window is written. */
const retentionMarginMs = hourMs;

export interface JobPlace {
  readonly node: AskedNode;
  readonly terms: PieceTerms;
  readonly areas: readonly (readonly Matcher[])[];
}

/** The total of all series in a window, added up over its owners. */
export interface OwnersTotal {
  readonly total: Digest;
  readonly copiesCount: number;
}

/** The owners read the area's samples for this. Undefined if one of them can't. */
export async function heldIn(
  store: RunningStore,
  { areas, terms }: JobPlace,
  window: HalfOpenRange,
): Promise<HeldTotals | undefined> {
  return store.areaTotals(
    { startMs: window.startMs, endMs: window.endMs },
    areas.map((area) => ofTenants(area, [terms.tenant])),
  );
}

export async function writtenStretches(
  { node, areas }: JobPlace,
  days: readonly HalfOpenRange[],
  reason: string,
): Promise<Stretch[]> {
  const all = { startMs: days[0]?.startMs ?? 0, endMs: days.at(-1)?.endMs ?? 0 };
  if (days.length === 0) return [];
  if (await areEmptyAreas(node, areas, all)) return [{ ...all, route: 'remote write', isEmpty: true, reason }];
  const stretches: Stretch[] = [];
  for (const day of days)
    stretches.push({ ...day, route: 'remote write', isEmpty: await areEmptyAreas(node, areas, day), reason });
  return stretches;
}

/**
 * The oldest first. `before` gets the totals of the windows that become one stretch.
 * Throws the errors of the store.
 */
export async function chooseStretches(
  store: RunningStore,
  place: JobPlace,
  days: readonly HalfOpenRange[],
  before: Map<number, OwnersTotal>,
): Promise<Stretch[]> {
  const { nowMs, horizonMs } = place.terms;
  const fromMs = horizonMs + retentionMarginMs;
  const windowOf = (day: HalfOpenRange): HalfOpenRange => {
    const [{ startMs, endMs } = day] = catalogWindows(day.startMs, day.startMs, nowMs);
    return { startMs, endMs };
  };
  const { settled = [], recent = [] } = Object.groupBy(days, (day) =>
    levelOfWindow(windowOf(day)) > 0 ? 'settled' : 'recent',
  );
  const stretches: Stretch[] = [];
  /** Takes the window whole if its area is empty, and otherwise tries the narrower ones in it. */
  const choose = async (window: HalfOpenRange, own: readonly HalfOpenRange[]): Promise<void> => {
    const total = window.startMs >= fromMs ? await store.totalOnOwners(window) : undefined;
    const takeWhole = (known: OwnersTotal): void => {
      before.set(window.startMs, known);
      stretches.push({ ...window, route: 'pieces' });
    };
    if (total && (total.total.samplesCount === 0 || (await areEmptyAreas(place.node, place.areas, window))))
      return takeWhole(total);
    const level = levelOfWindow(window);
    if (level > 1) {
      const widthMs = windowWidthsMs[level - 1] as number;
      for (const [startMs, some] of Map.groupBy(own, (day) => Math.floor(day.startMs / widthMs) * widthMs))
        await choose({ startMs, endMs: startMs + widthMs }, some);
      return;
    }
    // The index may know only that a series has samples near this day.
    const held = total && (await heldIn(store, place, window));
    if (total && held?.all.samplesCount === 0) return takeWhole(total);
    const reason =
      window.startMs >= fromMs
        ? "a member can't read all of their days, which timbala lost list shows"
        : `they are of ${dayText(window.startMs)}, which is about to leave the retention`;
    stretches.push(
      held ? { ...window, route: 'survey', held } : { ...window, route: 'remote write', isEmpty: false, reason },
    );
  };
  for (const own of Map.groupBy(settled, (day) => windowOf(day).startMs).values())
    await choose(windowOf(own[0] as HalfOpenRange), own);
  const reason = `their days have not ended two hours ago by the node's clock, which shows ${timeText(nowMs)}`;
  return [...stretches, ...(await writtenStretches(place, recent, reason))];
}
