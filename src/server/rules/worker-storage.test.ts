import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RpcPeer } from '../../base/index.ts';
import { Labels, tenantLabel } from '../../model/index.ts';
import { createInlineChannel } from '../../ports/index.ts';
import type { TypedQuery } from '../query/typed-query.ts';
import type { BodyEncoder } from '../write/typed-append.ts';
import type { RulesListener } from './protocol.ts';
import { WorkerStorage } from './worker-storage.ts';

test('a read of one copy names the series as it is stored, because its tenant decides its partition', async () => {
  const named: TypedQuery['oneCopyOf'][] = [];
  const [near, far] = createInlineChannel();
  const query = ({ queries }: { queries: TypedQuery[] }) => {
    named.push(...queries.map(({ oneCopyOf }) => oneCopyOf));
    return [{ error: 'no storage' }];
  };
  const worker = new RpcPeer<RulesListener>(near);
  void new RpcPeer(far, { query });
  for (const [tenant, isOfOneCopy] of [
    ['default', true],
    ['shop', true],
    ['shop', false],
  ] as const) {
    const search = { labels: Labels.of({ group: 'g' }), fromMs: 0, toMs: 0, isOfOneCopy };
    await assert.rejects(new WorkerStorage(worker, {} as BodyEncoder, tenant).read([search]), /no storage/);
  }
  assert.deepEqual(named, [['group', 'g'], [tenantLabel, 'shop', 'group', 'g'], undefined]);
});
