import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimClock } from '../../../sim/clock.ts';
import { SimDisk } from '../../../sim/disk.ts';
import { hourMs, mib, minuteMs, secondMs } from '../../base/index.ts';
import type { Log } from '../../ports/index.ts';
import { readFile } from '../read-file.ts';
import { StateFiles } from '../state/state-files.ts';
import { defaultIngesterLimits } from './limits.ts';
import { MetadataFile } from './metadata-file.ts';
import { MetadataStore } from './metadata-store.ts';

class Opened {
  readonly clock = new SimClock(1000 * hourMs);
  readonly store = new MetadataStore(defaultIngesterLimits);
  readonly warnings: string[] = [];
  readonly file: MetadataFile;

  constructor(disk: SimDisk) {
    const warn: Log['warn'] = (event, fields) => void this.warnings.push(`${event}: ${String(fields?.['reason'])}`);
    const log: Log = { debug: warn, info: warn, warn, error: warn, child: () => log };
    this.file = new MetadataFile(this.store, { disk, clock: this.clock, log }, assert.ifError);
  }

  send(metric: string): void {
    this.store.add([{ metric, type: 'gauge', help: 'Help.', unit: '' }], this.clock.nowMs());
  }
}

function diskWithRoom(): SimDisk {
  const disk = new SimDisk();
  disk.allocate('reserve', mib);
  return disk;
}

const afterCrash = (disk: SimDisk): string[] =>
  new Opened(disk.afterCrash(undefined)).store.page().entries.map(({ metric }) => metric);

test('new metadata is on disk after a second, and repeated metadata is saved once an hour', async (t) => {
  const disk = diskWithRoom();
  const opened = new Opened(disk);
  const renames = t.mock.method(disk, 'rename');
  for (let minute = 0; minute < 150; minute++) {
    opened.send('a');
    await opened.clock.advance(minuteMs);
  }
  assert.equal(renames.mock.callCount(), 3);
  opened.send('b');
  await opened.clock.advance(secondMs);
  assert.deepEqual(afterCrash(disk), ['a', 'b']);
});

test('on a full disk the file waits for room', async () => {
  const disk = new SimDisk();
  const opened = new Opened(disk);
  opened.send('a');
  await opened.clock.advance(secondMs);
  assert.equal(disk.exists('metadata'), false);
  disk.allocate('reserve', mib);
  await opened.clock.advance(minuteMs);
  assert.deepEqual(afterCrash(disk), ['a']);
});

test('a damaged file is reported and replaced', () => {
  const disk = diskWithRoom();
  disk.allocate('metadata', 100);
  const opened = new Opened(disk);
  assert.deepEqual(opened.warnings, ['metadata-not-read: it is damaged']);
  opened.send('a');
  opened.file.close();
  assert.deepEqual(afterCrash(disk), ['a']);
});

test('a file of a later version is reported and stays as it is', () => {
  const disk = diskWithRoom();
  new StateFiles(disk, assert.ifError, '.').save('metadata', Uint8Array.of(2, 9, 9));
  const before = readFile(disk, 'metadata');
  const opened = new Opened(disk);
  assert.deepEqual(opened.warnings, ['metadata-not-read: a later release wrote it']);
  opened.send('a');
  assert.throws(() => opened.file.restore(new Uint8Array()), { code: 'METADATA_NOT_SAVED' });
  opened.file.close();
  assert.deepEqual(readFile(disk, 'metadata'), before);
  assert.equal(opened.store.of(['a']).length, 1);
});
