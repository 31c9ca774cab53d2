import assert from 'node:assert/strict';
import { test } from 'node:test';
import { catchProblems } from './catches.mjs';

const countIn = (text) => [...catchProblems('src/cluster/a.ts', `${text}\nthrow later;`.split('\n'))].length;

test('a catch must hand its error on, or report a bug', () => {
  const around = (body) => `try {\n  work();\n} catch (error) {\n  ${body}\n}`;
  const bad = [around('log.debug(error);'), 'work().catch(() => undefined);', 'work().catch((error) => retry(error));'];
  const good = [
    around('reportIfBug(error);'),
    around('if (!isFine(error)) throw error;'),
    'work().catch(reportIfBug);',
  ];
  assert.deepEqual([...bad, ...good].map(countIn), [1, 1, 1, 0, 0, 0]);
});
