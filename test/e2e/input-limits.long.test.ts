// Each input of the manual's table of limits, at a usual size, at ten times that, and past its limit. No thread of a small node may end.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { gib, mib } from '../../src/base/index.ts';
import { largeInputs, podsCount, sendInput, storePods } from '../fixtures/large-inputs.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { repositoryRoot, startTimbala } from '../support/servers.ts';
import { memoryUsage } from '../support/usage.ts';

test('each row of the table of limits has an input', () => {
  const page = readFileSync(join(repositoryRoot, 'docs', 'api.md'), 'utf8');
  const rows = /^## Limits$[^]*?\|---.*\n((?:\|.*\n)+)/m.exec(page)?.[1]?.trim().split('\n') ?? [];
  assert.ok(rows.length > 5);
  assert.deepEqual(
    rows.filter((line) => !largeInputs.some(({ row }) => line.startsWith(`| ${row}`))),
    [],
  );
});

test('a node with 1 GiB answers or refuses every input, and stays within its memory', async (t) => {
  const directory = temporaryDirectory('input-limits');
  const node = await startTimbala({ directory, extraArguments: ['--memory=1GiB', '--processors=2'] });
  t.after(() => node.kill().then(() => removeDirectory(directory)));
  for (const { name, usual, tooLarge, refusal, request } of largeInputs) {
    await t.test(name, async () => {
      await storePods(node.url);
      for (const size of [usual, 10 * usual]) {
        const { isOk, text } = await sendInput(node.url, request(size));
        assert.ok(isOk, `${size}: ${text}`);
      }
      const { status, text } = await sendInput(node.url, request(tooLarge));
      assert.ok(status >= 400 && status < 500, `${status}: ${text}`);
      assert.match(text, refusal);
      assert.match((await sendInput(node.url, ['query?query=count(ready)'])).text, new RegExp(`"${podsCount}"`));
    });
  }
  assert.doesNotMatch(readFileSync(node.logFile, 'utf8'), /"level":"error"|-died|-ended"/);
  const { peakBytes } = memoryUsage(node.pid);
  t.diagnostic(`at most ${Math.round(peakBytes / mib)} MiB`);
  assert.ok(peakBytes < gib);
});

test('large deletes are refused while earlier ones are pending, and taken after the advised clean-up', async (t) => {
  const directory = temporaryDirectory('input-limits');
  const node = await startTimbala({ directory, extraArguments: ['--memory=1GiB'] });
  t.after(() => node.kill().then(() => removeDirectory(directory)));
  await storePods(node.url);
  const post = (path: string, body?: URLSearchParams) =>
    sendInput(node.url, [`admin/tsdb/${path}`, { method: 'POST', body: body ?? null }]);
  const remove = (digit: number) =>
    post('delete_series', new URLSearchParams({ 'match[]': `ready{pod=~"shop-${digit}.*|${'a{100}'.repeat(500)}"}` }));
  const answers = await Promise.all([0, 1, 2, 3].map(remove));
  const takenCount = answers.filter(({ isOk }) => isOk).length;
  assert.ok(takenCount === 1 || takenCount === 2, `${takenCount} were taken`);
  assert.match(answers.map(({ text }) => text).join(), /DELETE_TOO_MANY.*clean_tombstones/);
  assert.ok((await post('clean_tombstones')).isOk);
  assert.equal((await remove(4)).status, 204);
});
