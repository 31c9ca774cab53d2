// A cluster records and answers what a single node answers, although its rules share reads, its members compare digests, and readers are
// told more marks than there are. One member misses samples, so that the copies differ.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { minuteMs } from '../../src/base/index.ts';
import { TestCluster } from '../fixtures/server/cluster.ts';
import { startTestNode, until } from '../fixtures/server/node.ts';
import { quickGroup } from '../rules/support.ts';
import { freePorts } from '../support/ports.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { testRandom } from '../support/seeds.ts';
import { write } from '../view/targets.ts';
import { expressions, Rollouts } from './rollouts.ts';

/** The others fail for some pods, or record series that queries would unite. */
const recorded = expressions.filter((text) => !/__replica__|__name__=~/.test(text));

async function answerOf(url: string, query: string, timeMs: number): Promise<string[]> {
  const { data, error } = await new PrometheusApi(url).query({ query, timeMs });
  assert.ok(data?.resultType === 'vector', error);
  return data.result.map((each) => JSON.stringify({ ...each, metric: { ...each.metric, __name__: undefined } })).sort();
}

test('recorded results and queries of a cluster are those of a single node', async (t) => {
  const cluster = new TestCluster(await freePorts(3));
  const single = await startTestNode();
  t.after(() => Promise.all([cluster.close(), single.node.close()]));
  await cluster.start();
  await cluster.ready();
  const { url } = cluster.at(0);
  const pods = new Rollouts(testRandom(), Date.now() - 25 * minuteMs);
  const scrape = async (minutes: number): Promise<void> => {
    const series = Array.from({ length: minutes }, () => pods.advance(4)).flat();
    await Promise.all([write(url, series), write(single.url, series)]);
  };
  const compare = async (): Promise<void> => {
    const sinceMs = Date.now();
    const api = new PrometheusApi(url);
    let timeMs = 0;
    await until(async () => {
      const [progress] = await api.raw('timbala_rule_group_slot[1m]', Date.now());
      timeMs = 1000 * (progress?.values.findLast(([, value]) => Number(value) > 0)?.[0] ?? 0);
      return timeMs > sinceMs;
    }, 'a further slot is done');
    for (const [index, text] of recorded.entries()) {
      const expected = await answerOf(single.url, text, timeMs);
      assert.deepEqual(await answerOf(url, `last_over_time(rule${index}[1ms])`, timeMs), expected, text);
      for (const member of cluster.nodes) assert.deepEqual(await answerOf(member.url, text, timeMs), expected, text);
    }
  };
  await scrape(21);
  const body = JSON.stringify(quickGroup(recorded.map((expr, index) => ({ record: `rule${index}`, expr }))));
  assert.ok((await fetch(`${url}/config/v1/rules/shop`, { method: 'POST', body })).ok);
  await compare();
  await cluster.at(2).node.close();
  await scrape(2);
  await cluster.startAgain(2);
  await cluster.ready();
  await compare();
  await fetch(`${url}/internal/flush`, { method: 'POST' });
  await scrape(2);
  await compare();
});
