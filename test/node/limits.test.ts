// Limits in a whole node: what senders of each protocol are told.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { postWrite, startTestNode, writeBody, writeHeaders } from '../fixtures/server/node.ts';
import { encodeSymbolizedRequest } from '../fixtures/wasm/wire-symbols.ts';
import { wrapSnappy } from '../../src/wire/index.ts';
import { countOf, many, setLimits, write } from './limits-support.ts';

test('each protocol tells its sender of refused series, and nothing of dropped ones; both hold after a restart', async (t) => {
  let node = await startTestNode();
  t.after(() => node.node.close());
  await node.node.ready;
  await setLimits([node], 'series_per_metric: 2\ndrop: [debug]', 2);
  const post = (path: string, type: string, body: string): Promise<Response> =>
    fetch(`${node.url}/api/v1/${path}`, { method: 'POST', headers: { 'content-type': type }, body });
  const ids = ['0', '1', '2'];
  const senders: Record<string, (metric: string) => Promise<Response>> = {
    one: (metric) => postWrite(node.url, writeBody(many(metric, 3))),
    two: (metric) =>
      postWrite(node.url, wrapSnappy(encodeSymbolizedRequest(many(metric, 3))), {
        ...writeHeaders,
        'content-type': 'application/x-protobuf;proto=io.prometheus.write.v2.Request',
      }),
    text: (metric) => post('import/prometheus', 'text/plain', ids.map((id) => `${metric}{id="${id}"} 1\n`).join('')),
    otlp: (name) => {
      const point = { timeUnixNano: `${Date.now()}000000`, asDouble: 1 };
      const dataPoints = ids.map((id) => ({ ...point, attributes: [{ key: 'id', value: { stringValue: id } }] }));
      const resourceMetrics = [{ scopeMetrics: [{ metrics: [{ name, gauge: { dataPoints } }] }] }];
      return post('otlp/v1/metrics', 'application/json', JSON.stringify({ resourceMetrics }));
    },
  };
  const toldOf = async (response: Response): Promise<string> => {
    const { status, headers } = response;
    const isNamed = /has reached its limit of 2 active series/.test(await response.text());
    return [status, headers.get('x-prometheus-remote-write-samples-written'), isNamed && 'why']
      .filter(Boolean)
      .join(' ');
  };
  const told: string[] = [];
  for (const [name, send] of Object.entries(senders)) {
    told.push(`${name}: ${await toldOf(await send(name))}, ${await toldOf(await send('debug'))}`);
    assert.equal(await countOf(node, name), 2);
  }
  assert.deepEqual(told, ['one: 204, 204', 'two: 400 2 why, 204 3', 'text: 400 why, 204', 'otlp: 200 why, 200']);
  assert.deepEqual(
    node.log.lines.map(({ event, fields }) => `${event} ${fields['reason']}`),
    ['samples-skipped SERIES_LIMIT'],
  );
  const metrics = await (await fetch(`${node.url}/metrics`)).text();
  assert.match(metrics, /^timbala_\w+\{reason="DROPPED"\} 12$/m);
  assert.match(metrics, /^timbala_series_limit_use_ratio [1-9]/m);

  await fetch(`${node.url}/internal/flush`, { method: 'POST' });
  await node.node.close();
  node = await startTestNode(node.disk);
  assert.equal(await write(node, [...many('one', 5, 10), ...many('one', 2)]), 2);
  await write(node, many('debug', 1));
  await node.node.ready;
  assert.equal(await countOf(node, 'debug'), 0);
});
