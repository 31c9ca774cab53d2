// Histograms, start timestamps and exemplars are stored as series of their own. No answer shows or counts them as such.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { dayMs, secondMs } from '../../src/base/index.ts';
import { startTestNode, type TestNode } from '../fixtures/server/node.ts';
import type { Scrape } from './model.ts';
import { ask } from './readers.ts';
import { sentSeries, write } from './targets.ts';

const nowMs = Date.now();
const firstMs = Math.floor(nowMs / secondMs - 1) * secondMs;
const scrapes = (...kinds: Scrape['kind'][]): Scrape[] =>
  kinds.map((kind, i) => ({ timeMs: firstMs + i, kind, value: i + 1, startMs: kind === 'stale' ? 0 : firstMs - 1 }));
/** Three series, which are stored as ten. */
const series = [
  sentSeries({ __name__: 'm', job: 'j', i: 'floats' }, scrapes('float', 'float')),
  sentSeries({ __name__: 'm', job: 'j', i: 'histograms' }, scrapes('histogram', 'histogram')),
  sentSeries({ __name__: 'm', job: 'j', i: 'interrupted' }, scrapes('histogram', 'stale', 'histogram')),
];
let running: TestNode;

before(async () => {
  running = await startTestNode();
  await running.node.ready;
  await write(running.url, series);
});

after(() => running.node.close());

interface Row {
  readonly name: string;
  readonly value: number;
}

async function assertHeadCounts({ url }: TestNode): Promise<void> {
  type Status = Record<string, readonly Row[]> & { readonly headStats: { readonly numSeries: number } };
  const status = await ask<Status>(url, 'status/tsdb', { limit: 10_000 });
  const metrics = status['seriesCountByMetricName'] ?? [];
  assert.equal(metrics.find(({ name }) => name === 'm')?.value, 3);
  assert.equal(status['seriesCountByLabelValuePair']?.find(({ name }) => name === 'i=interrupted')?.value, 1);
  // The others are the node's own metrics, which it may scrape at any moment.
  const allCount = metrics.reduce((sum, { value }) => sum + value, 0);
  assert.equal(status.headStats.numSeries, allCount);
  const { head } = await ask<{ head: { seriesCount: number } }>(url, 'status/storage');
  const later = await ask<Status>(url, 'status/tsdb');
  assert.ok(
    head.seriesCount >= allCount && head.seriesCount <= later.headStats.numSeries,
    `${head.seriesCount} of ${allCount}`,
  );
}

test('the status of the head counts each series once', () => assertHeadCounts(running));

test('cardinality and the preview of a delete count each series once', async () => {
  const { url } = running;
  const counts = await ask<{ seriesCount: number; pairs: unknown[] }>(url, 'cardinality', {
    'match[]': 'm',
    label: '__value_kind__',
  });
  assert.deepEqual([counts.seriesCount, counts.pairs], [3, []]);
  const preview = await ask<{ seriesCount: number; samplesCount: number }>(url, 'admin/tsdb/delete_series/preview', {
    'match[]': 'm',
  });
  assert.deepEqual([preview.seriesCount, preview.samplesCount], [3, 7]);
  assert.equal((await ask<unknown[]>(url, 'series/nodes', { 'match[]': 'm' })).length, 3);
});

test('for a selector, no series has the label of companions', async () => {
  const { url } = running;
  const countsOf = async (matcher: string): Promise<number[]> => {
    const selector = `m{__value_kind__${matcher}}`;
    const { result } = await ask<{ result: unknown[] }>(url, 'query', { query: selector });
    const listed = await ask<unknown[]>(url, 'series', { 'match[]': selector });
    const values = await ask<unknown[]>(url, 'label/i/values', { 'match[]': selector });
    return [result, listed, values, await ask<unknown[]>(url, 'query_exemplars', { query: selector })].map(
      ({ length }) => length,
    );
  };
  for (const matcher of ['=""', '!="histogram"']) assert.deepEqual(await countsOf(matcher), [3, 3, 3, 3], matcher);
  for (const matcher of ['="histogram"', '="exemplar"', '=~".+"'])
    assert.deepEqual(await countsOf(matcher), [0, 0, 0, 0], matcher);
});

test('no other answer has the label of companions', async () => {
  for (const path of [
    'api/v1/labels',
    'api/v1/label/__value_kind__/values',
    'api/v1/search/label_names',
    'api/v1/search/label_values?label=__value_kind__',
    'api/v1/query?query=m + on (job) group_left absent(n)&explain=true&stats=all',
    'federate?match[]=m',
  ]) {
    const response = await fetch(`${running.url}/${path.replace('+', '%2B')}`);
    const text = await response.text();
    assert.equal(response.status, 200, text);
    assert.doesNotMatch(text, /__value_kind__|"exemplar"/, path);
  }
});

test('each series counts once after a restart', async () => {
  await running.node.close();
  running = await startTestNode(running.disk);
  await running.node.ready;
  await write(running.url, series);
  await assertHeadCounts(running);
});

test('each series counts once in a part', async () => {
  const dayBefore = scrapes('histogram', 'stale').map((each) => ({ ...each, timeMs: each.timeMs - dayMs, startMs: 1 }));
  await write(running.url, [
    sentSeries({ __name__: 'm', i: '0' }, dayBefore),
    sentSeries({ __name__: 'm', i: '1' }, dayBefore.slice(0, 1)),
  ]);
  assert.equal((await fetch(`${running.url}/internal/flush`, { method: 'POST' })).status, 204);
  const { blocks } = await ask<{ blocks: { stats: { numSeries: number } }[] }>(running.url, 'status/tsdb/blocks');
  assert.equal(blocks[0]?.stats.numSeries, 2);
});
