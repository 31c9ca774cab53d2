import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { externalData } from './external-data.ts';

const testFolder = dirname(import.meta.dirname);

test('the directory may be absolute, or relative to the repository', () => {
  for (const directory of [testFolder, 'test']) {
    const data = externalData('support', directory);
    assert.deepEqual([data.skip, data.path('a', 'b')], [false, join(import.meta.dirname, 'a', 'b')]);
  }
});

test('missing data skips a test and ends a benchmark, with the cause and the page that helps', () => {
  const causes = [
    ['', /TIMBALA_TEST_DATA is not set; see docs\/contributing/],
    ['typo', /TIMBALA_TEST_DATA lacks .*typo.src; see docs\/contributing/],
  ] as const;
  for (const [directory, cause] of causes) {
    const data = externalData('src', directory);
    assert.match(String(data.skip), cause);
    assert.throws(() => data.path(), cause);
  }
});

test('only .ci/run knows a default for the directory', () => {
  const search = ['grep', '--untracked', '-lIE', String.raw`\.\.(/|', ')shared([^-.a-z]|$)`];
  assert.equal(spawnSync('git', search, { cwd: dirname(testFolder), encoding: 'utf8' }).stdout, '.ci/run\n');
});
