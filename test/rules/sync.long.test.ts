// What a node stores when rules reach it in unusual ways.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { run, start } from '../config/support.ts';

const program = fileURLToPath(new URL('../../src/cli/main.ts', import.meta.url));

test('rules sync takes the rules of a pipe, which can be read only once', async (t) => {
  const node = await start(t);
  const rules = '{namespace: shop, groups: [{name: sales, rules: [{record: one, expr: "1"}]}]}';
  const line = 'echo "$1" | "$2" "$3" rules sync --prune /dev/stdin --http-addr="$4"';
  const { stdout } = await promisify(execFile)('sh', ['-c', line, 'sh', rules, process.execPath, program, node.url]);
  assert.equal(stdout, 'added  rules/default/shop/sales\n');
  assert.equal(await run('config list', node), 'rules/default/shop/sales  version 1\n');
});

test('a group that is not UTF-8 is refused, and one with a byte-order mark is taken', async (t) => {
  const node = await start(t);
  const group = '{name: sales, rules: [{alert: Few, expr: sales < 1, labels: {city: Köln}}]}';
  const post = async (path: string, body: Buffer<ArrayBuffer>): Promise<string> => {
    const answer = await fetch(`${node.url}${path}`, { method: 'POST', body });
    return `${answer.status} ${await answer.text()}`;
  };
  const wish = JSON.stringify({ documents: [{ name: 'rules/default/shop/sales', text: group }] });
  assert.match(await post('/config/v1/rules/shop', Buffer.from(group, 'latin1')), /^400 .*not valid UTF-8/);
  assert.match(await post('/api/v1/documents', Buffer.from(wish, 'latin1')), /^400 .*not valid UTF-8/);
  assert.equal(await run('config list', node), 'There are no stored settings.\n');
  assert.match(await post('/api/v1/documents', Buffer.from(`\ufeff${wish}`)), /^200 /);
  assert.match(await run('config get rules/default/shop/sales', node), /Köln/);
});
