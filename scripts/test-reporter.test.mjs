import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

const mixedFiles = {
  'good.test.mjs': `test('fine', () => console.log('chatter')); test('left', { skip: 'SKIPPED: no tool; install it' });`,
  'bad.test.mjs': `test('outer', (t) => t.test('inner', () => { console.log('a clue'); throw new Error('wrong value'); }));`,
  'stray.test.mjs': `test('hasty', () => void setTimeout(() => { throw new Error('too late'); }));`,
  'broken.test.mjs': `throw new Error('not loaded');`,
};

function runFiles(context, files, env) {
  const cwd = mkdtempSync(join(tmpdir(), 'timbala-reporter-'));
  context.after(() => rmSync(cwd, { recursive: true }));
  for (const [name, text] of Object.entries(files))
    writeFileSync(join(cwd, name), `import { test } from 'node:test';\n${text}`);
  const runner = join(import.meta.dirname, 'run-test-files.mjs');
  return spawnSync(process.execPath, [runner, ...Object.keys(files)], { cwd, encoding: 'utf8', env });
}

test('a run shows its failures and skips in full, and nothing of what has passed', (context) => {
  const { status, stdout } = runFiles(context, mixedFiles, { TIMBALA_TEST_SEED: '7' });
  assert.equal(status, 1);
  assert.match(stdout, /^4 of 4 files$/m);
  assert.match(stdout, /^failed: inner \(bad\.test\.mjs\): Error: wrong value$/m);
  assert.match(
    stdout,
    /✖ inner\n +Error: wrong value[^]*a clue\n +To repeat it: TIMBALA_TEST_SEED=7 npm test -- bad\./,
  );
  assert.match(stdout, /✖ broken\.test\.mjs[^]*Error: not loaded[^]*npm test -- broken\./);
  assert.match(stdout, /✖ stray\.test\.mjs[^]*Error: too late[^]*npm test -- stray\./);
  assert.match(stdout, /\n {2}no tool; install it\n +1 test in good\.test\.mjs\n/);
  assert.match(stdout, /\n2 passed, 3 failed, 1 skipped, in \d+ s\.\n$/);
  assert.match(stdout, /The slowest files:\n(?: {2}\w+\.test\.mjs: [\d.]+ s.*\n){4}/);
  assert.doesNotMatch(stdout, /fine|chatter|outer/);
});

test('every kind of skip is reported, and fails if the run expects only others', (context) => {
  const files = {
    'skips.test.mjs': `
      test('expected', { skip: 'SKIPPED, NOT PROVED: no tool' });
      test('longer reason', { skip: 'no tool, and no browser' });
      test('no reason', { skip: true });
      test('late', (t) => t.skip('no server'));
      test.suite('group', { skip: 'no certificates' }, () => {});
      test('partly', (t) => t.diagnostic('NOT PROVED: no firewall'));`,
  };
  for (const env of [{}, { TIMBALA_TEST_EXPECTED_SKIPS: '.*' }]) {
    const { status, stdout } = runFiles(context, files, env);
    assert.equal(status, 0);
    assert.match(stdout, / 0 failed, 6 skipped/);
  }
  const { status, stdout } = runFiles(context, files, { TIMBALA_TEST_EXPECTED_SKIPS: 'no tool|no browser' });
  assert.equal(status, 1);
  assert.match(stdout, /✖ late\n.*UNEXPECTED_SKIP: no server\./);
  assert.match(stdout, / 5 failed, 1 skipped/);
});

test('a file that must run alone has no other beside it', (context) => {
  const marking = (assertion) => `
    import assert from 'node:assert/strict';
    import { readdirSync, rmSync, writeFileSync } from 'node:fs';
    import { setTimeout as sleep } from 'node:timers/promises';
    test('marks its run', async () => {
      writeFileSync(process.pid + '.running', '');
      await sleep(700);
      const runningCount = readdirSync('.').filter((name) => name.endsWith('.running')).length;
      ${assertion}
      await sleep(700);
      rmSync(process.pid + '.running');
    });`;
  const alone = marking('assert.equal(runningCount, 1);');
  const files = { 'a.alone.test.mjs': alone, 'b.test.mjs': marking(''), 'c.alone.test.mjs': alone };
  assert.match(runFiles(context, files, {}).stdout, /\n3 passed, 0 failed/);
});
