// Random long-range queries over five real members give the answers of one node: with all up, with one down, and with two of the last
// release. TIMBALA_TEST_SEED and TIMBALA_TEST_QUERIES as in random-queries.long.test.ts.
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { minuteMs, present, secondMs, SeededRandom } from '../../src/base/index.ts';
import { writeHeaders } from '../fixtures/server/node.ts';
import { bearer } from '../fixtures/server/tokens.ts';
import { lastReleaseVersion, release } from '../support/last-release.ts';
import { LocalCluster, LocalNode, readBytesSent } from '../support/local-cluster.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { testSeed } from '../support/seeds.ts';
import { startTimbala } from '../support/servers.ts';
import { pick } from '../view/targets.ts';
import { bordersMs, randomHistory } from './history.ts';
import { difference } from './outcomes.ts';
import { randomQuery } from './queries.ts';
import { bodiesOf } from './store.ts';

const queriesCount = Number(process.env['TIMBALA_TEST_QUERIES'] ?? 200);
const random = new SeededRandom(testSeed);
const directory = temporaryDirectory('long-range');

const users = {
  operator: { roles: ['admin'], tenants: ['*'] },
  shop: { roles: ['read'], tenants: ['shop'] },
  both: { roles: ['read'], tenants: ['shop', 'default'] },
  restricted: { roles: ['read'], tenants: ['shop'], series: ['{job="job0"}', '{every="300s"}'] },
};
const secretOf = (user: string): string => `${user}-secret-of-this-test`;
const tokens = Object.entries(users).map(([name, own]) => ({ name, sha256: hash('sha256', secretOf(name)), ...own }));
writeFileSync(join(directory, 'web.yml'), JSON.stringify({ timbala: { tokens } }));
const extraArguments = [`--web-config-file=${join(directory, 'web.yml')}`];
const authorization = bearer(secretOf('operator'));

const last = release(lastReleaseVersion);
const alone = await startTimbala({ directory: join(directory, 'alone'), extraArguments });
const cluster = await LocalCluster.start({ directory, nodesCount: 5, extraArguments, headers: authorization });
after(async () => {
  await Promise.all([alone.kill(), cluster.kill()]);
  removeDirectory(directory);
});

async function post(url: string, tenant = 'default', body?: Uint8Array): Promise<void> {
  const headers = { ...writeHeaders, ...authorization, 'x-scope-orgid': tenant };
  const answer = await fetch(url, { method: 'POST', headers, ...(body && { body: body.slice() }) });
  assert.ok(answer.ok, await answer.text());
}

async function settle(): Promise<void> {
  assert.ok(await cluster.until(2 * minuteMs, (statuses) => statuses.every(({ marks }) => marks.dueCount === 0)));
}

const history = randomHistory(random);
// A float among histograms, as this history's stale markers are, has another owner. Such a series is read as samples.
for (const { labels, points } of history.filter((series) => series.labels.metricName === 'latency')) {
  history.push({
    labels: labels.with('__name__', 'steady_latency'),
    points: points.filter(({ value }) => value !== 'stale'),
  });
}
for (const { url } of [alone, present(cluster.nodes[0], 'a member')]) {
  for (const [tenant, series] of Object.entries({ shop: history, default: history.filter((_, at) => at % 7 === 0) })) {
    const bodies = bodiesOf(series);
    const send = async (): Promise<void> => {
      for (const body of bodies) await post(`${url}/api/v1/write`, tenant, body);
    };
    await Promise.all(Array.from({ length: 8 }, send));
  }
}
for (const step of ['flush', 'compact'])
  await Promise.all([alone, ...cluster.nodes].map(({ url }) => post(`${url}/internal/${step}`)));
await settle();

interface Answer {
  readonly status: string;
  readonly data?: unknown;
  readonly warnings?: string[];
  readonly infos?: string[];
}

/** Of several errors, stretches may find another one first. */
async function answerOf(url: string, user: string) {
  const text = await (await fetch(url, { headers: bearer(secretOf(user)) })).text();
  const asNumber = (_: string, value: unknown) => (typeof value === 'string' && /^-?\d/.test(value) && +value) || value;
  const { status, data, warnings, infos } = JSON.parse(text, asNumber) as Answer;
  return { status, data, warnings: warnings?.toSorted(), infos: infos?.toSorted() };
}

async function compare(count: number): Promise<void> {
  let answeredCount = 0;
  for (let i = 0; i < count; i++) {
    const query = randomQuery(random, bordersMs);
    const user = pick(random, ['shop', 'shop', 'both', 'restricted']);
    const times =
      'timeMs' in query ? { time: query.timeMs } : { start: query.startMs, end: query.endMs, step: query.stepMs };
    const form = new URLSearchParams(
      Object.entries(times).map(([name, timeMs]): [string, string] => [name, `${timeMs / secondMs}`]),
    );
    form.set('query', query.text);
    const path = `/api/v1/${'timeMs' in query ? 'query' : 'query_range'}?${form}`;
    const member = pick(random, cluster.running);
    const [expected, found] = await Promise.all([answerOf(alone.url + path, user), answerOf(member.url + path, user)]);
    // Owners add their series in another order.
    const tolerance = /\b(?:sum|avg)[ (]/.test(query.text) ? 1e-12 : 0;
    assert.equal(
      difference(found, expected, tolerance),
      undefined,
      `${user} at ${member.label}: ${JSON.stringify(query)}`,
    );
    if (JSON.stringify(expected).includes('"metric"')) answeredCount++;
  }
  assert.ok(answeredCount > count / 2, `only ${answeredCount} queries had a result`);
}

test('a panel that aggregates nothing moves its result between members, and not its samples', async () => {
  const [startMs, endMs] = [bordersMs[0], bordersMs[3]].map((timeMs = 0) => `${timeMs / secondMs}`);
  const bytesOf = async (query: string): Promise<number> => {
    const before = await readBytesSent(cluster.nodes, authorization);
    const form = new URLSearchParams({ query, start: `${startMs}`, end: `${endMs}`, step: '1d' });
    assert.equal((await answerOf(`${cluster.nodes[0]?.url}/api/v1/query_range?${form}`, 'shop')).status, 'success');
    return (await readBytesSent(cluster.nodes, authorization)) - before;
  };
  for (const metric of ['requests_total', 'steady_latency']) {
    // A parameter that needs series keeps the function at the member that is asked.
    const ofSamples = await bytesOf(`predict_linear(${metric}[1d], scalar(nothing))`);
    const ofRows = await bytesOf(`irate(${metric}[1d])`);
    assert.ok(ofRows < ofSamples / 3, `${metric}: ${ofRows} bytes, and ${ofSamples} for samples`);
  }
});

test(`${queriesCount / 2} random queries on five members (seed ${testSeed})`, () => compare(queriesCount / 2));

test(`${queriesCount / 2} more with a member down`, async () => {
  await cluster.nodes[4]?.stop();
  await compare(queriesCount / 2);
});

test(`${queriesCount} more with two members of the last release`, async () => {
  await cluster.nodes[3]?.stop();
  const peers = cluster.nodes.map(({ gossipAddress }) => gossipAddress);
  for (const index of [3, 4]) {
    const { label, directory: own, gossipAddress } = present(cluster.nodes[index], 'a member');
    const gossipPort = Number(gossipAddress.split(':')[1]);
    const options = {
      label,
      gossipPort,
      peers,
      extraArguments,
      directory: own,
      checkout: last,
      headers: authorization,
    };
    const node = (cluster.nodes[index] = await LocalNode.prepare(options));
    await node.spawn();
    await node.ready();
  }
  await settle();
  await compare(queriesCount);
});
