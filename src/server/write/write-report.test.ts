// Rejected samples are counted and logged, and senders get an answer that lets them continue.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import {
  oneSample,
  postWrite,
  startTestNode,
  type TestNode,
  writeBody,
  writeHeaders,
} from '../../../test/fixtures/server/node.ts';

let running: TestNode;

before(async () => {
  running = await startTestNode();
  await running.node.ready;
});

after(() => running.node.close());

async function metric(name: string): Promise<Map<string, number>> {
  const exposition = await (await fetch(`${running.url}/metrics`)).text();
  const lines = exposition.matchAll(new RegExp(`^${name}\\{\\w+="(\\w+)"\\} (\\S+)$`, 'gm'));
  return new Map([...lines].map(([, label = '', value]) => [label, Number(value)]));
}

const linesOf = (event: string): readonly Readonly<Record<string, unknown>>[] =>
  running.log.lines.filter((line) => line.event === event).map(({ fields }) => fields);

test('invalid samples of a request are skipped, counted and logged, and the rest is stored', async () => {
  const nowMs = Date.now();
  const latin1 = Buffer.from(writeBody([oneSample({ __name__: 'bad', place: 'Systxme' }, nowMs, 1)]));
  latin1[latin1.indexOf('Systxme') + 4] = 0xe8;
  const bodies = [
    writeBody([
      oneSample({ __name__: 'good', i: '1' }, nowMs, 1),
      { labels: ['__name__', 'bad', 'twice', 'a', 'twice', 'b'], timestampsMs: [nowMs], values: Float64Array.of(1) },
      oneSample({ nameless: 'x' }, nowMs, 1),
      oneSample({ __name__: 'far' }, nowMs + 30 * 86_400_000, 1),
      oneSample({ __name__: 'good', i: '2' }, nowMs, 2),
    ]),
    new Uint8Array(latin1),
  ];
  const examples = {
    LABEL_NAME_DUPLICATE: /twice/,
    METRIC_NAME_MISSING: /nameless/,
    OUT_OF_BOUNDS_FUTURE: /far/,
    LABEL_VALUE_INVALID: /place/,
  };
  assert.equal(
    (await metric('timbala_rejected_samples_total')).get('LABEL_VALUE_INVALID'),
    0,
    'there before it counts',
  );
  for (const attempt of [1, 2]) {
    for (const [index, body] of bodies.entries()) {
      const response = await postWrite(running.url, body);
      assert.equal(response.status, 204);
      assert.equal(response.headers.get('x-timbala-skipped-samples'), index === 0 ? '3' : '1');
    }
    const counts = await metric('timbala_rejected_samples_total');
    for (const [reason, example] of Object.entries(examples)) {
      assert.equal(counts.get(reason), attempt, `${reason} is counted`);
      const lines = linesOf('samples-skipped').filter((fields) => fields['reason'] === reason);
      assert.equal(lines.length, 1, 'at most one line a minute');
      assert.match(String(lines[0]?.['example']), example);
    }
  }
  const answer = await fetch(`${running.url}/api/v1/query?query=count(good)`);
  assert.match(await answer.text(), /"2"\]/);
});

test('a request that is refused as a whole is counted and logged, with a remedy', async () => {
  const otherType = 'application/x-protobuf;proto=other.Request';
  const response = await postWrite(running.url, Uint8Array.of(0), { ...writeHeaders, 'content-type': otherType });
  assert.equal(response.status, 415);
  assert.equal((await postWrite(running.url, Uint8Array.of(120))).status, 400);
  const counts = await metric('timbala_write_refusals_total');
  assert.deepEqual([counts.get('WRITE_TYPE_UNSUPPORTED'), counts.get('WIRE_CORRUPT')], [1, 1]);
  const lines = linesOf('write-refused');
  assert.deepEqual(
    lines.map(({ code }) => code),
    ['WRITE_TYPE_UNSUPPORTED', 'WIRE_CORRUPT'],
  );
  assert.match(String(lines[0]?.['reason']), /send prometheus\.WriteRequest or io\.prometheus\.write\.v2\.Request/);
});
