// The README's demo, shortened: real processes, one of them killed and brought back.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { command, Shell } from '../test/support/documented-commands.ts';
import { repositoryRoot } from '../test/support/servers.ts';

test('the demo loses nothing, answers rightly throughout, and mends', async (t) => {
  const shell = new Shell();
  t.after(() => shell.close());
  const printed = await shell.run(`cd '${repositoryRoot}' && ${command('npm run demo')} -- --short`);
  assert.match(printed, /[1-9][\d,]* samples acknowledged, 0 lost/);
  assert.match(printed, /mended by itself/);
  const [, rightCount = ''] = /([\d,]+) queries right, 0 wrong/.exec(printed) ?? [];
  assert.ok(Number(rightCount.replaceAll(',', '')) > 10, printed);
});
