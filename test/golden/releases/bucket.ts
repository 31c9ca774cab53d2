// A store whose old parts are in a bucket. Its samples follow from a seed, so a store of today tells what it must hold.
import { globSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { BucketStore } from '../../bucket/store.ts';
import { loadDisk, saveDisk } from './disk-files.ts';

export async function recordBucketStore(folder: string): Promise<void> {
  const store = await (await (await BucketStore.filled()).configure()).coldCopy();
  saveDisk(store.world.disk, join(folder, 'node'));
  for (const [key, { bytes }] of store.bucket.stored) {
    mkdirSync(join(folder, 'objects', key, '..'), { recursive: true });
    writeFileSync(join(folder, 'objects', key), bytes);
  }
}

export async function assertBucketStore(folder: string): Promise<void> {
  const path = (key = ''): string => join(folder, 'objects', key);
  const keys = globSync('**', { cwd: path() }).filter((key) => statSync(path(key)).isFile());
  const objects = new Map(keys.map((key) => [key, { bytes: new Uint8Array(readFileSync(path(key))), writtenMs: 0 }]));
  const store = await (await BucketStore.filled()).startFrom(loadDisk(join(folder, 'node')), objects);
  await (await store.configure()).assertWhole();
}
