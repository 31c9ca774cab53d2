// Version 1 of docs/formats/bucket.md: a moved part, its objects, and the state file, as the first commit of the format has written them.
import assert from 'node:assert/strict';
import { globSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { remotePages } from '../../../src/storage/bucket/page-cache.ts';
import { OwnObjects } from '../../../src/storage/bucket/own-objects.ts';
import { openPart, PartCaches } from '../../../src/storage/part/index.ts';
import { PagesKernel } from '../../../src/wasm/index.ts';
import { SimBucket } from '../../../sim/bucket.ts';
import { SimClock } from '../../../sim/clock.ts';
import { SimDisk } from '../../../sim/disk.ts';
import { SimRandom } from '../../../sim/random.ts';
import { modules, quietLog } from '../../crash/world.ts';

const golden = (path: string): Uint8Array => new Uint8Array(readFileSync(join(import.meta.dirname, path)));

test('a moved part opens with its objects, which also make a local part, and its store keeps its id', async () => {
  const disk = new SimDisk();
  const clock = new SimClock(0);
  const bucket = new SimBucket(clock);
  const write = (path: string, bytes: Uint8Array): void => disk.open(path, 'create').write(bytes, 0);
  for (const directory of ['parts', 'parts/1', 'joined']) disk.makeDirectory(directory);
  for (const name of ['index', 'kept', 'meta.json']) write(`parts/1/${name}`, golden(`part/${name}`));
  write('bucket', golden('state'));
  const root = join(import.meta.dirname, 'objects');
  for (const key of globSync('**', { cwd: root }).filter((path) => statSync(join(root, path)).isFile())) {
    await bucket.objects.put(key, golden(`objects/${key}`));
    const name = /([^/]+)\.000000$/.exec(key)?.[1];
    if (name) write(`joined/${name}`, golden(`objects/${key}`));
  }
  for (const directory of ['parts/1', 'joined']) {
    const part = openPart(
      disk,
      directory,
      new PagesKernel(modules.pages),
      new PartCaches({ remote: remotePages({ disk, bucket }) }),
    );
    part.verify();
    assert.deepEqual([part.verify().derived, part.meta.samplesCount], [undefined, 63]);
  }
  const ownObjects = new OwnObjects({
    disk,
    clock,
    bucket,
    random: new SimRandom(9),
    log: quietLog,
    onFatal: assert.ifError,
    partIds: () => [1],
  });
  await ownObjects.look({ afterMs: Infinity, node: 'again' });
  assert.deepEqual(
    (await ownObjects.stores()).map(({ node, isOwn }) => [node, isOwn]),
    [['again', true]],
  );
});
