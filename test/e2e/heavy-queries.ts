// A node with an hour of 100,000 series, and queries that read them all.
import assert from 'node:assert/strict';
import { sendScrape } from '../../bench/load/fleet.ts';
import { hourMs, secondMs } from '../../src/base/index.ts';

const intervalMs = 30 * secondMs;

/** Sends scrapes of 2,000 series each. The last ones are of `endMs`. */
export async function loadFleet(url: string, targetsCount: number, scrapesCount: number, endMs: number): Promise<void> {
  for (let scrape = 0; scrape < scrapesCount; scrape++) {
    const timeMs = endMs - (scrapesCount - 1 - scrape) * intervalMs;
    await sendScrape(url, { targetsCount, scrape, timeMs, connections: 2 });
  }
}

export const loadHour = (url: string, endMs: number): Promise<void> => loadFleet(url, 50, hourMs / intervalMs, endMs);

export const instantPath = (query: string, timeMs: number): string =>
  `/api/v1/query?${new URLSearchParams({ query, time: String(timeMs / secondMs) })}`;

export function heavyPaths(endMs: number): Record<string, string> {
  const query =
    'sum by (handler) (rate({job="shop", method!="GET_"}[5m]) / on (pod, handler, status) group_left ' +
    'rate({job="shop", method="GET_"}[5m]))';
  const start = String((endMs - hourMs) / secondMs);
  const end = String(endMs / secondMs);
  return {
    'an instant query': instantPath('sum by (handler) (rate({job="shop"}[1h]))', endMs),
    'a join': `/api/v1/query_range?${new URLSearchParams({ query, start, end, step: '30' })}`,
  };
}

/** The answer must have a value. */
export async function answerOf(url: string, path: string): Promise<string> {
  const answer = await (await fetch(url + path)).text();
  assert.match(answer, /^\{"status":"success".*"values?":\[/);
  return answer;
}

/** How often a worker has delivered rows to the query of another. */
export async function helpsCount(url: string): Promise<number> {
  const metrics = await (await fetch(`${url}/metrics`)).text();
  return Number(/^timbala_query_helpers_total (\d+)/m.exec(metrics)?.[1]);
}
