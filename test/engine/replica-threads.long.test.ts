// The replica store over real threads and a real disk. Messages between threads must arrive complete and in order. Whenever the threads
// end, the WAL and the saved marks together must imply every mark of acknowledged samples.
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { gib, hourMs, RpcPeer } from '../../src/base/index.ts';
import { SystemClock, ThreadWorkers } from '../../src/node/index.ts';
import type { Log } from '../../src/ports/index.ts';
import { schedulerOver } from '../fixtures/server/scheduler.ts';
import { openReplicaStore } from '../../src/server/cluster/store.ts';
import type {
  CompactorHandlers,
  CompactorEvents,
  IngesterHandlers,
} from '../../src/server/storage/ingester-protocol.ts';
import { planMemory } from '../../src/server/common/memory-plan.ts';
import type { StorageStart } from '../../src/server/common/role.ts';
import type { ReplicaStore } from '../../src/distributed/index.ts';
import { loadTestModules } from '../fixtures/wasm/modules.ts';
import { body } from '../crash/world.ts';

const workers = new ThreadWorkers(new URL('../../src/cli/worker.ts', import.meta.url));
const clock = new SystemClock();
const log: Log = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {}, child: () => log };
const nowMs = Date.now();

interface Node {
  readonly store: ReplicaStore;
  readonly ingester: RpcPeer<IngesterHandlers>;
  kill(): Promise<void>;
}

async function open(dataDirectory: string): Promise<Node> {
  const retention = { timeMs: 365 * 24 * hourMs };
  const memory = planMemory(4 * gib, 2);
  const start: StorageStart = {
    dataDirectory,
    retention,
    modules: loadTestModules(),
    logLevel: 'error',
    memory,
  };
  const [ingesterToCompactor, compactorToIngester] = workers.createChannel();
  const [replicaIngester, ingesterToReplica] = workers.createChannel();
  const [replicaCompactor, compactorToReplica] = workers.createChannel();
  const compactorWorker = workers.spawn('compactor', start, {
    ingester: compactorToIngester,
    replica: compactorToReplica,
  });
  const ingesterWorker = workers.spawn('ingester', start, {
    compactor: ingesterToCompactor,
    replica: ingesterToReplica,
    threads: workers.createChannel()[0],
  });
  const ingester = new RpcPeer<IngesterHandlers>(ingesterWorker.channel);
  const listener: CompactorEvents = { working: () => undefined };
  const compactor = new RpcPeer<CompactorHandlers>(compactorWorker.channel, listener);
  const hasClientsWaiting = (): boolean => false;
  const actors = { ingester, compactor, replicaIngester, replicaCompactor, hasClientsWaiting };
  const queries = { ...schedulerOver(clock, memory.queryBudget), lentPeer: () => undefined };
  const opened = await openReplicaStore({ ...actors, queries }, start, { workers, clock, log });
  const kill = async (): Promise<void> => {
    await Promise.all([ingesterWorker.terminate(), compactorWorker.terminate(), opened.close()]);
  };
  return { store: opened.store, ingester, kill };
}

test('marks are saved before the WAL that implies them is removed, whenever the threads end', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'timbala-threads-'));
  const acknowledged = new Set<number>();
  let samplesCount = 0;
  try {
    for (let life = 0; life < 3; life++) {
      const node = await open(directory);
      const { store } = node;
      const marks = new Set(await store.ready());
      const saved = await store.loadState('marks');
      for (const cell of new Float64Array(saved?.slice().buffer ?? new ArrayBuffer(0))) marks.add(cell);
      for (const cell of acknowledged) assert.ok(marks.has(cell), `life ${life}: cell ${cell} is marked no more`);
      store.onLogCut = () => new Uint8Array(Float64Array.from(marks).buffer);
      const held = await store.heldPartitions();
      const totals = await store.digestsOf(held, Number.NEGATIVE_INFINITY, Number.POSITIVE_INFINITY);
      const found = totals.reduce((sum, total) => sum + total.samplesCount, 0);
      assert.ok(found >= samplesCount, `${found} of ${samplesCount} samples`);
      const write = async (round: number): Promise<void> => {
        const samples = Array.from({ length: 20 }, (_, i) => ({
          series: 20 * round + i,
          timestampMs: nowMs - (life * 100 + (round % 7)) * 60_000,
          bits: BigInt(round),
        }));
        const decoded = await store.decode(body(samples));
        const all = new Set(decoded.partitions);
        const payload = await decoded.payloadFor(all);
        assert.equal(payload.seriesRefs.length, 20);
        assert.ok(payload.bytes.length > 40);
        for (const cell of await decoded.append(all)) {
          marks.add(cell);
          acknowledged.add(cell);
        }
        samplesCount += decoded.samplesCount;
        decoded.release();
      };
      const position = store.position;
      for (let round = 0; round < 36; round += 6) {
        const flushed = node.ingester.call('flush', undefined);
        await Promise.all(Array.from({ length: 6 }, (_, i) => write(round + i)));
        // The last run ends during a flush.
        if (round < 30) await flushed;
        else flushed.catch(() => undefined);
        await setImmediate();
      }
      assert.ok(store.position > position && store.recoveredPosition <= position);
      await node.kill();
    }
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
});

test('buffers from a peer go to the ingester and come back for another append, but are gone after an error', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'timbala-threads-'));
  try {
    const { store, kill } = await open(directory);
    await store.ready();
    const decoded = await store.decode(body([{ series: 3, timestampMs: nowMs, bits: 7n }]));
    const { samplesCount, dictionary, seriesRefs, fingerprintSum, bytes } = await decoded.payloadFor(
      new Set(decoded.partitions),
    );
    decoded.release();
    const registered = await store.register(await store.definitionsOf(dictionary, seriesRefs));
    // The sender's references are this store's own.
    const ownRefs = new Uint32Array(new SharedArrayBuffer(4 * (Math.max(...registered.senderRefs) + 1)));
    for (const [at, ref] of registered.senderRefs.entries()) ownRefs[ref] = registered.ownRefs[at] ?? 0;
    // As on a connection: in the middle of a message.
    const message = new Uint8Array(bytes.length + 9);
    message.set(bytes, 5);
    const samples = {
      samplesCount,
      dictionary: registered.dictionary,
      ownRefs,
      fingerprintSum,
      bytes: message.subarray(5, 5 + bytes.length),
    };
    for (let times = 0; times < 3; times++) {
      const sent = samples.bytes;
      assert.equal((await store.append(samples, 'written')).length, 1);
      assert.equal(sent.length, 0, 'it is not copied');
      assert.deepEqual(samples.bytes, bytes);
    }
    const damaged = { ...samples, samplesCount: samplesCount + 1 };
    await assert.rejects(store.append(damaged, 'written'), /PEER_PAYLOAD/);
    assert.equal(damaged.bytes.length, 0);
    await kill();
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
});
