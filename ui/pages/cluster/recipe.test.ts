import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { recipeOf } from './recipe.ts';

const optionsOf = (given: Record<string, string>) => [
  { name: 'data-directory', value: 'data', isDefault: true },
  { name: 'retention', value: '10y', isDefault: true },
  ...Object.entries(given).map(([name, value]) => ({ name, value, isDefault: false })),
];

/** The options that a shell passes on. */
function passed(words: readonly string[] = [], variables = {}): string[] {
  const script = `timbala() { printf '%s\\n' "$@"; }; ${words.join(' ')}`;
  return execFileSync('sh', ['-c', script], { encoding: 'utf8', env: variables, stdio: 'pipe' }).trim().split('\n');
}

test('a single node keeps all its options, and new nodes get its log-in, its files and a key', () => {
  const given = {
    'web-config-file': "Anna's/web.yml",
    'config-file': '/etc/t.yml',
    scrape: 'on',
    'http-bind-addr': '127.0.0.1:80',
  };
  const recipe = recipeOf(optionsOf({ ...given, memory: '2GiB' }), '/srv', undefined);
  const common = [
    '--data-directory=/srv/data',
    "--web-config-file=/srv/Anna's/web.yml",
    '--config-file=/etc/t.yml',
    '--scrape=on',
    '--http-bind-addr=127.0.0.1:80',
  ];
  const added = ["--key-file=/srv/Anna's/timbala.key", '--peers=10.0.0.1,10.0.0.2,10.0.0.3'];
  assert.deepEqual(passed(recipe.newNode), [...common, ...added]);
  assert.deepEqual(passed(recipe.restart), [...common, '--memory=2GiB', ...added]);
  assert.deepEqual(recipe.copiedFiles, ['/etc/t.yml', "/srv/Anna's/web.yml", "/srv/Anna's/timbala.key"]);
  assert.equal(recipe.keyCommand?.at(-1), String.raw`'/srv/Anna'\''s/timbala.key'`);
  assert.deepEqual(recipe.omittedOptions, ['--memory']);
});

test("a new member gets the keys of its cluster, and does not start with this node's zone or address", () => {
  const shared = {
    'peer-tls-cert': '/c',
    'peer-tls-key': '/k',
    'peer-tls-ca': '/ca',
    'replica-labels': 'r',
    'web-config-file': '/w',
  };
  const given = { ...shared, zone: 'a', 'gossip-bind-addr': '[fd00::1]:8000', peers: 'gone' };
  const recipe = recipeOf(optionsOf(given), '/', ['a:8000', 'b:8000']);
  assert.deepEqual(passed(recipe.newNode, { ZONE: 'rack 2', ADDRESS: 'c' }), [
    '--data-directory=/data',
    ...Object.entries(shared).map(([name, value]) => `--${name}=${value}`),
    '--zone=rack 2',
    '--gossip-bind-addr=c:8000',
    '--peers=a:8000,b:8000',
  ]);
  assert.throws(() => passed(recipe.newNode, { ADDRESS: 'c' }), /ZONE/);
  // With a key that the others lack, it could not join.
  const { keyCommand, restart, ownFiles, variables } = recipe;
  assert.deepEqual(
    [keyCommand, restart, ownFiles, variables],
    [undefined, undefined, ['/c', '/k'], ['ZONE', 'ADDRESS']],
  );
});
