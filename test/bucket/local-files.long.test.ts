// The local files of a moved part are made from its objects alone, also if it has several.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs, runWithoutPause, SeededRandom, type Steps } from '../../src/base/index.ts';
import { encodeLabels, Labels, SampleBuffer } from '../../src/model/index.ts';
import { objectBytes } from '../../src/storage/bucket/layout.ts';
import { fetchLocalFiles } from '../../src/storage/bucket/local-files.ts';
import { moveOut } from '../../src/storage/bucket/part-transfer.ts';
import type { SeriesSource } from '../../src/storage/part/index.ts';
import { kernel, writeTestPart } from '../fixtures/storage/parts.ts';
import { readFile } from '../../src/storage/read-file.ts';
import { SimBucket } from '../../sim/bucket.ts';
import { SimClock } from '../../sim/clock.ts';
import { SimDisk } from '../../sim/disk.ts';

/** Timestamps don't compress, nor do the values of the first half. So the first object ends among blocks that stay local. */
function noise(random: SeededRandom, seriesCount: number): SeriesSource {
  const samples = new SampleBuffer(4000);
  samples.count = 4000;
  let index = 0;
  return {
    next() {
      if (index === seriesCount) return undefined;
      const labelBytes = encodeLabels(Labels.of({ series: String(1000 + index++) }));
      for (let i = 0; i < samples.count; i++) {
        samples.timestampsMs[i] = i * 600_000 + random.below(600_000);
        samples.values[i] = 2 * index > seriesCount ? 0 : random.float();
      }
      return { labelBytes, fingerprint: kernel.fingerprint(labelBytes).slice(), samples };
    },
  };
}

test('they equal those of the store that has moved it, and little else is read', async () => {
  const disk = new SimDisk();
  const bucket = new SimBucket(new SimClock(0));
  const objects = 'store/name';
  const window = { startMs: 0, endMs: 32 * dayMs };
  const summary = writeTestPart(disk, 'local', window, noise(new SeededRandom(1), 700)) ?? assert.fail();
  const run = async <Result>(steps: Steps<Result>): Promise<Result> => runWithoutPause(steps);
  const ports = { disk, kernel, bucket, run, goOn: async () => undefined };
  await moveOut({ ...ports, partId: 1, from: 'local', to: 'moved' }, objects);

  const { get } = bucket.objects;
  let crossesObjects = false;
  bucket.objects.get = (key, range) => {
    crossesObjects ||= range !== undefined && range.offset + range.sizeBytes === objectBytes;
    return get(key, range);
  };
  bucket.readBytes = 0;
  await fetchLocalFiles({ ...ports, to: 'taken' }, { objects, ...summary, writtenMs: 0 });
  const filesIn = (directory: string): Buffer =>
    Buffer.concat(['index', 'kept'].map((name) => readFile(disk, `${directory}/${name}`)));
  assert.ok(filesIn('taken').equals(filesIn('moved')));
  assert.ok(crossesObjects, 'a block that stays local lies in two objects');
  assert.ok(bucket.readBytes < 1.05 * filesIn('moved').length, `${bucket.readBytes} bytes were read`);
});
