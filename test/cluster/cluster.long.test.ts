// The brief course of `main.ts`: four real nodes under load are killed, stuck, cut off, wiped. The long one is a command.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { testSeed } from '../support/seeds.ts';
import { repositoryRoot } from '../support/servers.ts';
import { runInside } from './machines.ts';

test('four nodes keep every promise while each of the usual faults happens to one', async (t) => {
  let output = '';
  const status = await runInside(
    join(repositoryRoot, 'test', 'cluster', 'main.ts'),
    ['brief', String(testSeed)],
    (text) => {
      output += text;
    },
  );
  assert.equal(status, 0, output);
  for (const line of output.split('\n')) if (/NOT PROVED|^\||acknowledged/.test(line)) t.diagnostic(line);
});

test('the alerts of deploy/ fire while two of three nodes are down, and end when they are back', async () => {
  let output = '';
  const words = ['alerts', '1', 'SIGKILL of nodes'];
  const status = await runInside(join(repositoryRoot, 'test', 'cluster', 'main.ts'), words, (text) => {
    output += text;
  });
  assert.equal(status, 0, output);
  assert.match(output, /these alerts fire: .*TimbalaWritesFail/);
});
