// What happens to the real storage between the queries of these tests.
import { minuteMs, type SeededRandom } from '../../src/base/index.ts';
import { ListFacts, Matcher } from '../../src/model/index.ts';
import { encodeSelectors } from '../../src/storage/index.ts';
import { type CachedList, SeriesListCache } from '../../src/storage/reader/series-list-cache.ts';
import { wrapSnappy } from '../../src/wire/index.ts';
import type { World } from '../crash/world.ts';
import { encodeSymbolizedRequest } from '../fixtures/wasm/wire-symbols.ts';
import { pick } from '../view/targets.ts';
import { intervalMs, type Rollouts } from './rollouts.ts';

/** Keeps no list, and gives none facts. */
export class NoCache extends SeriesListCache {
  override add(...[, found]: Parameters<SeriesListCache['add']>): CachedList {
    return { ...found, id: 0, facts: new ListFacts(), known: { columns: new Map() }, resize() {} };
  }
}

export async function scrape(
  { storage, clock }: World,
  byTenant: Record<string, Rollouts>,
  scrapesCount: number,
): Promise<void> {
  await clock.advance(scrapesCount * intervalMs);
  for (const [tenant, pods] of Object.entries(byTenant))
    await clock.runUntil(
      storage.ingester.write(wrapSnappy(encodeSymbolizedRequest(pods.advance(scrapesCount))), 2, tenant),
    );
}

export function disturb(
  { storage: { ingester, compactor }, clock }: World,
  random: SeededRandom,
  step: number,
): Promise<unknown> {
  const zone = pick(random, ['east', 'west']);
  const endMs = clock.nowMs() - random.below(3 * minuteMs);
  const selectors = encodeSelectors([[new Matcher('zone', '=', zone)]]);
  const entries = [{ selector: JSON.stringify([['zone', '=', zone]]), keepMs: 20 * minuteMs }];
  const event = pick<() => Promise<unknown>>(random, [
    () => ingester.flushNow(),
    () => compactor.compactNow(),
    () => ingester.delete([{ id: String(step).padStart(32, '0'), selectors, startMs: endMs - 4 * minuteMs, endMs }]),
    () => compactor.wantRetention({ documentVersion: step, entries }),
  ]);
  return clock.runUntil(event());
}
