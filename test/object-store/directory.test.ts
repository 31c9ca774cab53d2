// What only a directory can get wrong.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { chmodSync, existsSync, mkdirSync, readdirSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { dayMs } from '../../src/base/index.ts';
import { openObjectStore } from '../../src/node/index.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { bytesOf, keysOf, runProgram, textAt } from './test-objects.ts';

const root = temporaryDirectory('objects');
after(() => removeDirectory(root));
const newPath = (): string => join(root, randomUUID());

test('a reader creates nothing, and notices that its directory has gone', async () => {
  const url = newPath();
  const missing = { code: 'OBJECTS_MISSING', message: new RegExp(`${url} does not exist; check the path`) };
  await assert.rejects(openObjectStore({ url }, 'read'), missing);
  assert.ok(!existsSync(url));
  mkdirSync(url);
  const objects = await openObjectStore({ url }, 'read');
  removeDirectory(url);
  await assert.rejects(objects.get('key'), missing);
  await assert.rejects(keysOf(objects, 'a/'), missing);
});

test('a writer makes its folder with its first object, and parents only if it is told to', async () => {
  const url = newPath();
  const nested = { url: join(url, 'a', 'b') };
  const objects = await openObjectStore({ url }, 'write');
  await assert.rejects(openObjectStore(nested, 'write'), new RegExp(`OBJECTS_MISSING: ${url}/a does not exist`));
  assert.deepEqual([await keysOf(objects), existsSync(url)], [[], false]);
  await objects.put('key', bytesOf('x'));
  assert.deepEqual(readdirSync(url), ['key']);
  const made = await openObjectStore(nested, 'create');
  await made.put('key', bytesOf('x'));
  removeDirectory(url);
  await assert.rejects(made.put('key', bytesOf('x')), { code: 'OBJECTS_MISSING' });
  assert.ok(!existsSync(url));
});

test('file:// names a directory, and a mistyped address does not', async () => {
  const path = `${newPath()} a`;
  assert.equal((await openObjectStore({ url: pathToFileURL(path).href }, 'write')).place, path);
  for (const url of [
    '',
    's3:/b',
    's3:b',
    's3//b',
    ' s3://b',
    'gs://b',
    'https://a:SECRET@b/c',
    'file://a:SECRET@b/c',
  ]) {
    await assert.rejects(
      openObjectStore({ url }, 'read'),
      /OBJECTS_INVALID: (?!.*SECRET).*write a directory or s3:/,
      url,
    );
  }
});

test('a file or a folder in the way is named, and stays', async () => {
  const url = newPath();
  const objects = await openObjectStore({ url }, 'write');
  await objects.put('a/file', bytesOf('kept'));
  await assert.rejects(
    objects.put('a/file/b', bytesOf('')),
    /OBJECTS_FAILED: .*a\/file\/b.*a file is in the place of a directory/,
  );
  await assert.rejects(objects.put('a', bytesOf('')), /OBJECTS_FAILED: .*a directory is in the place of the file/);
  await assert.rejects(openObjectStore({ url: `${url}/a/file` }, 'write'), /a file is in the place of a directory/);
  await assert.rejects(openObjectStore({ url: `${url}/a/file` }, 'read'), /OBJECTS_MISSING: .*is a file/);
  assert.deepEqual([readdirSync(url), await textAt(objects, 'a/file')], [['a'], 'kept']);
});

test('temporary files are not listed, and those of a crash are removed a day later', async () => {
  const url = newPath();
  const objects = await openObjectStore({ url }, 'create');
  const old = `.timbala-${randomUUID()}.tmp`;
  const fresh = `.timbala-${randomUUID()}.tmp`;
  for (const name of [old, fresh, 'notes.tmp']) writeFileSync(join(url, name), '');
  const past = new Date(Date.now() - 2 * dayMs);
  for (const name of [old, 'notes.tmp']) utimesSync(join(url, name), past, past);
  assert.deepEqual(await keysOf(objects), ['notes.tmp']);
  await objects.put('key', bytesOf(''));
  assert.deepEqual(readdirSync(url).toSorted(), [fresh, 'key', 'notes.tmp']);
});

test('empty folders go, also while others write into them', async () => {
  const url = newPath();
  const objects = await openObjectStore({ url }, 'write');
  const writing = { isOver: false };
  const removing = (async () => {
    while (!writing.isOver) await objects.remove('a/b/other');
  })();
  try {
    for (let round = 0; round < 60; round++) {
      await objects.put('a/b/key', bytesOf('x'));
      assert.equal(await textAt(objects, 'a/b/key'), 'x');
      await objects.remove('a/b/key');
    }
  } finally {
    writing.isOver = true;
    await removing;
  }
  assert.deepEqual(readdirSync(url), []);
});

test('a missing permission passes neither for a missing object nor for an empty list', async () => {
  const url = newPath();
  await (await openObjectStore({ url }, 'write')).put('a/key', bytesOf(''));
  chmodSync(root, 0o755);
  chmodSync(url, 0);
  const printed = await runProgram(`
    if (process.getuid() === 0) process.setuid(65534);
    const objects = await openObjectStore({ url: '${url}' }, 'read');
    const show = (error) => console.log(error.message);
    await objects.put('b', new Uint8Array(1)).catch(show);
    await objects.get('a/key').catch(show);
    await objects.list('a/').next().catch(show);
    await objects.remove('a/key').catch(show);`);
  chmodSync(url, 0o755);
  assert.match(printed, /^(OBJECTS_DENIED: .*give the user of this process permission.*\n){4}$/);
});

const unshare = ['unshare', '--map-root-user', '--mount'] as const;
const withoutMounts =
  spawnSync(unshare[0], [...unshare.slice(1), 'mount', '-t', 'tmpfs', 'none', root]).status !== 0 &&
  'SKIPPED, NOT PROVED: this user can have no mounts of its own';

test('nothing is written below a mount point, until its file system is back', { skip: withoutMounts }, async () => {
  const url = newPath();
  const share = newPath();
  for (const folder of [url, share]) mkdirSync(folder);
  const program = `
    const run = (...words) => process.getBuiltinModule('node:child_process').execFileSync(words[0], words.slice(1));
    run('mount', '-t', 'tmpfs', 'none', '${share}');
    const stores = [];
    const put = async (key) => {
      for (const objects of stores) await objects.put(key, new Uint8Array(1)).catch((error) => console.log(error.message));
    };
    run('mount', '--bind', '${share}', '${url}');
    for (const url of ['${url}', '${url}/folder']) stores.push(await openObjectStore({ url }, 'write'));
    await put('first');
    run('umount', '${url}');
    await put('second');
    run('mount', '--bind', '${share}', '${url}');
    await put('third');
    console.log(...(await import('node:fs')).readdirSync('${url}/folder'));`;
  const printed = await runProgram(program, {}, unshare);
  assert.match(printed, /^(OBJECTS_MISSING: .* is no longer on the file system .*mount it again.*\n){2}first third\n$/);
  assert.deepEqual(readdirSync(url), []);
});

test('a full disk keeps the old object, and no part of the new one', { skip: withoutMounts }, async () => {
  const url = newPath();
  mkdirSync(url);
  const program = `
    (await import('node:child_process')).execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=64k', 'none', '${url}']);
    const objects = await openObjectStore({ url: '${url}' }, 'write');
    await objects.put('key', new Uint8Array(3));
    await objects.put('key', new Uint8Array(100_000)).catch((error) => console.log(error.message));
    console.log((await objects.get('key')).length, ...(await import('node:fs')).readdirSync('${url}'));`;
  assert.match(await runProgram(program, {}, unshare), /^OBJECTS_FULL: can't write .*\/key: .*make room.*\n3 key\n$/);
});

test("objects that hang take none of a node's threads, and do not keep it from ending", async () => {
  const url = newPath();
  mkdirSync(url);
  assert.equal(spawnSync('mkfifo', [join(url, 'hung')]).status, 0);
  const program = `
    const { NodeDisk, openObjectStoreOfNode } = await import('${import.meta.resolve('../../src/node/index.ts')}');
    const objects = await openObjectStoreOfNode({ url: '${url}' }, 'write');
    for (let count = 0; count < 200; count++) objects.get('hung', { offset: 0, sizeBytes: 1 });
    const wal = new NodeDisk('${newPath()}').open('wal', 'create');
    await wal.writeAsync([new Uint8Array(1)], 0);
    await wal.syncAsync();
    console.log('synced');
    process.exit();`;
  assert.equal(await runProgram(program), 'synced\n');
});

test('other users can read nothing that a backup has created', async () => {
  const url = newPath();
  await (await openObjectStore({ url }, 'create')).put('a/b', bytesOf('secret'));
  const paths = ['', ...readdirSync(url, { recursive: true, encoding: 'utf8' })];
  assert.deepEqual(
    paths.filter((path) => statSync(join(url, path)).mode & 0o007),
    [],
  );
});
