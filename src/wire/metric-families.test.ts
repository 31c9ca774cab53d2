// test/differential/federate.long.test.ts compares the messages with those of a real Prometheus.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ByteReader, kib } from '../base/index.ts';
import { encodeMetricFamily } from './metric-families.ts';

test('a large family is one message, which comes in small pieces', () => {
  for (const count of [0, 1, 3000]) {
    const ids = Array.from({ length: count }, (_, index) => `${index}`.padStart(500, 'x'));
    const metrics = () => ids.map((id) => ({ labels: ['id', id], timeMs: 1, value: 1 }));
    const pieces = Array.from(encodeMetricFamily('up', 'untyped', metrics), (piece) => piece.slice());
    assert.ok(pieces.every(({ length }) => length < 300 * kib));
    const whole = Buffer.concat(pieces);
    const reader = new ByteReader(whole);
    assert.equal(reader.uvarint(), reader.remaining);
    assert.deepEqual(whole.toString('latin1').match(/x+\d+/g) ?? [], ids);
  }
});
