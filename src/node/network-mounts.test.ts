// /sys plays the remote mount: it is mounted on every Linux, and its type is not among the local ones.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { after, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { withFiles } from '../ports/index.ts';
import { operatorFiles } from './operator-files.ts';
import { remoteMountOf, remoteMountOfPattern } from './network-mounts.ts';

const skip = remoteMountOf('/sys/kernel') !== '/sys' && 'SKIPPED, NOT PROVED: /sys is not mounted';
const folder = mkdtempSync(join(tmpdir(), 'timbala-mounts-'));
after(() => rmSync(folder, { recursive: true }));
const at = (path: string): string => `${folder}/${path}`;

if (!skip) {
  mkdirSync(at('rules/deep'), { recursive: true });
  writeFileSync(at('rules/a.yml'), '/sys/devices/system/cpu/onl*');
  const links = { near: 'rules', far: '/sys/kernel', 'rules/deep/far.json': '../../far/x', circle: 'circle' };
  for (const [name, target] of Object.entries(links)) symlinkSync(target, at(name));
  execFileSync('mkfifo', [at('pipe')]);
}

test('a path is on a remote mount if it leads through one, also by links', { skip }, () => {
  for (const path of ['rules/a.yml', 'near/a.yml', 'none/a.yml', 'rules/a.yml/b', 'circle'])
    assert.equal(remoteMountOf(at(path)), undefined, path);
  for (const path of [at('far'), at('near/deep/far.json'), at('far/../x'), relative('.', at('far/x'))])
    assert.equal(remoteMountOf(path), '/sys', path);
  assert.equal(remoteMountOf(at('pipe')), 'pipes');
  assert.equal(remoteMountOf('/proc/self/stat'), undefined, 'a helper would read its own');
});

test('a pattern is on a remote mount if one of its matches could be', { skip }, () => {
  for (const pattern of ['rules/*.yml', 'n*/*.yml', 'rules/deep/../*.yml', at('rules/*.yml'), 'none/*'])
    assert.equal(remoteMountOfPattern(pattern, folder), undefined, pattern);
  for (const pattern of ['far/*.yml', '*/*.yml', 'rules/*/*.json', 'rules/**/*.json', '/sys/*/x'])
    assert.equal(remoteMountOfPattern(pattern, folder), '/sys', pattern);
});

test('a parser gets local files at once, and those of a remote mount when they have been read', { skip }, async () => {
  assert.equal(typeof operatorFiles.readText(at('rules/a.yml')), 'string');
  const texts = await withFiles(operatorFiles, ({ readText, findFiles }) =>
    findFiles(readText(at('rules/a.yml')), folder).map((path) => readText(path)),
  );
  assert.match(texts.join(), /^\d[\d,-]*\n$/);
  await assert.rejects(
    withFiles(operatorFiles, ({ readText }) => readText(at('far/none'), 'WEB_CONFIG')),
    /WEB_CONFIG: \S+far\/none can't be read: ENOENT/,
  );
});

test('a file that has rested is read again after a change that keeps its size and its time', async (t) => {
  t.mock.timers.enable({ apis: ['Date'], now: Date.now() + 60_000 });
  for (const text of ['one', 'two']) {
    await sleep(20);
    writeFileSync(at('rested'), text);
    utimesSync(at('rested'), 1, 1);
    assert.equal(await operatorFiles.readText(at('rested')), text);
  }
});
