import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeLabels, Labels } from '../model/index.ts';
import { encodeWriteRequest, wrapSnappy } from '../wire/index.ts';
import { FakeHead, hex, createKernel, oneSample, readBatch } from '../../test/fixtures/wasm/wire-kernel.ts';

const labelsOf = (pairs: readonly string[]): Labels =>
  Labels.of(pairs.flatMap((name, at) => (at % 2 === 0 ? [[name, pairs[at + 1] ?? ''] as const] : [])));

test('the same bytes are other series for each tenant, also when the cache knows them', () => {
  const sent = [
    ['__name__', 'a', 'job', 'x'],
    ['z', '1', 'Upper', '1', '__name__', 'b', '__unit__', 's', '__tenant__', ''],
    ['__name__', 'c'],
  ];
  const body = wrapSnappy(
    encodeWriteRequest([...sent, ['__name__', 'd', '__tenant__', 'shop']].map((labels) => oneSample(...labels))),
  );
  const kernel = createKernel();
  const head = new FakeHead();
  for (const newSeriesCount of [3, 0]) {
    for (const tenant of ['shop', '', 'x'.repeat(64), 'sho']) {
      kernel.bodyBuffer(body.length).set(body);
      const batch = kernel.decode(body.length, -Infinity, Infinity, 1, tenant);
      assert.equal(batch.newSeriesCount, newSeriesCount);
      const expected = sent.map((pairs) => hex(encodeLabels(labelsOf(pairs).with('__tenant__', tenant))));
      assert.deepEqual(
        readBatch(batch, head).rows.map(({ labels }) => labels),
        [...expected, undefined],
      );
    }
  }
});
