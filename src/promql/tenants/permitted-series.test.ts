import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nameMatcher, type Permitted } from '../../model/index.ts';
import { LimitedQueryControl } from '../query-control.ts';
import type { SelectRequest } from '../queryable.ts';
import { estimatePermitted } from './permitted-series.ts';

test('an estimate counts the series of each selector, and no hidden ones', async () => {
  const counts = new Map([
    ['__name__="cpu",team="shop"', 50],
    ['__name__="cpu",job="node"', 3],
    ['__name__="up",job="node"', 7],
    ['__name__="up",team="shop"', 0],
  ]);
  const ofStorage = async (requests: readonly SelectRequest[]) =>
    requests.map(({ matchers }) => counts.get(matchers.join()) ?? 20_000);
  const permitted: Permitted = [[['team', '=', 'shop']], [['job', '=', 'node']]];
  const asked = ['cpu', 'up'].map((name) => ({ matchers: [nameMatcher(name)], startMs: 0, endMs: 1 }));
  const control = new LimitedQueryControl();
  assert.deepEqual(await estimatePermitted(ofStorage, permitted)(asked, control), [53, 7]);
  assert.equal(await estimatePermitted(async () => undefined, permitted)(asked, control), undefined);
});
