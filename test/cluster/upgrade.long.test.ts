// The course `brief-upgrade` of `main.ts`. `npm run trial -- cluster versions` also upgrades all members, with scrapes, alerts and fills.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { testSeed } from '../support/seeds.ts';
import { runInside } from './machines.ts';

test('under load, members of the last release keep every promise beside one that is upgraded and set back', async () => {
  let output = '';
  const words = ['brief-upgrade', String(testSeed)];
  const status = await runInside(join(import.meta.dirname, 'main.ts'), words, (text) => (output += text));
  assert.equal(status, 0, output);
});
