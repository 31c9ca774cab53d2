// What an entry sends, and what it does with each response.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gib, hourMs, kib, mib, minuteMs, secondMs } from '../../src/base/index.ts';
import { forwardProblems } from '../../src/server/forward/problems.ts';
import { ForwardSite, names, startMs } from './site.ts';

const acceptedBy = (site: ForwardSite): string[] =>
  site.accepted.get('central')?.map(({ labels }) => String(labels)) ?? [];

test('a response that does not blame the samples loses none, and delays no other entry', async () => {
  for (const response of ['hang', 301, 307, 400, 401, 403, 404, 405, 408, 409, 413, 415, 429, 500, 503] as const) {
    const site = new ForwardSite({ central: {}, other: {} });
    site.respond = (_, host) => (host === 'central' ? response : 204);
    const timesMs = await site.scrape(10, ['m'], minuteMs);
    assert.deepEqual([site.timesAt('other'), site.entry.delayMs], [timesMs, 10 * minuteMs]);
    site.respond = () => 204;
    await site.advance(minuteMs + secondMs);
    assert.deepEqual([site.timesAt(), site.gapReasons, site.entry.failure], [timesMs, [], undefined], `${response}`);
  }
});

test('the backoff grows to 30 seconds, and Retry-After counts up to five minutes', async () => {
  const cases = [
    ['nonsense', 30],
    ['100', 100],
    ['86400', 300],
    [new Date(startMs + 2 * minuteMs).toUTCString(), 120],
  ] as const;
  for (const [header, longestSeconds] of cases) {
    const site = new ForwardSite();
    site.respond = () => ({ status: 429, headers: { 'retry-after': header } });
    await site.scrape(1, ['m'], 10 * minuteMs);
    const pausesMs = site.requests.map(({ atMs }, index) => atMs - (site.requests[index - 1]?.atMs ?? atMs));
    assert.equal(Math.round(Math.max(...pausesMs) / secondMs), longestSeconds);
  }
});

test('a request that is too large is halved, down to the one sample that is dropped', async () => {
  const site = new ForwardSite();
  site.respond = (samples) =>
    samples.length > 4 || samples.some(({ labels }) => labels.metricName === 'm7') ? 413 : 204;
  await site.scrape(1, names(20), 10 * secondMs);
  assert.deepEqual([site.counts, new Set(acceptedBy(site)).size], [{ sent: 19, rejected: 1 }, 19]);
});

test('a rejected batch costs the others nothing, and only operators see the response', async () => {
  const site = new ForwardSite();
  const body = `${'quoted '.repeat(100)}out of order: ${'quoted '.repeat(900)}`;
  site.respond = (samples) => (samples.some(({ labels }) => labels.metricName === 'bad') ? { status: 400, body } : 204);
  site.add([['a'], ['b', 'bad'], ['c']], { instances: ['1', '2', '3'] });
  await site.advance(minuteMs);
  assert.deepEqual(
    [acceptedBy(site), site.counts, site.requests.length],
    [['a{instance="1", job="j"}', 'c{instance="3", job="j"}'], { sent: 2, rejected: 2 }, 5],
  );
  const [[shown], ofReader, ofOther] = (['all', ['default'], ['shop']] as const).map((tenants) =>
    forwardProblems(site.forwarder.report(), tenants, "it's.yml"),
  ) as [ReturnType<typeof forwardProblems>, unknown[], unknown[]];
  assert.equal(shown?.what.match(/quoted/g)?.length, Math.floor(kib / 7) - 2);
  assert.match(
    shown?.line ?? '',
    / '\{job="j",instance="2"\}' --start=2026-01-01T00:00:00Z --end=2026-01-01T00:00:01Z --config-file='it'\\''s.yml'$/,
  );
  assert.deepEqual([ofReader.length, ofOther.length], [1, 0]);
  assert.doesNotMatch(JSON.stringify([ofReader, site.log]), /quoted/);
});

test('a backlog leaves in 16 parallel requests, and each series stays in order, also without room in the cache', async () => {
  for (const memoryBytes of [1024 * kib, 40 * kib]) {
    const site = new ForwardSite({ central: { queue_config: { max_samples_per_send: 10 } } }, undefined, memoryBytes);
    site.respond = () => (site.requests.length % 5 === 0 ? 503 : 204);
    const timesMs = await site.scrape(20, names(200), 1);
    await site.advance(5 * minuteMs);
    for (const name of names(200)) assert.deepEqual(site.timesAt('central', name), timesMs);
    assert.equal(Math.max(...site.requests.map(({ samples }) => samples.length)), 10);
    assert.equal(site.requests.filter(({ atMs }) => atMs === startMs).length, 16);
  }
});

test('the advice for a delay names what limits a round, and following it makes rounds larger', async () => {
  const longNames = names(40).map((name) => name.padEnd(50 * kib, 'x'));
  const behind = async (max_samples_per_send: number, memoryBytes: number) => {
    const site = new ForwardSite({ central: { queue_config: { max_samples_per_send } } }, undefined, memoryBytes);
    site.roundTripMs = minuteMs;
    site.add(
      Array.from({ length: 12 }, () => longNames),
      { instances: names(12) },
    );
    await site.advance(minuteMs + secondMs);
    return { sentCount: site.entry.counts.sent, remedy: site.problems[0]?.remedy ?? '' };
  };
  const small = await behind(2000, 16 * mib);
  const usual = await behind(2000, gib);
  const raised = await behind(4000, gib);
  assert.match(small.remedy, /Raise --memory/);
  assert.match(usual.remedy, /Raise queue_config.max_samples_per_send/);
  assert.deepEqual([small.sentCount, usual.sentCount, raised.sentCount], [80, 200, 320]);
});

test('timestamps that stand still, run backwards or lie far away cost no other series a sample', async () => {
  const site = new ForwardSite();
  const timesMs = [];
  for (const timeMs of [startMs, startMs, startMs - 1, startMs - hourMs, startMs + hourMs, 0, -5, startMs + 1]) {
    site.add([['odd']], { timeMs });
    timesMs.push(...(await site.scrape(1)));
  }
  assert.deepEqual([site.timesAt(), site.timesAt('central', 'odd')], [timesMs, [startMs, startMs + 1]]);
  assert.deepEqual([site.counts, site.gapReasons], [{ sent: 10, duplicate: 1, out_of_order: 1, out_of_bounds: 4 }, []]);
});

test('results of a catch-up are sent, however late they are', async () => {
  const site = new ForwardSite();
  const timesMs = [0, 2 * minuteMs, 90 * minuteMs].map((agoMs) => startMs - agoMs);
  for (const timeMs of timesMs) site.add([['r']], { timeMs, isOfRules: true });
  await site.advance(secondMs);
  assert.deepEqual([new Set(site.timesAt('central', 'r')), site.gapReasons], [new Set(timesMs), []]);
});

test('a new URL, new labels and new relabeling apply to the backlog, and other tenants stay out', async () => {
  const site = new ForwardSite({ central: { url: 'http://wrong' } });
  site.respond = (_, host) => (host === 'wrong' ? 404 : 204);
  site.add([['foreign']], { tenant: 'shop' });
  await site.scrape(1, ['m', 'twin', 'dropped', 'nameless'], minuteMs);
  const step = (regex: string, more: object) => ({
    source_labels: ['site', '__name__'],
    regex: `north;${regex}`,
    ...more,
  });
  const steps = [
    step('dropped', { action: 'drop' }),
    step('twin', { target_label: '__name__', replacement: 'm' }),
    step('nameless', { target_label: '__name__', replacement: '' }),
  ];
  site.follow({ central: { write_relabel_configs: steps } }, { site: 'north', job: 'unused' });
  await site.advance(secondMs);
  assert.deepEqual(
    [acceptedBy(site), site.counts],
    [['m{job="j", site="north"}'], { sent: 1, duplicate: 1, filtered: 1, invalid: 1 }],
  );
});

test('an unreadable secret pauses its entry, whose samples age meanwhile', async () => {
  const site = new ForwardSite({ central: { bearer_token_file: 'token', queue_config: { sample_age_limit: '1h' } } });
  const timesMs = await site.scrape(4, ['m'], 25 * minuteMs);
  assert.match(site.entry.failure?.reason ?? '', /token can't be read/);
  site.files['token'] = 'secret';
  await site.advance(minuteMs);
  assert.deepEqual([site.timesAt(), site.counts], [timesMs.slice(2), { sent: 2, too_old: 2 }]);
});
