import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimClock } from '../../../sim/clock.ts';
import { loadTestModules } from '../../../test/fixtures/wasm/modules.ts';
import { minuteMs } from '../../base/index.ts';
import { SystemRandom } from '../../node/index.ts';
import { WireKernel } from '../../wasm/index.ts';
import { encodeWriteRequest, wrapSnappy } from '../../wire/index.ts';
import { RecentMetadata } from './recent-metadata.ts';

test("a tenant's metadata are skipped for a minute, but only if exactly those were stored", async () => {
  const clock = new SimClock(0);
  const wire = new WireKernel(loadTestModules().wire, new SystemRandom());
  const stored: string[] = [];
  let fails = true;
  const recent = new RecentMetadata(clock, (entries, tenant) => {
    if (fails) throw new Error('not stored');
    stored.push(`${tenant}: ${entries.map(({ help }) => help).join()}`);
  });
  let value = 0;
  const push = (tenant: string, ...helps: string[]): void => {
    const series = [{ labels: ['__name__', 'm'], timestampsMs: [1], values: Float64Array.of(value++) }];
    const body = wrapSnappy(
      encodeWriteRequest(
        series,
        helps.map((help, i) => ({ metric: `m${i}`, type: 'gauge', unit: '', help })),
      ),
    );
    wire.bodyBuffer(body.length).set(body);
    recent.keep(wire.decode(body.length, 0, 10, 1), tenant);
  };
  assert.throws(() => push('shop', 'a', 'b'), /not stored/);
  fails = false;
  for (const tenant of ['shop', 'shop', 'bank']) push(tenant, 'a', 'b');
  push('shop', 'a', 'c');
  await clock.advance(minuteMs - 1);
  push('shop', 'a', 'b');
  await clock.advance(1);
  push('bank', 'a', 'b');
  assert.deepEqual(stored, ['shop: a,b', 'bank: a,b', 'shop: a,c', 'bank: a,b']);
});
