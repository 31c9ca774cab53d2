// Query workers keep lists of series between queries. A repeated query must still find new series.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { oneSample, postWrite, startTestNode, writeBody } from '../fixtures/server/node.ts';

test('a repeated query finds each new series that matches, among new ones that do not', async () => {
  const { node, url } = await startTestNode();
  try {
    await node.ready;
    const expected: string[] = [];
    for (const [i, name] of ['asked', 'other', 'asked', 'other', 'other', 'asked', 'other', 'asked'].entries()) {
      const body = writeBody([oneSample({ __name__: name, i: `${i}` }, Date.now() - 1000, 1)]);
      assert.equal((await postWrite(url, body)).status, 204);
      if (name === 'asked') expected.push(`${i}`);
      if (i === 3) await fetch(`${url}/internal/flush`, { method: 'POST' });
      const answer = await fetch(`${url}/api/v1/query?query=asked`);
      const { data } = (await answer.json()) as { data: { result: { metric: { i: string } }[] } };
      assert.deepEqual(
        data.result.map(({ metric }) => metric.i),
        expected,
      );
    }
  } finally {
    await node.close();
  }
});
