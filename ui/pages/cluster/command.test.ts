import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { absolutePath, shellWord } from './command.ts';

test('a shell passes every value of a command on as it is', () => {
  for (const value of [
    '/var/lib/timbala',
    "/srv/Anna's data",
    '$HOME `id` $(id); "a" \\ * ~ !',
    'a\nb',
    '[::1]:7946',
    '',
  ]) {
    const script = `timbala() { printf '%s|' "$@"; }; timbala --a=${shellWord(value)} --b=1`;
    assert.equal(execFileSync('sh', ['-c', script], { encoding: 'utf8' }), `--a=${value}|--b=1|`);
  }
  assert.equal(shellWord('a:1,b:2'), 'a:1,b:2');
});

test('a relative path begins at the working directory of the node', () => {
  assert.equal(absolutePath('./data', '/home/anna'), '/home/anna/data');
  assert.equal(absolutePath('../data', '/'), '/../data');
  assert.equal(absolutePath('/data', '/home/anna'), '/data');
});
