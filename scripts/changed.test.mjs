import assert from 'node:assert/strict';
import { test } from 'node:test';
import { furtherTests, testsReaching } from './changed.mjs';

const unit = 'src/base/bytes.test.ts';
const promql = 'src/promql/parse/parser.test.ts';
const walk = 'test/walk.test.ts';
const commands = 'test/commands.long.test.ts';
const deploy = 'test/deploy.test.ts';
const chosenBy = (path, tests = [unit, promql, walk, commands]) => testsReaching([path], tests);

test('a change chooses the tests that import it, start the program, or read it', () => {
  assert.deepEqual(chosenBy('src/promql/parse/parser.ts'), [promql, walk, commands]);
  assert.deepEqual(chosenBy('ui/pages.ts'), [walk, commands]);
  assert.deepEqual(chosenBy('docs/operating/backups.md', [unit, promql, commands]), [commands]);
  assert.deepEqual(chosenBy('deploy/debian/preinst', [unit, deploy]), [deploy]);
  assert.deepEqual(chosenBy(unit), [unit]);
  assert.deepEqual(chosenBy('bench/day.ts'), []);
  assert.equal(chosenBy('kernels/head/index.ts').length, 4);
});

test('a change of the manual or of a page also chooses their tests outside the gate', () => {
  const page = 'test/interface/storage.long.test.ts';
  const further = (path) => furtherTests([path], [commands, page, 'test/life/life.long.test.ts']);
  assert.deepEqual(['README.md', 'ui/pages/storage/index.tsx', 'src/base/bytes.ts'].map(further), [
    [commands],
    [page],
    [],
  ]);
});
