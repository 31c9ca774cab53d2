// Whole nodes in the process of a test: real storage, peer connections on sockets, the real clock.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { hasCode, kib, mib, partitionsCount, secondMs, yearMs } from '../../src/base/index.ts';
import { ClusterNode, type ClusterTiming, PeerConnections, type Place, Placement } from '../../src/cluster/index.ts';
import { openReplicaStorage } from '../fixtures/distributed/replica-storage.ts';
import { NodeNetwork, SystemClock, SystemRandom } from '../../src/node/index.ts';
import type { Clock, Disk, Log } from '../../src/ports/index.ts';
import type { CompactorMemory } from '../../src/storage/index.ts';
import { loadTestModule } from '../fixtures/wasm/modules.ts';

const clock = new SystemClock();
const random = new SystemRandom();
const log: Log = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {}, child: () => log };
const modules = { wire: loadTestModule('wire'), head: loadTestModule('head'), pages: loadTestModule('pages') };
const limits = {
  headBytesMax: 16 * mib,
  wire: { bodyBytesMax: 64 * kib, decompressedBytesMax: 64 * kib, cacheBytesMax: 64 * kib },
};
const quickTiming = {
  lateWritePauseMs: 0,
  exchangeIntervalMs: 100,
  metadataIntervalMs: 100,
  repairIntervalMs: 20,
  repairBackoffMs: 200,
  hintAfterMs: 300,
};

export interface MachineOptions {
  readonly name: string;
  readonly port: number;
  readonly peers: readonly string[];
  readonly disk: Disk;
  readonly storageClock?: Clock;
  readonly memory?: Partial<CompactorMemory>;
  readonly timing?: Partial<ClusterTiming>;
}

export async function startMachine({ name, port, peers, disk, memory = {}, ...given }: MachineOptions) {
  const { storage, store } = await openReplicaStorage({
    disk,
    clock: given.storageClock ?? clock,
    random,
    log,
    modules,
    limits,
    memory,
    retention: { timeMs: yearMs },
  });
  const identity = {
    clusterId: '0'.repeat(32),
    node: name,
    store: store.id,
    stateHash: '0'.repeat(32),
  };
  const links = await PeerConnections.start(
    { clock, network: new NodeNetwork(), random, log },
    { bind: { host: '127.0.0.1', port }, store, identity: () => identity },
  );
  const place: Place = (members, previous) =>
    previous instanceof Placement ? previous.change(members) : Placement.build(members);
  const address = `127.0.0.1:${port}`;
  const timing = { ...quickTiming, ...given.timing };
  const options = { name, address, zone: '', weight: 1_000, peers, partitionsCount, place, timing };
  const found = async (): Promise<ClusterNode> => {
    // What the node holds is known only then.
    await store.ready();
    for (;;) {
      try {
        return await ClusterNode.start(options, { store, links, clock, random, log });
      } catch (error) {
        if (!hasCode(error, 'CLUSTER_NOT_FOUND', 'CLUSTER_MOVED')) throw error;
        await sleep(50);
      }
    }
  };
  return {
    name,
    address,
    links,
    store,
    storage,
    found,
    stop: async (node: ClusterNode): Promise<void> => {
      node.stop();
      links.close();
      await storage.close();
    },
  };
}

export async function until(condition: () => boolean, what: () => string): Promise<void> {
  const endMs = clock.monotonicMs() + 60 * secondMs;
  while (!condition()) {
    assert.ok(clock.monotonicMs() < endMs, what());
    await sleep(20);
  }
}
