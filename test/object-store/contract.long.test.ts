// What src/ports/object-store.ts promises, of a directory, a real S3 server and the simulated store.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { SimObjectStore } from '../../sim/object-store.ts';
import { mib, minuteMs } from '../../src/base/index.ts';
import { openObjectStore, openObjectStoreOfNode, SystemClock } from '../../src/node/index.ts';
import { S3Objects } from '../../src/node/s3/s3-objects.ts';
import type { ObjectStore } from '../../src/ports/index.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { type S3Server, startS3Server, withoutS3 } from '../support/s3-server.ts';
import { bytesOf, keysOf, listed, textAt } from './test-objects.ts';

const directory = temporaryDirectory('objects');
let server: Promise<S3Server> | undefined;
let placesCount = 0;
after(async () => {
  removeDirectory(directory);
  await (await server)?.stop();
});

async function openBucket(url: string, variables: Record<string, string> = {}): Promise<ObjectStore> {
  const { environment, bucket } = await (server ??= startS3Server());
  return await S3Objects.open({ url: url.replace('BUCKET', bucket) }, { ...environment, ...variables });
}

const stores: [string, string | false, () => Promise<ObjectStore>][] = [
  ['simulated', false, async () => new SimObjectStore(new SystemClock())],
  ['directory', false, () => openObjectStore({ url: join(directory, `new-${placesCount++}`) }, 'write')],
  [
    'directory of a node',
    false,
    () => openObjectStoreOfNode({ url: join(directory, `new-${placesCount++}`) }, 'write'),
  ],
  ['bucket', withoutS3, () => openBucket(`s3://BUCKET/site a/${placesCount++}`)],
];

const promises: Record<string, (objects: ObjectStore) => Promise<void>> = {
  async 'an object is read as it was last written, whatever becomes of the buffers'(objects) {
    await objects.put('a/b', bytesOf('the first and longer one'));
    const bytes = bytesOf('--second--');
    await objects.put('a/b', bytes.subarray(2, 8));
    bytes.fill(0);
    const read = await objects.get('a/b');
    assert.equal(read.buffer.byteLength, 6);
    read.fill(0);
    assert.equal(await textAt(objects, 'a/b'), 'second');
  },

  async 'objects may be empty or large'(objects) {
    for (const bytes of [new Uint8Array(0), randomBytes(9 * mib + 1)]) {
      await objects.put('object', bytes);
      assert.equal(Buffer.compare(await objects.get('object'), bytes), 0);
      assert.equal(Buffer.compare(await objects.get('object', { offset: 0, sizeBytes: 9 }), bytes.subarray(0, 9)), 0);
    }
  },

  async 'a range is short only at the end'(objects) {
    const text = '0123456789';
    await objects.put('digits', bytesOf(text));
    for (const offset of [0, 3, 9, 10, 11]) {
      for (const sizeBytes of [0, 1, 7, 10, 2 ** 40]) {
        const expected = text.slice(offset, offset + sizeBytes);
        assert.equal(await textAt(objects, 'digits', { offset, sizeBytes }), expected, `${offset}+${sizeBytes}`);
      }
    }
  },

  async 'a missing object is named, and can be removed'(objects) {
    await objects.put('a/gone', bytesOf('x'));
    await objects.put('a/kept', bytesOf('x'));
    for (const key of ['a/gone', 'never', 'no/folder', 'a/kept/below']) {
      await objects.remove(key);
      const expected = {
        code: 'OBJECT_NOT_FOUND',
        message: `OBJECT_NOT_FOUND: ${objects.place}/${key} does not exist`,
      };
      await assert.rejects(objects.get(key), expected);
      await assert.rejects(objects.get(key, { offset: 0, sizeBytes: 0 }), expected);
    }
    assert.deepEqual(await keysOf(objects), ['a/kept']);
  },

  async 'a list has what is below its prefix, with sizes and times'(objects) {
    assert.deepEqual(await keysOf(objects), []);
    for (const key of ['a/1', 'a/b/2', 'ab/3', 'top']) await objects.put(key, bytesOf(key));
    assert.deepEqual(await keysOf(objects, 'a/'), ['a/1', 'a/b/2']);
    for (const prefix of ['none/', 'top/']) assert.deepEqual(await keysOf(objects, prefix), []);
    const all = await listed(objects);
    assert.equal(all.length, 4);
    for (const { key, sizeBytes, writtenMs } of all) {
      assert.equal(sizeBytes, key.length);
      assert.ok(Math.abs(writtenMs - Date.now()) < 5 * minuteMs);
    }
  },

  async 'a list of several pages has each object once'(objects) {
    const keys = Array.from({ length: 1010 }, (_, index) => `day ${index % 3}+/${index}`);
    const left = keys.values();
    const write = async (): Promise<void> => {
      for (const key of left) await objects.put(key, new Uint8Array(0));
    };
    await Promise.all(Array.from({ length: 8 }, write));
    assert.deepEqual(await keysOf(objects), keys.toSorted());
  },

  async 'keys are text, whatever they mean in URLs and XML'(objects) {
    const names = [
      'a b',
      'a+b',
      'a%20b',
      '100%',
      '<Key>&amp;"',
      "it's(*)!",
      'a?b=c#d',
      'größe😀',
      '..a',
      'a.tmp',
      'a\tb',
    ];
    for (const name of names) await objects.put(`${name}/${name}`, bytesOf(name));
    assert.deepEqual(await keysOf(objects), names.map((name) => `${name}/${name}`).toSorted());
    for (const name of names) {
      assert.deepEqual(await keysOf(objects, `${name}/`), [`${name}/${name}`]);
      assert.equal(await textAt(objects, `${name}/${name}`), name);
      await objects.remove(`${name}/${name}`);
    }
    assert.deepEqual(await keysOf(objects), []);
  },

  async 'no key leads out of the place'(objects) {
    const refused = { code: 'OBJECTS_INVALID' };
    for (const key of ['', '..', '../out', 'a/../../out', '/out', 'a//b', 'a/', './a', '..\\out', 'a\0', '\ud800']) {
      await assert.rejects(objects.put(key, bytesOf('x')), refused);
      await assert.rejects(objects.get(key), refused);
      await assert.rejects(objects.remove(key), refused);
      await assert.rejects(keysOf(objects, `${key}/`), refused);
    }
  },

  async 'a reader beside two writers sees whole objects'(objects) {
    const versions = ['a'.repeat(200_000), 'b'.repeat(100_000)];
    const write = (text: string): Promise<void> => objects.put('one', bytesOf(text));
    await write('a'.repeat(200_000));
    for (let round = 0; round < 5; round++) {
      const [text] = await Promise.all([textAt(objects, 'one'), ...versions.map(write)]);
      assert.ok(versions.includes(text));
    }
  },
};

for (const [name, skip, open] of stores) {
  describe(name, () => {
    for (const [title, check] of Object.entries(promises)) test(title, { skip }, async () => await check(await open()));
  });
}

function operationsOn(objects: ObjectStore): (() => Promise<unknown>)[] {
  return [() => objects.get('key'), () => keysOf(objects), () => objects.remove('key')];
}

test('a real server refuses wrong keys, and the error does not show them', { skip: withoutS3 }, async () => {
  for (const name of ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY']) {
    const objects = await openBucket('s3://BUCKET/denied', { [name]: 'mistaken' });
    for (const operate of [...operationsOn(objects), () => objects.put('key', new Uint8Array(32 * mib))]) {
      await assert.rejects(
        operate,
        /OBJECTS_DENIED: (?!.*mistaken).*s3:\/\/metrics\/denied\/.*check the credentials from the environment/,
      );
    }
  }
});

test('a missing bucket passes neither for a missing object nor for an empty one', { skip: withoutS3 }, async () => {
  for (const operate of operationsOn(await openBucket('s3://mistyped'))) {
    await assert.rejects(operate, /OBJECTS_MISSING: .*s3:\/\/mistyped\/.*create the bucket mistyped/);
  }
});
