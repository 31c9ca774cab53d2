// The launcher beside a pinned Node that is missing, or fails in the ways in which it does on other systems.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { installAdvice, root } from './runtime.mjs';

const skip = process.platform !== 'linux';
/** The kernel fails with ENOENT, as it does on Alpine for a program that names the loader of glibc. */
const withoutLoader = '#!/no/such/loader\n';

/** Runs a script that prints its PATH, under a Node that reports this version. `pinned`: the text of the pinned program. */
function launch(t, version, pinned) {
  const directory = mkdtempSync(join(tmpdir(), 'timbala-launcher-'));
  t.after(() => rmSync(directory, { recursive: true }));
  for (const name of ['runtime.mjs', 'use-pinned-node.mjs']) cpSync(join(root, 'scripts', name), join(directory, name));
  writeFileSync(
    join(directory, 'version.cjs'),
    `Object.defineProperty(process.versions, 'node', { value: '${version}' });`,
  );
  writeFileSync(join(directory, 'main.mjs'), 'console.log(process.env.PATH);');
  if (pinned) {
    const folder = join(directory, 'node_modules', `node-linux-${process.arch}`);
    mkdirSync(join(folder, 'bin'), { recursive: true });
    writeFileSync(join(folder, 'package.json'), '{}');
    writeFileSync(join(folder, 'bin', 'node'), pinned, { mode: 0o755 });
  }
  const words = ['--require=./version.cjs', '--import=./use-pinned-node.mjs', 'main.mjs'];
  const { status, stdout, stderr } = spawnSync(process.execPath, words, {
    cwd: directory,
    env: { PATH: '/bin' },
    encoding: 'utf8',
  });
  return `${status} ${stdout}${stderr}`;
}

test('an older or newer Node changes to the pinned one', { skip }, (t) => {
  for (const version of ['24.0.0', '26.0.0', '28.0.0'])
    assert.match(
      launch(t, version, `#!/bin/sh\nPATH=pinned:$PATH exec '${process.execPath}' "$@"\n`),
      /^0 pinned:\S+node-linux-\w+\/bin:\/bin\n$/,
    );
});

test(
  'a Node that is new enough runs in the place of a missing or broken one, and keeps that off the PATH',
  { skip },
  (t) => {
    for (const pinned of [undefined, withoutLoader]) assert.equal(launch(t, '26.0.0', pinned), '0 /bin\n');
  },
);

test('an old Node says what to install', { skip }, (t) => {
  const oldGlibc = '#!/bin/sh\necho "version GLIBC_2.28 not found" >&2; exit 1\n';
  const noLibatomic = '#!/bin/sh\necho "libatomic.so.1: cannot open shared object file" >&2; exit 127\n';
  assert.match(launch(t, '24.0.0'), /^1 NODE_TOO_OLD: this is Node 24.0.0.*--include=optional\.\n$/);
  assert.match(launch(t, '24.0.0', withoutLoader), /^1 NODE_TOO_OLD: .*apk add nodejs/);
  assert.match(launch(t, '24.0.0', oldGlibc), /^1 NODE_TOO_OLD: .*needs glibc 2.28/);
  assert.match(launch(t, '24.0.0', noLibatomic), /^1 NODE_TOO_OLD: .*apt install libatomic1/);
  assert.match(launch(t, '24.0.0', '#!/bin/sh\nexit 3\n'), /does not start \(exit status 3\). Install Node 26/);
  assert.match(installAdvice('darwin-arm64'), /--include=optional/);
  assert.match(installAdvice('freebsd-x64'), /No Node is bundled for freebsd-x64/);
});
