// --enable-feature=use-start-timestamps on a whole node.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { secondMs } from '../../src/base/index.ts';
import { parseConfig } from '../../src/server/common/config.ts';
import { startTestNode, until } from '../fixtures/server/node.ts';
import { sentSeries, write } from '../view/targets.ts';
import { quickGroup, valuesAt } from './support.ts';

const expr = 'increase(errors_total[5m]) > 0';

test("the flag lets an alert see a counter's first value, and a query's header still wins", async (t) => {
  const { node, url } = await startTestNode(undefined, { 'enable-feature': 'use-start-timestamps' });
  t.after(() => node.close());
  await node.ready;
  const startMs = Date.now() - 70 * secondMs;
  const scrapes = [5, 65].map(
    (seconds) => ({ timeMs: startMs + seconds * secondMs, kind: 'float', value: 3, startMs }) as const,
  );
  await write(url, [sentSeries({ __name__: 'errors_total' }, scrapes)]);
  assert.equal((await valuesAt(url, expr)).length, 1);
  const headers = { 'x-prometheus-use-start-timestamps': 'false' };
  assert.match(await (await fetch(`${url}/api/v1/query?query=${expr}`, { headers })).text(), /"result":\[\]/);
  const body = JSON.stringify(quickGroup([{ alert: 'Errors', expr }]));
  assert.ok((await fetch(`${url}/config/v1/rules/shop`, { method: 'POST', body })).ok);
  await until(async () => (await valuesAt(url, 'ALERTS{alertstate="firing"}')).length > 0, 'the alert fires');
});

test("Prometheus's features for storing start timestamps are refused, and point to this one", () => {
  for (const name of ['st-storage', 'use-start-timestamps,created-timestamp-zero-ingestion'])
    assert.throws(
      () => parseConfig({ 'enable-feature': name }, 'box'),
      /always stored, and use-start-timestamps makes/,
    );
  assert.equal(parseConfig({}, 'box').usesStartTimestamps, false);
});
