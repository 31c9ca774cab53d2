// Requests of an import against a real node, behind a limit for their size.
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { histogramOf } from '../../test/fixtures/import/downsampling.ts';
import { startTestNode, writeHeaders } from '../../test/fixtures/server/node.ts';
import { TimbalaError } from '../base/index.ts';
import { SampleBuffer } from '../model/index.ts';
import { ReplicaLabels } from '../promql/index.ts';
import { encodeLabelFields } from '../wire/index.ts';
import { CheckedSender } from './checked-sender.ts';
import { SeriesSender } from './series-sender.ts';

const startMs = Date.UTC(2024, 0, 1);

async function nodeFor(t: TestContext, bodyBytesMax = Infinity) {
  const { node, url } = await startTestNode();
  t.after(() => node.close());
  await node.ready;
  const post = async (path: string, body: Uint8Array<ArrayBuffer>, version = 1): Promise<Uint8Array> => {
    if (body.length > bodyBytesMax) throw new TimbalaError('HTTP_BODY_TOO_LARGE', 'a proxy limits the size');
    const type = version === 2 && { 'content-type': 'application/x-protobuf;proto=io.prometheus.write.v2.Request' };
    const response = await fetch(`${url}/api/v1/${path}`, {
      method: 'POST',
      headers: { ...writeHeaders, ...type },
      body,
    });
    assert.ok(response.ok, `${path}: ${response.status}`);
    return new Uint8Array(await response.arrayBuffer());
  };
  return {
    /** Imports what `add` adds, and returns what was lost. */
    async send(add: (series: SeriesSender) => Promise<void>): Promise<CheckedSender['lost']> {
      const checked = new CheckedSender(
        {
          write: async (body, version) => void (await post('write', body, version)),
          read: (body) => post('read', body),
        },
        ReplicaLabels.withPods(),
      );
      const series = new SeriesSender({ send: (body, version) => checked.send(body, version) });
      await add(series);
      await series.end();
      return checked.lost;
    },
    async valueOf(query: string): Promise<number> {
      const response = await fetch(
        `${url}/api/v1/query?${new URLSearchParams({ query, time: `${startMs / 1000 + 3000}` })}`,
      );
      return Number(
        ((await response.json()) as { data: { result: { value: [number, string] }[] } }).data.result[0]?.value[1],
      );
    },
  };
}

const fieldsOf = (name: string, replica = 'a'): Uint8Array =>
  encodeLabelFields([
    ['__name__', name],
    ['__replica__', replica],
  ]);

/** One value a second. With `hasStarts`, the request has version 2.0. */
function floats(values: readonly number[], hasStarts = false): SampleBuffer {
  const samples = new SampleBuffer(values.length);
  samples.values.set(values);
  samples.timestampsMs.set(values.map((_, i) => startMs + 1000 * i));
  return Object.assign(samples, hasStarts && { startsMs: values.map(() => startMs - 1) });
}

test('a stored sample never changes, and only a difference in nine digits is a loss, in both versions of the protocol', async (t) => {
  const { send, valueOf } = await nodeFor(t);
  for (const hasStarts of [false, true]) {
    const name = `sales_${hasStarts}`;
    const importOf = (values: readonly number[], replica?: string) =>
      send((series) => series.addFloats(fieldsOf(name, replica), floats(values, hasStarts), 0, values.length));
    assert.equal(await importOf([100, 9000, 30, NaN]), undefined);
    assert.equal(await importOf([100 - 1e-9, 9000 + 1e-7, 30, NaN, 5]), undefined, 'rounded, equal and new values');
    assert.equal(await importOf([1, 1, 1], 'b'), undefined, 'the other server of a pair');
    const lost = await importOf([100, 90, 30, NaN, 50_000]);
    assert.deepEqual([lost?.count, lost?.startMs, lost?.endMs], [2, startMs + 1000, startMs + 4000]);
    assert.deepEqual([lost?.example.sent, lost?.example.stored], ['90', '9000']);
    assert.equal(await valueOf(`max_over_time(${name}{__replica__="a"}[1h])`), 9000);
    assert.equal(await valueOf(`min_over_time(${name}{__replica__="a"}[1h])`), 5);
  }
});

test('of two histograms for one time, the later import has a loss', async (t) => {
  const { send } = await nodeFor(t);
  const importOf = (counts: readonly number[]) =>
    send((series) =>
      series.addHistograms(fieldsOf('latency'), [{ timeMs: startMs, histogram: histogramOf(counts, false) }]),
    );
  assert.equal(await importOf([5, 0, 5]), undefined);
  assert.equal(await importOf([5, 0, 5]), undefined);
  assert.equal((await importOf([1, 0, 1]))?.count, 1);
});

test('requests are divided until they are accepted, between series and within one', async (t) => {
  const { send, valueOf } = await nodeFor(t, 2000);
  const values = Array.from({ length: 1000 }, (_, i) => i);
  for (const hasStarts of [false, true]) {
    const name = `long_${hasStarts}`;
    const add = (step: number) => async (series: SeriesSender) => {
      await series.addFloats(
        fieldsOf(name),
        floats(
          values.map((value) => value * step),
          hasStarts,
        ),
        0,
        values.length,
      );
      for (let i = 0; i < 200; i++) await series.addFloats(fieldsOf(`${name}_${i}`), floats([1], hasStarts), 0, 1);
    };
    assert.equal(await send(add(2)), undefined);
    assert.equal(await valueOf(`sum_over_time(${name}[1h])`), 999_000);
    assert.equal(await valueOf(`count(last_over_time({__name__=~"${name}_.+"}[1h]))`), 200);
    assert.equal((await send(add(1)))?.count, 999);
  }
});

test('a limit below one sample ends the import with its reason', async (t) => {
  const { send } = await nodeFor(t, 10);
  await assert.rejects(
    send((series) => series.addFloats(fieldsOf('a'), floats([1, 2]), 0, 2)),
    /IMPORT_REFUSED: a proxy limits the size/,
  );
});
