import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { HttpRequest } from '../ports/index.ts';
import { targetHandlers, type TargetRow } from './targets.ts';

async function activeTargets(query: string, ...members: TargetRow[][]): Promise<unknown> {
  const { targets } = targetHandlers(
    async () => members.map((rows) => ({ rows, warnings: [] })),
    async () => undefined,
  );
  const request = { method: 'GET', queryText: `state=active&${query}`, header: () => undefined };
  const { body } = await targets(request as unknown as HttpRequest);
  return JSON.parse(String(body)).data.activeTargets;
}

test('the newest scrape of any member decides whether a target matches', async () => {
  const found = await activeTargets(
    'health=down',
    [
      ['a', 1, '"was down"'],
      ['b', 1, ''],
    ],
    [
      ['a', 2, ''],
      ['b', 2, '"is down"'],
    ],
  );
  assert.deepEqual(found, ['is down']);
});

test('an unknown health and an overlong search are refused', async () => {
  await assert.rejects(activeTargets('health=sick'), /"health": expected up, down or unknown/);
  await assert.rejects(activeTargets(`search=${'a'.repeat(1001)}`), /"search": .* 1000 characters/);
});
