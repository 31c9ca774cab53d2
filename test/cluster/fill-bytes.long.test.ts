// A fourth node joins three that have months of samples, over real storage and sockets: what it is sent, and what the senders read
// for that. The limits of merges are so low that each window has several parts, as on a node with terabytes.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { dayMs, kib, minuteMs, secondMs, SeededRandom, windowMs } from '../../src/base/index.ts';
import type { ClusterNode } from '../../src/cluster/index.ts';
import { SystemClock } from '../../src/node/index.ts';
import type { DiskFile, Timer } from '../../src/ports/index.ts';
import { encodeWriteRequest, wrapSnappy } from '../../src/wire/index.ts';
import { SimDisk } from '../../sim/disk.ts';
import { freePort } from '../support/ports.ts';
import { startMachine, until } from './socket-machines.ts';

const seriesCount = 120;
const intervalMs = 10 * minuteMs;
const stretchMs = 8 * dayMs;
const endMs = Math.floor(Date.now() / windowMs) * windowMs - 2 * windowMs;
const startMs = endMs - 12 * stretchMs;
const memory = { mergeBytesMax: 600 * kib };

class CountingDisk extends SimDisk {
  readBytes = 0;

  override open(path: string, mode: 'read' | 'write' | 'create'): DiskFile {
    const file = super.open(path, mode);
    const read = file.read.bind(file);
    file.read = (target, offset) => {
      const count = read(target, offset);
      this.readBytes += count;
      return count;
    };
    return file;
  }
}

/**
 * Puts off the compactor's rounds, which come every 15 seconds. A sender's round merges parts that are not adjacent, and rewrites those
 * with dropped partitions. Those reads are no cost of the fill, and would count or not by the machine's speed.
 */
class ClockWithoutRounds extends SystemClock {
  override setTimer(delayMs: number, callback: () => void): Timer {
    return super.setTimer(delayMs < 15 * secondMs ? delayMs : dayMs, callback);
  }
}

async function machineOf(name: string, port: number, peers: readonly string[]) {
  const disk = new CountingDisk();
  const machine = await startMachine({ name, port, peers, disk, memory, storageClock: new ClockWithoutRounds() });
  const node = await machine.found();
  after(() => machine.stop(node));
  return { ...machine, disk, node };
}

/** Counters of one series from `fromMs` on. */
function bodyOf(series: number, fromMs: number, count: number): Uint8Array {
  const random = new SeededRandom(series + fromMs / intervalMs);
  const timestampsMs = Array.from({ length: count }, (_, index) => fromMs + index * intervalMs);
  let value = 0;
  const values = Float64Array.from(timestampsMs, () => (value += random.below(100_000)));
  return wrapSnappy(
    encodeWriteRequest([{ labels: ['__name__', 'total', 'series', `${series}`], timestampsMs, values }]),
  );
}

/** Stores samples on one node, as if it had got them long ago. */
async function hold({ state }: ClusterNode, body: Uint8Array): Promise<void> {
  const decoded = await state.store.decode(body);
  state.noteCopied(await decoded.append(new Set(decoded.partitions)));
  decoded.release();
}

const sum = (numbers: readonly number[]): number => numbers.reduce((total, each) => total + each, 0);

test('a fourth node gets at most 1.3 times the bytes that it then has, and the senders read at most 5 times as much', async (t) => {
  const keepAlive = setInterval(() => undefined, 100); // the clock's timers do not keep a process alive
  after(() => clearInterval(keepAlive));
  const port = await freePort();
  const ports = [port, port + 1, await freePort()];
  const peers = ports.map((each) => `127.0.0.1:${each}`);
  const senders = await Promise.all(ports.map((each, index) => machineOf(`n${index}`, each, peers)));
  const isAtRest = ({ state }: ClusterNode, count: number): boolean =>
    state.clusterState.actives.length === count && state.marks.kinds().partitionsCount === 0;
  await until(
    () => senders.every(({ node }) => isAtRest(node, 3)),
    () => 'three nodes form a cluster',
  );
  const allSeries = Array.from({ length: seriesCount }, (_, series) => series);
  for (let fromMs = startMs; fromMs <= endMs; fromMs += stretchMs) {
    // The last samples stay in the heads, so that repair has something to find after the pieces.
    const bodies = allSeries.map((series) => bodyOf(series, fromMs, fromMs < endMs ? stretchMs / intervalMs : 6));
    for (const { node, storage } of senders) {
      await Promise.all(bodies.map((body) => hold(node, body)));
      if (fromMs < endMs) await storage.ingester.flushNow();
    }
  }
  for (const { storage } of senders) await storage.compactor.compactNow();
  assert.ok(
    senders.every(({ storage }) => storage.compactor.report().usage.windows.some(({ partsCount }) => partsCount > 1)),
  );

  const readBefore = sum(senders.map(({ disk }) => disk.readBytes));
  const fourth = await machineOf('n3', await freePort(), peers);
  const nodes = [...senders, fourth].map(({ node }) => node);
  await until(
    () => nodes.every((node) => isAtRest(node, 4)),
    () => JSON.stringify(nodes.map((node) => node.status().marks)),
  );
  const readBytes = sum(senders.map(({ disk }) => disk.readBytes)) - readBefore;
  const receivedBytes = sum(Object.values(fourth.links.counters).map(({ bytesReceived }) => bytesReceived));
  await fourth.storage.ingester.flushNow();
  await fourth.storage.compactor.compactNow();
  const { partsBytes, partSamplesCount } = fourth.storage.compactor.status();
  t.diagnostic(
    `on disk ${partsBytes} bytes; received ${receivedBytes / partsBytes} ×; read ${readBytes / partsBytes} ×`,
  );

  const heldCount = fourth.node.state.held.size;
  assert.ok(heldCount > seriesCount / 2);
  assert.ok(partSamplesCount >= heldCount * ((endMs - startMs) / intervalMs + 6));
  assert.ok(fourth.node.counters().repair.handoverSamplesReceived < partSamplesCount / 1000);
  assert.ok(receivedBytes <= 1.3 * partsBytes, `received ${receivedBytes} bytes for ${partsBytes}`);
  assert.ok(readBytes <= 5 * partsBytes, `read ${readBytes} bytes for ${partsBytes}`);
});
