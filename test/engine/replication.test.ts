// The part of the ingester that replication uses. Requests are decoded once and cut by partition. Other nodes append the payloads in the
// same way as a WAL is replayed. Damaged or misunderstood payloads are refused. After a restart, the WAL names the cells that clients
// wrote.
import type { ReceivedSamples, SamplesPayload } from '../../src/model/index.ts';
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { hourMs } from '../../src/base/index.ts';
import type { RegisteredSeries } from '../../src/storage/index.ts';
import { SimDisk } from '../../sim/disk.ts';
import { appendKept, body, openWorld, readAll, type Sample, startMs, type World } from '../crash/world.ts';
import { testRandom } from '../support/seeds.ts';

const windowMs = 2 * hourMs;
const sample = (series: number, timestampMs: number, bits = 1): Sample => ({ series, timestampMs, bits: BigInt(bits) });
/** The state of a connection between two nodes: the receiver's references. */
class Dictionary {
  #ownRefs = new Uint32Array(0);
  #dictionary = 0;

  learn({ dictionary, senderRefs, ownRefs }: RegisteredSeries): void {
    this.#dictionary = dictionary;
    const grown = new Uint32Array(Math.max(this.#ownRefs.length, ...senderRefs.map((ref) => ref + 1))).fill(0xffffffff);
    grown.set(this.#ownRefs);
    for (const [i, ref] of senderRefs.entries()) grown[ref] = ownRefs[i] as number;
    this.#ownRefs = grown;
  }

  arrived({ samplesCount, fingerprintSum, bytes }: SamplesPayload): ReceivedSamples {
    return { dictionary: this.#dictionary, samplesCount, ownRefs: this.#ownRefs, fingerprintSum, bytes };
  }
}

const replicationOf = (world: World) => world.storage.ingester.replication;

/** Sends a payload with all its definitions. */
function deliver(from: World, to: World, payload: SamplesPayload, dictionary = new Dictionary()): ReceivedSamples {
  const definitions = replicationOf(from).definitionsOf(payload.dictionary, payload.seriesRefs);
  dictionary.learn(replicationOf(to).register(definitions));
  return dictionary.arrived(payload);
}

suite('replication', () => {
  test('a request is cut by partition, and every sample goes exactly where its partition goes', async () => {
    const coordinator = await openWorld(new SimDisk());
    const peer = await openWorld(new SimDisk(), { seed: 2 });
    const samples = Array.from({ length: 60 }, (_, i) => sample(i % 25, startMs - (i % 7) * hourMs, i));
    const decoded = replicationOf(coordinator).decode(body(samples));
    assert.equal(decoded.samplesCount, 60);
    assert.equal(new Set(decoded.groups).size, decoded.groups.length);
    assert.equal((await readAll(coordinator)).size, 0, 'nothing is appended by decoding');

    const mine = decoded.groups.slice(0, 10);
    const others = decoded.groups.slice(10);
    const payload = replicationOf(coordinator).payloadOf(decoded.writeId, others);
    const { cells: ownCells } = await coordinator.clock.runUntil(appendKept(coordinator, { ...decoded, groups: mine }));
    const arrived = deliver(coordinator, peer, payload);
    const { cells: peerCells } = await peer.clock.runUntil(replicationOf(peer).appendReceived(arrived, 'written'));
    replicationOf(coordinator).release(decoded.writeId);
    assert.equal(replicationOf(coordinator).keptCount, 0);

    const own = await readAll(coordinator);
    const theirs = await readAll(peer);
    assert.equal(own.size + theirs.size, 60);
    for (const { series, timestampMs, bits } of samples) {
      assert.equal(own.get(`${series} ${timestampMs}`) ?? theirs.get(`${series} ${timestampMs}`), bits);
    }
    const partitionsOf = (cells: Float64Array): Set<number> => new Set([...cells].map((cell) => cell % 65_536));
    assert.deepEqual(partitionsOf(ownCells), new Set<number>(decoded.groups.slice(0, 10)));
    assert.deepEqual(partitionsOf(peerCells), new Set<number>(decoded.groups.slice(10)));
    const windows = new Set([...ownCells, ...peerCells].map((cell) => Math.floor(cell / 65_536)));
    assert.deepEqual(windows, new Set(samples.map(({ timestampMs }) => Math.floor(timestampMs / windowMs))));
  });

  test('an ingester with too many pending bytes refuses to append, but still cuts requests that others can store', async () => {
    const world = await openWorld(new SimDisk(), { limits: { pendingBytesMax: 500 } });
    const peer = await openWorld(new SimDisk(), { seed: 2 });
    const ingester = replicationOf(world);
    const bodies = Array.from({ length: 40 }, (_, i) => body([sample(i, startMs, i)]));
    const waiting = Promise.allSettled(bodies.map((one) => world.storage.ingester.write(one)));
    const decoded = ingester.decode(body([sample(99, startMs, 99)]));
    const payload = ingester.payloadOf(decoded.writeId, decoded.groups);
    assert.deepEqual(await ingester.appendKept(decoded.writeId, decoded.groups), { refused: payload });
    ingester.release(decoded.writeId);
    await peer.clock.runUntil(replicationOf(peer).appendReceived(deliver(world, peer, payload), 'written'));
    assert.deepEqual([...(await readAll(peer)).keys()], [`99 ${startMs}`]);
    await world.clock.runUntil(waiting);
    await world.clock.runUntil(ingester.appendOwn(payload, 'internal'));
    assert.equal((await readAll(world)).get(`99 ${startMs}`), 99n);
  });

  test('a request is cut by groups of partitions, and destinations that get the same samples share a payload', async () => {
    const world = await openWorld(new SimDisk());
    const peer = await openWorld(new SimDisk(), { seed: 2 });
    const groupOf = Uint16Array.from({ length: 65_536 }, (_, partition) => partition % 3);
    const groups = (...some: number[]): Uint8Array => {
      const bitmap = new Uint8Array(8192);
      for (const group of some) bitmap[0] = (bitmap[0] ?? 0) | (1 << group);
      return bitmap;
    };
    const others = [groups(0, 1), groups(1, 2), groups(0, 1), groups()];
    replicationOf(world).setGroups({ groupOf, own: groups(0, 1), others });
    const samples = Array.from({ length: 90 }, (_, i) => sample(i % 45, startMs - (i % 2) * hourMs, i));
    const decoded = replicationOf(world).decode(body(samples));
    assert.deepEqual([...decoded.groups].sort(), [0, 1, 2]);
    assert.deepEqual(
      decoded.payloads.map((payload) => [...payload.groups].sort()),
      [
        [0, 1],
        [1, 2],
      ],
    );

    // The payload's record is reused for the WAL.
    const { cells: ownCells } = await world.clock.runUntil(
      appendKept(world, { ...decoded, groups: Uint16Array.of(1, 0) }),
    );
    assert.ok([...ownCells].every((cell) => (cell % 65_536) % 3 < 2));
    const own = await readAll(world);
    const restarted = await openWorld(world.disk.afterCrash(undefined));
    assert.deepEqual(await readAll(restarted), own);

    const [, second] = decoded.payloads;
    assert.ok(second);
    const arrived = deliver(world, peer, second.samples);
    await peer.clock.runUntil(replicationOf(peer).appendReceived(arrived, 'written'));
    const standIn = replicationOf(world).payloadOf(decoded.writeId, Uint16Array.of(2));
    const { cells: again } = await peer.clock.runUntil(
      replicationOf(peer).appendReceived(deliver(world, peer, standIn), 'written'),
    );
    assert.ok([...again].every((cell) => (cell % 65_536) % 3 === 2));
    const theirs = await readAll(peer);
    const shared = [...own.keys()].filter((key) => theirs.has(key));
    assert.equal(own.size + theirs.size - shared.length, 90);
    assert.ok(shared.length > 0 && shared.length < own.size);
  });

  test('undefined or mixed-up references give PEER_DICTIONARY, and damage gives PEER_PAYLOAD', async () => {
    const from = await openWorld(new SimDisk());
    const to = await openWorld(new SimDisk(), { seed: 2 });
    const decoded = replicationOf(from).decode(body(Array.from({ length: 10 }, (_, i) => sample(i, startMs, i))));
    const payload = replicationOf(from).payloadOf(decoded.writeId, decoded.groups);
    const arrived = deliver(from, to, payload);
    const append = (changes: Partial<ReceivedSamples>): Promise<unknown> =>
      to.clock.runUntil(replicationOf(to).appendReceived({ ...arrived, ...changes }, 'written'));
    await assert.rejects(append({ ownRefs: arrived.ownRefs.slice(0, 5) }), { code: 'PEER_DICTIONARY' });
    await assert.rejects(append({ ownRefs: arrived.ownRefs.map((_, i) => i + 1000) }), { code: 'PEER_DICTIONARY' });
    await assert.rejects(append({ ownRefs: arrived.ownRefs.map(() => 0) }), { code: 'PEER_DICTIONARY' });
    await assert.rejects(append({ dictionary: arrived.dictionary + 1 }), { code: 'PEER_DICTIONARY' });
    await assert.rejects(append({ samplesCount: 9 }), { code: 'PEER_PAYLOAD' });
    await assert.rejects(append({ bytes: payload.bytes.subarray(1) }), { code: 'PEER_PAYLOAD' });
    const definitions = replicationOf(from).definitionsOf(payload.dictionary, payload.seriesRefs);
    assert.throws(() => replicationOf(to).register(definitions.subarray(0, 30)), { code: 'PEER_PAYLOAD' });
    assert.throws(() => replicationOf(from).definitionsOf(payload.dictionary + 1, payload.seriesRefs), {
      code: 'PEER_DICTIONARY',
    });
    assert.equal((await readAll(to)).size, 0);
    await append({});
    assert.equal((await readAll(to)).size, 10);
  });

  test('any flipped bit of a payload gives an error or other samples, never a crash', async () => {
    const from = await openWorld(new SimDisk());
    const to = await openWorld(new SimDisk(), { seed: 2 });
    const decoded = replicationOf(from).decode(body(Array.from({ length: 6 }, (_, i) => sample(i, startMs + i, i))));
    const payload = replicationOf(from).payloadOf(decoded.writeId, decoded.groups);
    const arrived = deliver(from, to, payload);
    const random = testRandom(5);
    for (let i = 0; i < 300; i++) {
      const bytes = payload.bytes.slice();
      const at = random.below(bytes.length);
      bytes[at] = (bytes[at] as number) ^ (1 << random.below(8));
      const appended = to.clock.runUntil(replicationOf(to).appendReceived({ ...arrived, bytes }, 'written'));
      await appended.catch((error: unknown) => assert.match(String(error), /PEER_(PAYLOAD|DICTIONARY)/));
    }
    assert.deepEqual(to.fatal, []);
  });

  test('a duplicate waits for its sync, and its cells are returned again', async () => {
    const from = await openWorld(new SimDisk());
    const to = await openWorld(new SimDisk(), { seed: 2 });
    const decoded = replicationOf(from).decode(body([sample(1, startMs)]));
    const payload = replicationOf(from).payloadOf(decoded.writeId, decoded.groups);
    const arrived = deliver(from, to, payload);
    const [first, second] = await to.clock.runUntil(
      Promise.all([
        replicationOf(to).appendReceived(arrived, 'copied'),
        replicationOf(to).appendReceived(arrived, 'written'),
      ]),
    );
    assert.equal(first.cells.length, 1);
    assert.deepEqual(second.cells, first.cells);
    const restarted = await openWorld(to.disk.afterCrash(undefined));
    assert.equal((await readAll(restarted)).size, 1);
  });

  test('after a crash, the WAL names the cells that clients wrote, but not copied ones', async () => {
    const replication = { onLogCut: async (): Promise<Uint8Array> => new Uint8Array() };
    const from = await openWorld(new SimDisk());
    const to = await openWorld(new SimDisk(), { seed: 2 });
    const [written, copied] = [sample(1, startMs), sample(2, startMs - windowMs)].map((one) => {
      const decoded = replicationOf(from).decode(body([one]));
      return deliver(from, to, replicationOf(from).payloadOf(decoded.writeId, decoded.groups));
    });
    assert.ok(written && copied);
    const { cells, position } = await to.clock.runUntil(replicationOf(to).appendReceived(written, 'written'));
    await to.clock.runUntil(replicationOf(to).appendReceived(copied, 'copied'));
    const restarted = await openWorld(to.disk.afterCrash(undefined), { replication });
    const replayed = await restarted.clock.runUntil(restarted.storage.ingester.replayedCells());
    assert.deepEqual(replayed.cells, cells);
    assert.ok(replayed.position > position, 'the copies came later');
    assert.equal((await readAll(restarted)).size, 2);
  });

  test('positions rise over restarts and removed WAL files, and a rolled-back directory starts below what it reported', async () => {
    let world = await openWorld(new SimDisk());
    const append = async (timestampMs: number): Promise<number> => {
      const decoded = replicationOf(world).decode(body([sample(1, timestampMs)]));
      const appended = appendKept(world, decoded);
      return (await world.clock.runUntil(appended)).position;
    };
    const restart = async (disk: SimDisk): Promise<number> => {
      world = await openWorld(disk);
      return (await world.clock.runUntil(world.storage.ingester.replayedCells())).position;
    };
    let told = 0;
    const rises = (position: number, mayStay = false): void => {
      assert.ok(mayStay ? position >= told : position > told, `${position} after ${told}`);
      told = position;
    };
    rises(await append(startMs - 9));
    const old = world.disk.afterCrash(undefined);
    rises(await append(startMs - 8));
    rises(await append(startMs - 7));
    rises(await restart(world.disk.afterCrash(undefined)), true);
    rises(await append(startMs - 6));
    await world.clock.runUntil(world.storage.ingester.flushNow());
    rises(await restart(world.disk.afterCrash(undefined)));
    rises(await append(startMs - 5));
    const recovered = await restart(old);
    assert.ok(recovered < told);
    await append(startMs - 4);
    assert.equal((await world.clock.runUntil(world.storage.ingester.replayedCells())).position, recovered);
  });

  test('a stop without a write raises no position, and the next start knows a stop from a kill', async () => {
    const replication = { onLogCut: (): Promise<Uint8Array> => new Promise(() => {}) };
    let world = await openWorld(new SimDisk(), { replication });
    const restart = async (isStopped: boolean): Promise<{ position: number; wasKilled: boolean }> => {
      if (isStopped) await world.clock.runUntil(world.storage.ingester.close());
      world = await openWorld(world.disk.afterCrash(undefined), { replication });
      const { position, wasKilled } = await world.clock.runUntil(world.storage.ingester.replayedCells());
      return { position, wasKilled };
    };
    const append = async (): Promise<number> => {
      const decoded = replicationOf(world).decode(body([sample(1, startMs)]));
      return (await world.clock.runUntil(appendKept(world, decoded))).position;
    };
    const position = await append();
    assert.deepEqual(await restart(false), { position, wasKilled: true });
    assert.deepEqual(await restart(true), { position, wasKilled: true });
    await append();
    assert.equal((await restart(true)).wasKilled, false);
  });

  test('marks are saved before the WAL that implies them is removed, and after every append in it', async () => {
    const marks = new Set<number>();
    const replication = { onLogCut: async (): Promise<Uint8Array> => new Uint8Array(Float64Array.from(marks).buffer) };
    const world = await openWorld(new SimDisk(), { replication });
    const write = async (samples: readonly Sample[]): Promise<void> => {
      const decoded = replicationOf(world).decode(body(samples));
      const { cells } = await appendKept(world, decoded);
      for (const cell of cells) {
        marks.add(cell);
      }
    };
    const writes = [write([sample(1, startMs)]), write([sample(2, startMs)])];
    await world.clock.runUntil(Promise.all([world.storage.ingester.flushNow(), ...writes]));
    assert.deepEqual(world.storage.ingester.state.load('marks'), new Uint8Array(Float64Array.from(marks).buffer));
    assert.equal(marks.size, 2);
    assert.equal((await readAll(world)).size, 2);
  });

  test('a node that stops during a flush saves no marks, because its WAL stays and implies them', async () => {
    let closed: Promise<void> | undefined;
    const replication = {
      onLogCut: async (): Promise<Uint8Array> => {
        closed = world.storage.ingester.close();
        return new Uint8Array(8);
      },
    };
    const world = await openWorld(new SimDisk(), { replication });
    const decoded = replicationOf(world).decode(body([sample(1, startMs)]));
    await world.clock.runUntil(appendKept(world, decoded));
    await world.clock.runUntil(world.storage.ingester.flushNow().catch(() => undefined));
    await world.clock.runUntil(closed ?? assert.fail('no flush came to its marks'));
    assert.equal(world.storage.ingester.state.load('marks'), undefined);
    assert.equal((await readAll(await openWorld(world.disk.afterCrash(undefined)))).size, 1);
  });
});
