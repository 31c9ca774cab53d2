// Random receivers that store all of a request, some of it or nothing, with each status and with outages. The rules of decision.ts must
// hold for all of them. The receiver itself checks that no sample is invented or overtaken.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { minuteMs, SeededRandom, secondMs } from '../../src/base/index.ts';
import { casesCount, testSeeds } from '../support/seeds.ts';
import { outOfOrder, PlayedReceiver } from './played-receiver.ts';
import type { SiteResponse } from './site.ts';

const redirectsAndFailures = [301, 307, 500, 501, 502, 503, 504];
const clientErrors = [
  400, 401, 402, 403, 404, 405, 406, 407, 408, 409, 410, 411, 413, 415, 418, 421, 422, 426, 429, 431,
];
const unexplainedRefusals = [400, 403, 409, 413, 422, 429, 500, 503];
const outages: readonly SiteResponse[] = [
  'hang',
  ...redirectsAndFailures,
  ...clientErrors,
  { status: 400, body: 'unsupported path requested: "/api/v1/receive"' },
  { status: 429, body: 'tenant is above active series limit' },
  { status: 429, body: 'request rate limit exceeded' },
  { status: 503, headers: { 'retry-after': '20' } },
];
const refusals: readonly SiteResponse[] = [
  outOfOrder,
  { status: 400, body: 'err-mimir-max-series-per-user' },
  { status: 409, body: 'add 1 samples: out of order sample' },
  { status: 429, body: 'err-mimir-max-active-series' },
  ...unexplainedRefusals,
];

async function play(seed: number): Promise<void> {
  const random = new SeededRandom(seed);
  const below = (count: number): number => random.below(count);
  const receiver = new PlayedReceiver();
  const { site } = receiver;
  // Consecutive seeds go through all outages and all refusals.
  const outage = outages[seed % outages.length];
  receiver.refusal = refusals[seed % refusals.length] ?? outOfOrder;
  receiver.storesSome = below(2) === 0;
  site.roundTripMs = below(300);
  const targetsCount = 2 + below(8);
  const bad = new Set(Array.from({ length: below(3) }, () => below(targetsCount)));
  const scrape = (durationMs: number, isRefusing: boolean) =>
    receiver.scrape(targetsCount, durationMs, (target) => isRefusing && bad.has(target), 15 * secondMs);

  await scrape(below(2) * minuteMs, false);
  for (const isRefusing of [below(2) === 0, true]) {
    const rejectedCount = site.entry.counts.rejected;
    receiver.turnsAway = () => outage;
    await scrape((1 + below(6)) * minuteMs, isRefusing);
    assert.equal(site.entry.counts.rejected, rejectedCount, 'an outage has cost samples');
    assert.match(site.problems[0]?.remedy ?? '', /Samples are queued/);
    receiver.turnsAway = () => undefined;
    await scrape(9 * minuteMs, isRefusing);
    assert.ok(site.entry.delayMs < 30 * secondMs, `the entry is ${site.entry.delayMs} ms behind`);
  }
  await site.advance(minuteMs);
  const innocent = receiver.lackingTargets().filter((instance) => !bad.has(Number(instance.slice(1))));
  assert.deepEqual(innocent, [], 'targets without a refused series have lost samples');
  assert.equal(site.gapReasons.length > 0, bad.size > 0);
  // Without refusals, each of the four scrapes of a minute is one request.
  assert.ok(receiver.busiestMinuteCount <= 4 + 4 * 60, `${receiver.busiestMinuteCount} requests in a minute`);
}

test('whatever a receiver does, only refused targets lose samples, and the entry goes on with few requests', async () => {
  for (const seed of testSeeds(casesCount(outages.length, 1000)))
    await play(seed).catch((cause: unknown) => Promise.reject(new Error(`seed ${seed}`, { cause })));
});
