// What readers should see of the series that servers have sent, by the rules of docs/promql.md ("Servers that scrape the same targets").
// It knows all samples at once, searches lists, and shares no code with the product.

const minuteMs = 60_000;
const lookbackMs = 5 * minuteMs;

export interface Scrape {
  readonly timeMs: number;
  readonly kind: 'float' | 'histogram' | 'stale';
  /** Of a histogram: its count. */
  readonly value: number;
  /** 0: not known. */
  readonly startMs: number;
}

/** What one server has sent of a series. */
export interface Sent {
  /** The value of its replica label. Empty: it has none. */
  readonly server: string;
  /** In time order. */
  readonly scrapes: readonly Scrape[];
}

export const isSample = ({ kind }: Scrape): boolean => kind !== 'stale';

const distanceTo = (others: readonly Scrape[], timeMs: number): number =>
  Math.min(...others.map((other) => Math.abs(other.timeMs - timeMs)));

function scrapeInterval(sample: Scrape, { scrapes }: Sent): number {
  const toSampleMs = distanceTo(
    scrapes.filter((other) => other !== sample && isSample(other)),
    sample.timeMs,
  );
  const toMarkerMs = distanceTo(
    scrapes.filter((other) => !isSample(other)),
    sample.timeMs,
  );
  return Math.min(toSampleMs, Math.max(toMarkerMs, lookbackMs), 24 * 60 * minuteMs);
}

function fillsGap(sample: Scrape, sent: Sent, earlier: readonly Scrape[]): boolean {
  const intervalMs = scrapeInterval(sample, sent);
  const distanceMs = distanceTo(earlier, sample.timeMs);
  const before = earlier.filter(({ timeMs }) => timeMs <= sample.timeMs);
  const gapMs =
    distanceTo(before, sample.timeMs) +
    distanceTo(
      earlier.filter((each) => !before.includes(each)),
      sample.timeMs,
    );
  if (distanceMs > 0.75 * intervalMs) return true;
  return gapMs > lookbackMs && intervalMs <= 4.5 * minuteMs && distanceMs > (lookbackMs - intervalMs) / 2;
}

/** The value of a series at a time: its latest sample of the last five minutes, unless it has ended since. */
export function valueAt(scrapes: readonly Scrape[], timeMs: number): Scrape | undefined {
  const latest = scrapes.findLast((scrape) => scrape.timeMs <= timeMs);
  return latest && isSample(latest) && latest.timeMs > timeMs - lookbackMs ? latest : undefined;
}

/** The samples and stale markers of the one series that queries see, in time order. */
export function united(all: readonly Sent[]): Scrape[] {
  const shown = new Map<number, Scrape>();
  for (const sent of all) {
    const earlier = all.filter(({ server }) => server < sent.server).flatMap(({ scrapes }) => scrapes.filter(isSample));
    for (const scrape of sent.scrapes) {
      const isShown = isSample(scrape)
        ? fillsGap(scrape, sent, earlier)
        : all.every(({ scrapes }) => valueAt(scrapes, scrape.timeMs) === undefined);
      if (isShown) shown.set(scrape.timeMs, scrape);
    }
  }
  return [...shown.values()].sort((a, b) => a.timeMs - b.timeMs);
}
