// The search for metrics and their metadata. test/differential/search.long.test.ts compares scores, order and errors with
// those of a real Prometheus.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { secondMs } from '../../src/base/index.ts';
import { encodeWriteRequest, wrapSnappy } from '../../src/wire/index.ts';
import { oneSample, postWrite, startTestNode } from '../fixtures/server/node.ts';

test('found metrics have the type, help and unit of their family', async () => {
  const { node, url } = await startTestNode();
  try {
    await node.ready;
    const names = ['shop_orders_total', 'shop_wait_bucket', 'shop_wait_count', 'shop_temperature_total', 'shop_x'];
    const series = names.map((name) => oneSample({ __name__: name, job: 'web' }, Date.now() - secondMs, 1));
    const metadata = [
      { metric: 'shop_orders_total', type: 'counter', help: 'Orders.', unit: '' },
      { metric: 'shop_wait', type: 'histogram', help: 'Time.', unit: 'seconds' },
      { metric: 'shop_temperature', type: 'gauge', help: 'No counter.', unit: '' },
    ];
    assert.equal((await postWrite(url, wrapSnappy(encodeWriteRequest(series, metadata)))).status, 204);
    const answer = await fetch(`${url}/api/v1/search/metric_names?search[]=shop_&include_metadata=true&batch_size=4`);
    const lines = (await answer.text()).trimEnd().split('\n');
    const ofWait = { type: 'histogram', help: 'Time.', unit: 'seconds' };
    assert.deepEqual(
      lines.map((line) => JSON.parse(line) as unknown),
      [
        {
          results: [
            { name: 'shop_orders_total', type: 'counter', help: 'Orders.' },
            { name: 'shop_temperature_total' },
            { name: 'shop_wait_bucket', ...ofWait },
            { name: 'shop_wait_count', ...ofWait },
          ],
        },
        { results: [{ name: 'shop_x' }] },
        { status: 'success', has_more: false, returned: 5 },
      ],
    );
  } finally {
    await node.close();
  }
});
