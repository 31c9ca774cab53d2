// Random receivers that store all of a request, some of it or nothing, with each status, with outages, with shards and with a
// limit on age. The rules of decision.ts must hold for all of them. The receiver checks that no sample is invented or overtaken.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { crc32 } from 'node:zlib';
import { minuteMs, SeededRandom, secondMs } from '../../src/base/index.ts';
import { casesCount, testSeeds } from '../support/seeds.ts';
import { outOfOrder, PlayedReceiver } from './played-receiver.ts';
import type { SiteResponse } from './site.ts';

const redirectsAndFailures = [301, 307, 500, 501, 502, 503, 504];
const clientErrors = [
  400, 401, 402, 403, 404, 405, 406, 407, 408, 409, 410, 411, 413, 415, 418, 421, 422, 426, 429, 431,
];
const unexplainedRefusals = [400, 403, 409, 413, 422];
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

const shardOutages: readonly SiteResponse[] = [
  'hang',
  502,
  503,
  500,
  { status: 500, headers: { 'retry-after': '8' } },
  { status: 503, headers: { 'retry-after': '20' } },
];
const unknownWordsForAge: readonly SiteResponse[] = [
  400,
  { status: 400, body: '<html><h1>Bad Request</h1></html>' },
  { status: 409, body: 'Conflict' },
  { status: 422, body: '{"error":"the timestamp precedes the ingestion window"}' },
];

/** The receiver does not recover just before a newest probe. outages.long.test.ts has that case. */
function endOutage(receiver: PlayedReceiver, outage: SiteResponse | undefined): void {
  receiver.turnsAway = (samples) => {
    if (receiver.isNewestProbe(samples)) return outage;
    receiver.turnsAway = () => undefined;
    return undefined;
  };
}

function assertKeepsUp({ site, busiestMinuteCount }: PlayedReceiver): void {
  assert.ok(site.entry.delayMs < 30 * secondMs, `the entry is ${site.entry.delayMs} ms behind`);
  // Without refusals, each of the four scrapes of a minute is one request.
  assert.ok(busiestMinuteCount <= 4 + 4 * 60, `${busiestMinuteCount} requests in a minute`);
}

async function playRefusals(seed: number): Promise<void> {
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
    endOutage(receiver, outage);
    await scrape(9 * minuteMs, isRefusing);
    assertKeepsUp(receiver);
  }
  await site.advance(minuteMs);
  const innocent = receiver.lackingTargets().filter((instance) => !bad.has(Number(instance.slice(1))));
  assert.deepEqual(innocent, [], 'targets without a refused series have lost samples');
  assert.equal(site.gapReasons.length > 0, bad.size > 0);
}

async function playShards(seed: number): Promise<void> {
  const random = new SeededRandom(seed);
  const receiver = new PlayedReceiver();
  const scrape = (minutes: number) => receiver.scrape(targetsCount, minutes * minuteMs, undefined, 15 * secondMs);
  const targetsCount = 1 + random.below(8);
  const shardsCount = 2 + random.below(4);
  receiver.storesSome = true;
  receiver.site.roundTripMs = random.below(300);
  await scrape(random.below(2));
  // A rolling restart takes down one shard after the other.
  for (let down = 0; down < 2; down++) {
    const outage = shardOutages[(seed + down) % shardOutages.length];
    receiver.shardOf = (series) => (crc32(`${seed} ${series}`) % shardsCount === down ? outage : undefined);
    await scrape(4 + random.below(12));
  }
  receiver.shardOf = () => undefined;
  await scrape(3);
  assertKeepsUp(receiver);
  assert.deepEqual(receiver.lackingTargets(), []);
}

async function playOldBacklog(seed: number): Promise<void> {
  const random = new SeededRandom(seed);
  const receiver = new PlayedReceiver();
  const scrape = (minutes: number) => receiver.scrape(targetsCount, minutes * minuteMs, undefined, 15 * secondMs);
  const targetsCount = 1 + random.below(8);
  const limitMinutes = 6 + random.below(4);
  const outage = outages[random.below(outages.length)];
  const response = unknownWordsForAge[seed % unknownWordsForAge.length] ?? 400;
  Object.assign(receiver, { storesSome: random.below(2) === 0, overtakenMax: 1 });
  receiver.ageLimit = { ageMsMax: limitMinutes * minuteMs, response };
  receiver.site.roundTripMs = random.below(300);
  await scrape(random.below(2));
  receiver.turnsAway = () => outage;
  // Probes look five minutes beyond a round, and those samples are too old as well.
  await scrape(limitMinutes + 6 + random.below(5));
  receiver.turnsAway = () => undefined;
  await scrape(5);
  assertKeepsUp(receiver);
  const resumedMs = receiver.site.clock.nowMs();
  await scrape(2);
  assert.deepEqual(receiver.site.gapReasons, ['rejected']);
  assert.ok(
    receiver.lackingSamples().every(({ timeMs }) => timeMs < resumedMs),
    'new samples are lost',
  );
}

async function playSeeds(count: number, play: (seed: number) => Promise<void>): Promise<void> {
  for (const seed of testSeeds(casesCount(count, 1000)))
    await play(seed).catch((cause: unknown) => Promise.reject(new Error(`seed ${seed}`, { cause })));
}

test('whatever a receiver refuses, only refused targets lose samples, and the entry goes on with few requests', () =>
  playSeeds(outages.length, playRefusals));

test('a receiver whose shards are down in turn gets every sample', () =>
  playSeeds(2 * shardOutages.length, playShards));

test('a receiver that refuses the backlog as too old in unknown words gets new samples, and the backlog becomes a gap', () =>
  playSeeds(3 * unknownWordsForAge.length, playOldBacklog));
