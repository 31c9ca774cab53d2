import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '../../base/index.ts';
import { protobufOfJson } from './json.ts';

test('an integer of 64 bits keeps every bit', () => {
  const random = new SeededRandom(1);
  const edges = [0n, 10n ** 9n, 2n ** 32n, 2n ** 53n, 9n * 10n ** 18n, 2n ** 63n, 2n ** 64n - 2n];
  const half = (): bigint => BigInt(random.below(2 ** 32));
  const drawn = Array.from({ length: 2000 }, (_, index) => ((half() << 32n) | half()) >> BigInt(index % 40));
  for (const value of [...edges.flatMap((edge) => [edge, edge + 1n, BigInt.asUintN(64, edge - 1n)]), ...drawn]) {
    const metrics = [{ gauge: { dataPoints: [{ timeUnixNano: String(value) }] } }];
    const bytes = protobufOfJson(Buffer.from(JSON.stringify({ resourceMetrics: [{ scopeMetrics: [{ metrics }] }] })));
    assert.equal(Buffer.from(bytes).readBigUInt64LE(bytes.length - 8), value);
  }
});
