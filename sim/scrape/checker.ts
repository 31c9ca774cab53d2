// The promises of scraping, held against what is stored at the end. The checker takes a target's slots from its first sample, and knows
// nothing of how members decide.
import type { Labels } from '../../src/model/index.ts';
import type { ScrapeSite, StoredSeriesModel } from './site.ts';
import { isWithin, type Period, type SimTarget } from './targets.ts';

export interface ScrapeIncident extends Period {
  readonly kind: 'kill' | 'pause' | 'split' | 'blind' | 'clock' | 'restart' | 'rollout';
  readonly members: readonly string[];
}

/** From an answer until it is stored. */
const storingMs = 150;

const overlaps = (a: Period, b: Period): boolean => a.fromMs < b.toMs && b.fromMs < a.toMs;
const covers = (a: Period, b: Period): boolean => a.fromMs <= b.fromMs && a.toMs >= b.toMs;
const inOrder = ({ values }: StoredSeriesModel) => [...values].sort(([a], [b]) => a - b);

export function checkScrapes(site: ScrapeSite, run: Period, intervalMs: number, incidents: readonly ScrapeIncident[]) {
  const violations = [...site.misuses];
  const counts = {
    faults: incidents.length,
    slots: 0,
    requests: 0,
    'excepted slots': 0,
    'ended series': 0,
    'unmarked ends': 0,
  };
  const slotAt = (timeMs: number): Period => ({ fromMs: timeMs - 20, toMs: timeMs + intervalMs + 100 });
  const violate = (what: string, labels: Labels, timeMs: number): void => {
    const last = incidents.findLast(({ fromMs }) => fromMs < timeMs + intervalMs);
    const after =
      last &&
      `${last.kind} of ${last.members.join()} from ${Math.round(last.fromMs - timeMs)} to ${Math.round(last.toMs - timeMs)} ms`;
    violations.push(`${what}: ${labels} at ${timeMs - run.fromMs} ms, every ${intervalMs} ms; ${after ?? 'no fault'}`);
  };
  const halts = incidents.filter(({ kind }) => kind === 'kill' || kind === 'pause');
  /** The one exception: a member dies, or stands still, late in a slow scrape. */
  const isExcepted = ({ requests }: SimTarget, timeMs: number): boolean =>
    halts.some(
      ({ fromMs, members }) =>
        fromMs > timeMs + intervalMs / 4 &&
        requests.some(
          (each) =>
            members.includes(each.member) &&
            isWithin(each.fromMs, { fromMs: timeMs - 20, toMs: timeMs + 0.9 * intervalMs }) &&
            isWithin(fromMs, { ...each, toMs: each.toMs + storingMs }),
        ),
    );
  const isLiving = (target: SimTarget, labels: Labels, timeMs: number): boolean =>
    target.listed.toMs >= slotAt(timeMs).toMs &&
    !overlaps(target.down, slotAt(timeMs)) &&
    covers(labels.has('id') ? (target.lives[Number(labels.get('id'))] as Period) : slotAt(timeMs), slotAt(timeMs));

  const checkSlots = (target: SimTarget, up: StoredSeriesModel): void => {
    const [[firstMs = 0] = []] = inOrder(up);
    for (const timeMs of up.values.keys())
      if ((timeMs - firstMs) % intervalMs !== 0) violate('a sample between slots', up.labels, timeMs);
    const fromMs = Math.max(run.fromMs, target.listed.fromMs + 1.5 * intervalMs);
    const toMs = Math.min(run.toMs, target.listed.toMs - 100);
    for (
      let timeMs = firstMs + Math.ceil((fromMs - firstMs) / intervalMs) * intervalMs;
      timeMs < toMs;
      timeMs += intervalMs
    ) {
      const isUp = !overlaps(target.down, slotAt(timeMs));
      const requests = target.requests.filter((each) =>
        isWithin(each.fromMs + 20, { fromMs: timeMs, toMs: timeMs + intervalMs }),
      );
      counts.slots++;
      counts.requests += requests.length;
      if (
        incidents.length === 0 &&
        isUp &&
        requests.length !== 1 &&
        !overlaps(target.down, slotAt(timeMs - intervalMs))
      )
        violate(`${requests.length} requests`, up.labels, timeMs);
      if (up.values.get(timeMs) === 1 || (!isUp && up.values.get(timeMs) === 0)) continue;
      if (isExcepted(target, timeMs)) counts['excepted slots']++;
      else violate(`a slot has ${up.values.get(timeMs) ?? 'no sample'}`, up.labels, timeMs);
    }
  };

  const checkSeries = (target: SimTarget, series: StoredSeriesModel): void => {
    const { labels } = series;
    let highest = 0;
    for (const [timeMs, value] of inOrder(series)) {
      if (value === 'stale' && isLiving(target, labels, timeMs)) violate('a living series is stale', labels, timeMs);
      if (value === 'stale' || labels.metricName !== 'read_total') continue;
      if (value < highest) violate('a counter falls', labels, timeMs);
      highest = value;
    }
    const [lastMs = Infinity, last] = inOrder(series).at(-1) ?? [];
    if (lastMs > run.toMs) return;
    counts['ended series']++;
    if (last === 'stale') return;
    // Two members that scrape one slot may see different series. A process that ends takes the markers that it still owes with it.
    const isSplit = incidents.some(
      (each) =>
        each.kind !== 'clock' && overlaps(each, { fromMs: lastMs - 2 * intervalMs, toMs: lastMs + 5 * intervalMs }),
    );
    const requestsCount = target.requests.filter(({ fromMs }) =>
      isWithin(fromMs + 20, { fromMs: lastMs, toMs: lastMs + intervalMs }),
    ).length;
    const isOwed = incidents.some(
      ({ kind, fromMs }) =>
        /kill|restart/.test(kind) && isWithin(fromMs - lastMs, { fromMs: intervalMs, toMs: 5 * intervalMs }),
    );
    if ((isSplit && requestsCount > 1) || isOwed) counts['unmarked ends']++;
    else violate('an ended series has no marker', labels, lastMs);
  };

  const isOrderly = incidents.every(({ kind }) => kind === 'restart' || kind === 'rollout');
  for (const target of site.targets) {
    const isOwn = ({ labels }: { readonly labels: Labels }): boolean => labels.get('instance') === target.host;
    const all = [...site.series.values()].filter(isOwn);
    const up = all.find(({ labels }) => labels.metricName === 'up');
    if (up) checkSlots(target, up);
    else if (target.listed.toMs > run.fromMs + intervalMs) violations.push(`${target.host} was never scraped`);
    for (const series of all) checkSeries(target, series);
    for (const { labels, timeMs } of isOrderly ? site.markers.filter(isOwn) : [])
      if (isLiving(target, labels, timeMs)) violate('a handover writes a marker', labels, timeMs);
  }
  return { violations, counts };
}
