// /federate of a whole node. test/differential/federate.long.test.ts compares its formats with those of a real Prometheus.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { secondMs } from '../../src/base/index.ts';
import { customBoundsSchema } from '../../src/model/index.ts';
import { encodeHistogramMessage, encodeLabelFields, wrapSnappy, WriteRequestBuilder } from '../../src/wire/index.ts';
import { oneSample, postWrite, startTestNode, writeBody } from '../fixtures/server/node.ts';

test('targets that two servers scrape are federated as one series', async () => {
  const { node, url } = await startTestNode();
  try {
    await node.ready;
    const nowMs = Date.now() - secondMs;
    const copies = ['a', 'b'].map((replica) =>
      oneSample({ __name__: 'up', job: 'web', instance: 'w:1', __replica__: replica }, nowMs, 1),
    );
    assert.equal((await postWrite(url, writeBody(copies))).status, 204);
    const answer = await fetch(`${url}/federate?match[]=up{job="web"}`);
    assert.equal(await answer.text(), `# TYPE up untyped\nup{instance="w:1",job="web"} 1 ${nowMs}\n`);
    const refused = await fetch(`${url}/federate?match[]=up{`);
    assert.equal(refused.status, 400);
    assert.match(await refused.text(), /1:4: parse error: unexpected end of input inside braces/);
  } finally {
    await node.close();
  }
});

test('a histogram whose count was rounded below its buckets has no negative bucket of +Inf', async (t) => {
  const { node, url } = await startTestNode();
  t.after(() => node.close());
  await node.ready;
  const histogram = {
    schema: customBoundsSchema,
    hasFloatCounts: true,
    isGauge: false,
    isReset: false,
    count: 0.3,
    sum: 1,
    zeroThreshold: 0,
    zeroCount: 0,
    customBounds: [1, 2],
    positive: { indexes: [0, 1], counts: [0.1, 0.2] },
    negative: { indexes: [], counts: [] },
  };
  const request = new WriteRequestBuilder();
  const message = encodeHistogramMessage(histogram, Date.now() - secondMs);
  request.addSeries(encodeLabelFields([['__name__', 'wait']]), [], new Float64Array(), 0, 0, [message]);
  assert.equal((await postWrite(url, wrapSnappy(request.take()))).status, 204);
  const text = await (await fetch(`${url}/federate?match[]=wait`)).text();
  const counts = Array.from(text.matchAll(/^wait_(?:bucket|count)\S* (\S+)/gm), ([, count]) => Number(count));
  assert.deepEqual(counts, [0.1, 0.1 + 0.2, 0.1 + 0.2, 0.1 + 0.2]);
});
