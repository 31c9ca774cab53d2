// When the replica worker is started and ended, and which reads it gets. Its work is a stand-in;
// test/engine/replica-threads.long.test.ts has the real one.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimClock } from '../../../sim/clock.ts';
import { dayMs, gib, minuteMs, RpcPeer, TimbalaError } from '../../base/index.ts';
import { type ReaderMethods, type ReplicaReader, serveReplicaReader } from '../../distributed/index.ts';
import type { Extent } from '../../model/index.ts';
import { createInlineChannel, type Workers } from '../../ports/index.ts';
import { TestLog } from '../../../test/fixtures/server/node.ts';
import { schedulerOver } from '../../../test/fixtures/server/scheduler.ts';
import { planMemory } from '../common/memory-plan.ts';
import type { ReadStorage } from './reading-worker.ts';
import { ReplicaWorker } from './replica-worker.ts';

const selection = { fromMs: 0, toMs: 9, wanted: Uint8Array.of() };
/** The byte in the frames of each worker. */
const ofReplica = 1;
const ofLent = 2;

function stage() {
  const loans = { hasNoMemory: false };
  const [here, lentEnd] = createInlineChannel();
  const read: ReplicaReader['read'] = async function* () {
    if (loans.hasNoMemory) throw new TimbalaError('MEMORY_REFUSED', 'no memory');
    yield Uint8Array.of(ofLent);
  };
  serveReplicaReader(lentEnd, { read } as ReplicaReader);
  const peer = new RpcPeer<ReaderMethods>(here);
  const running = new Set<(cause: unknown) => void>();
  const workers: Workers = {
    createChannel: createInlineChannel,
    spawn() {
      const [channel, there] = createInlineChannel();
      const handlers = { heldPartitions: () => [7], openScan: () => ({}), nextOfScan: () => ({}), closeScan: () => {} };
      void new RpcPeer(there, {
        ...handlers,
        nextOfRead: () => ({ frames: [Uint8Array.of(ofReplica)], isOver: false }),
        closeRead: () => {},
      });
      const { promise: ended, resolve: end } = Promise.withResolvers<unknown>();
      running.add(end);
      const terminate = async (): Promise<void> => {
        running.delete(end);
        end(undefined);
      };
      return { channel, ended, interrupt: () => {}, terminate };
    },
  };
  const deaf = new RpcPeer(createInlineChannel()[0]);
  const clock = new SimClock(0);
  const log = new TestLog();
  const queries = {
    ...schedulerOver(clock, planMemory(gib, 2, true).queryBudget, { workersMax: 2 }),
    lentPeer: () => peer,
  };
  const countSpare = (): number => queries.scheduler.countSpare(1, 1);
  countSpare();
  const replica = new ReplicaWorker({ ingester: deaf, compactor: deaf, workers } as ReadStorage, queries, clock, log);
  return { replica, clock, running, log, loans, countSpare };
}

test('a member that is alone runs the worker only while it reads', async () => {
  const { replica, clock, running, log } = stage();
  replica.setAlone(true);
  await clock.advance(minuteMs);
  assert.equal(running.size, 0);
  for await (const _ of replica.reader.scan({} as Extent)) {
    assert.deepEqual(await replica.reader.heldPartitions(), [7]);
    await clock.advance(minuteMs);
    assert.equal(running.size, 1);
    break;
  }
  await clock.advance(minuteMs);
  assert.equal(running.size, 0);
  assert.deepEqual(log.lines, []);
});

test('beside another member the worker starts at once and stays, and is replaced if it dies', async () => {
  const { replica, clock, running, log } = stage();
  replica.setAlone(true);
  await clock.advance(minuteMs);
  replica.setAlone(false);
  assert.equal(running.size, 1);
  await replica.reader.heldPartitions();
  await clock.advance(dayMs);
  assert.equal(running.size, 1);
  for (const die of running) die('out of memory');
  await clock.advance(1);
  assert.equal(log.lines[0]?.event, 'replica-worker-died');
  assert.deepEqual(await replica.reader.heldPartitions(), [7]);
});

test('a read borrows a worker only beside heavy work, and comes back if it gets no memory there', async () => {
  const { replica, clock, loans, countSpare } = stage();
  const servedBy = async (): Promise<number | undefined> => {
    for await (const [byte] of replica.reader.read(selection, [])) return byte;
    return undefined;
  };
  for await (const _ of replica.reader.read(selection, [])) {
    assert.equal(await servedBy(), ofReplica);
    await clock.advance(100);
    assert.equal(await servedBy(), ofLent);
    loans.hasNoMemory = true;
    assert.equal(await servedBy(), ofReplica);
    loans.hasNoMemory = false;
    break;
  }
  assert.equal(await servedBy(), ofReplica);
  assert.equal(countSpare(), 1);
});
