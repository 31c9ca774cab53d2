// The rate at which a node is filled while clients write, over real storage and sockets. The lowest rate of copies is a few KiB a second
// here, so that some megabytes take many seconds.
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { SimDisk } from '../../sim/disk.ts';
import { dayMs, hasCode, kib, secondMs, SeededRandom } from '../../src/base/index.ts';
import type { ClusterNode } from '../../src/cluster/index.ts';
import type { DiskFile } from '../../src/ports/index.ts';
import { encodeWriteRequest, wrapSnappy } from '../../src/wire/index.ts';
import { freePort } from '../support/ports.ts';
import { startMachine, until } from './socket-machines.ts';

const timing = { copyBytesPerSecondMin: 2 * kib, pieceChunkBytes: kib };
const firstBytesPerSecond = 128 * kib;

/** Its syncs take a fixed time, and a further one while it reads or writes parts. */
class SlowDisk extends SimDisk {
  syncMs = 0;
  busySyncMs = 0;
  #usedMs = -Infinity;

  override open(path: string, mode: 'read' | 'write' | 'create'): DiskFile {
    if (path.startsWith('parts/')) this.#usedMs = performance.now();
    const file = super.open(path, mode);
    const syncAsync = file.syncAsync.bind(file);
    file.syncAsync = async () => {
      await sleep(this.syncMs + (performance.now() - this.#usedMs < secondMs ? this.busySyncMs : 0));
      return syncAsync();
    };
    return file;
  }
}

function bodyOf(series: string, timestampsMs: number[]): Uint8Array {
  const random = new SeededRandom(Number(series) || 1);
  const values = Float64Array.from(timestampsMs, () => random.float());
  return wrapSnappy(encodeWriteRequest([{ labels: ['__name__', 'load', 'series', series], timestampsMs, values }]));
}

/** A node has 5 MB of old samples, and takes ten writes a second. Resolves when a second one has got their first bytes. */
async function beginFill(t: TestContext, disks: readonly [SlowDisk, SlowDisk]): Promise<[ClusterNode, ClusterNode]> {
  const port = await freePort();
  const start = async (name: string, own: number, disk: SlowDisk) => {
    const machine = await startMachine({ name, port: own, peers: [`127.0.0.1:${port}`], disk, timing });
    return { ...machine, node: await machine.found() };
  };
  const keepAlive = setInterval(() => undefined, 100); // the clock's timers do not keep a process alive
  const sender = await start('sender', port, disks[0]);
  const { state } = sender.node;
  const oldTimesMs = Array.from({ length: 3000 }, (_, index) => Date.now() - 100 * dayMs + index);
  const hold = async (series: number): Promise<void> => {
    const decoded = await state.store.decode(bodyOf(`${series}`, oldTimesMs));
    state.noteCopied(await decoded.append(new Set(decoded.partitions)));
    decoded.release();
  };
  await Promise.all(Array.from({ length: 240 }, (_, series) => hold(series)));
  await sender.storage.ingester.flushNow();
  const writes: Promise<void>[] = [];
  const write = async (): Promise<void> => sender.node.write(await state.store.decode(bodyOf('new', [Date.now()])));
  // A write may be refused while the second node joins.
  const retryLater = (error: unknown): void => assert.ok(hasCode(error, 'WRITE_UNAVAILABLE'), String(error));
  const writing = setInterval(() => writes.push(write().catch(retryLater)), 100);
  await sleep(3 * secondMs);
  const receiver = await start('receiver', await freePort(), disks[1]);
  t.after(async () => {
    clearInterval(writing);
    await Promise.allSettled(writes);
    await Promise.all([sender, receiver].map(({ stop, node }) => stop(node)));
    clearInterval(keepAlive);
  });
  await until(
    () => receiver.node.counters().fill.pieceBytesReceived > 0,
    () => 'the fill begins',
  );
  return [sender.node, receiver.node];
}

const untilLimit = (sender: ClusterNode, isReached: (bytesPerSecond: number) => boolean): Promise<void> =>
  until(
    () => isReached(sender.status().copyBytesPerSecondMax),
    () => `${sender.status().copyBytesPerSecondMax} bytes a second`,
  );

for (const [index, whose] of ['sender', 'receiver'].entries()) {
  test(`the rate falls if copies slow the disk of the ${whose} down, and rises when they no longer do`, async (t) => {
    const disks = [new SlowDisk(), new SlowDisk()] as const;
    const slow = disks[index] ?? assert.fail();
    const [sender, receiver] = await beginFill(t, disks);
    slow.busySyncMs = 800;
    await untilLimit(sender, (limit) => limit < firstBytesPerSecond / 8);
    assert.ok(receiver.status().fill);
    slow.busySyncMs = 0;
    await untilLimit(sender, (limit) => limit > firstBytesPerSecond / 8);
  });
}

test('in a cluster whose writes are always slow, the limit grows beyond its first value', async (t) => {
  const disks = [new SlowDisk(), new SlowDisk()] as const;
  for (const disk of disks) disk.syncMs = 150;
  const [sender] = await beginFill(t, disks);
  await untilLimit(sender, (limit) => limit > 2 * firstBytesPerSecond);
});
