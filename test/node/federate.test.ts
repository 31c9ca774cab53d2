// /federate of a whole node. test/differential/federate.long.test.ts compares its formats with those of a real Prometheus.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { secondMs } from '../../src/base/index.ts';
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
