import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { removeDirectory, temporaryDirectory } from '../test/support/processes.ts';
import { runStages } from './stages.mjs';

const scripts = {
  good: 'echo chatter && echo 1 of 2 files && echo NOT PROVED: no tool',
  bad: `node -e "console.error('a clue', process.env.TIMBALA_TEST_SEED, process.argv[1]); process.exit(1)"`,
};

test('a failed command is shown in full and stops no other, and one that passes shows only its progress and skips', async (t) => {
  const folder = temporaryDirectory('stages');
  t.after(() => removeDirectory(folder));
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ scripts }));
  writeFileSync(join(folder, '.npmrc'), 'loglevel=silent\n');
  let text = '';
  const print = (line) => (text += `${line}\n`);
  assert.equal(await runStages([['bad word'], ['good']], { folder, seed: 7, print }), false);
  assert.match(text, /^✖ bad word .*\n {2}good: 1 of 2 files *\n✔ good /);
  assert.match(text, /a clue 7 word\n[^]*To repeat it: .*TIMBALA_TEST_SEED=7 npm run bad -- word\n/);
  assert.match(text, /not proved:\nNOT PROVED: no tool\n\n1 of 2 commands passed, with seed 7/);
  assert.doesNotMatch(text, /chatter/);
  assert.match(readFileSync(join(folder, 'build', 'test-logs', 'good.log'), 'utf8'), /chatter/);
});
