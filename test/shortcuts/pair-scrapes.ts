// What two or three servers scrape of one series: at equal or different intervals, with late scrapes, outages and stale markers.
import { minuteMs, type SeededRandom, secondMs } from '../../src/base/index.ts';
import { staleMarkerHigh, staleMarkerLow } from '../../src/model/index.ts';
import { pick } from '../view/targets.ts';

export const scrapedMs = 60 * minuteMs;
const intervalsMs = [5, 15, 30, 60, 150, 280, 420, 1200].map((seconds) => seconds * secondMs);

export interface Copy {
  readonly timestampsMs: Float64Array;
  /** Integers, so that their sums do not depend on the order. The last digit is the server. */
  readonly values: Float64Array;
}

/** The first server's first. Many series have only usual servers, because those are what the shortcut is for. */
export function copiesOf(random: SeededRandom, startMs: number): Copy[] {
  const usualMs = pick(random, [...intervalsMs.slice(1, 4), pick(random, intervalsMs)]);
  const bornMs = random.below(4) === 0 ? random.below(scrapedMs / 2) : 0;
  const endedMs = scrapedMs / 2 + random.below(2 * scrapedMs);
  return Array.from({ length: pick(random, [1, 2, 2, 2, 3]) }, (_, server) => {
    const intervalMs = random.below(4) === 0 ? pick(random, intervalsMs) : usualMs;
    const jitterMs = pick(random, [0, 0, 50, Math.floor(intervalMs / 2)]);
    const awayMs = random.below(3 * scrapedMs);
    const backMs = awayMs + pick(random, [intervalMs, 2 * intervalMs, 6 * minuteMs, 20 * minuteMs]);
    const hasMarkers = random.below(2) === 0;
    const scrapes: { readonly timeMs: number; readonly isMarker: boolean }[] = [];
    for (let dueMs = bornMs + random.below(intervalMs); dueMs < scrapedMs; dueMs += intervalMs) {
      const isAway = dueMs >= endedMs || (dueMs >= awayMs && dueMs < backMs);
      if (!isAway || (hasMarkers && scrapes.at(-1)?.isMarker === false))
        scrapes.push({ timeMs: startMs + dueMs + random.below(jitterMs + 1), isMarker: isAway });
    }
    const values = Float64Array.from(scrapes, ({ timeMs }) => 10 * (timeMs - startMs) + server);
    for (const [at, { isMarker }] of scrapes.entries())
      if (isMarker) new Uint32Array(values.buffer).set([staleMarkerLow, staleMarkerHigh], 2 * at);
    return { timestampsMs: Float64Array.from(scrapes, ({ timeMs }) => timeMs), values };
  });
}
