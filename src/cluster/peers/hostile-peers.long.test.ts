// Tests with peers that break the protocol, and with failures of networks and nodes: no wrong data is accepted, and connections
// recover.
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { testRandom, testSeeds } from '../../../test/support/seeds.ts';
import { hasCode, mib, secondMs, SeededRandom } from '../../base/index.ts';
import { SimNetwork } from '../../../sim/network.ts';
import { SimWorld } from '../../../sim/world.ts';
import type { NetworkStream } from '../../ports/index.ts';
import {
  decodePeerFailure,
  encodePeerFailure,
  encodePeerFrame,
  encodePeerOpening,
  PeerFrameReader,
  peerFrameTypes,
  ownVersions,
  type PeerOpening,
} from '../../wire/index.ts';
import { protocol } from '../../model/index.ts';
import type { PeerFrame } from '../contracts.ts';
import { classLimits } from './classes.ts';
import {
  echoOf,
  hello,
  identityOf,
  pair,
  pass,
  settled,
  simulatedNode,
  type TestPeer,
  text,
  textOf,
  write,
} from '../../../test/fixtures/cluster/peers.ts';

suite('hostile peers', () => {
  const openingOf = (fields: Partial<PeerOpening>): Uint8Array =>
    encodePeerFrame(
      { type: peerFrameTypes.opening, kind: 0, hasSamples: false, id: 0, creditBytes: 0, patienceMs: 0 },
      [
        encodePeerOpening({
          ...identityOf('evil'),
          ...ownVersions,
          to: 'b',
          connectionClass: 1,
          windowBytes: 1_000,
          ...fields,
        }),
      ],
    );
  const opening = openingOf({});
  const request = (body: Uint8Array, fields = {}): Uint8Array =>
    encodePeerFrame(
      {
        type: peerFrameTypes.request,
        kind: 1,
        hasSamples: false,
        id: 1,
        creditBytes: 0,
        patienceMs: secondMs,
        ...fields,
      },
      [body],
    );

  /** Sends the pieces to node b. Returns whether the connection has ended, and the reasons that b gave. */
  async function send(...pieces: Uint8Array[]): Promise<{ b: TestPeer; ended: boolean; closings: string[] }> {
    const { world, network, b } = await pair();
    const seen = { ended: false, closings: [] as string[] };
    const reader = new PeerFrameReader();
    const stream: NetworkStream = network.at('evil').connect(
      { host: 'b', port: 9_095 },
      {
        onBytes: (bytes) =>
          reader.push(bytes, ({ type }, body) => {
            if (type === peerFrameTypes.closing) seen.closings.push(decodePeerFailure(body).code);
          }),
        onEnd: () => {
          seen.ended = true;
        },
      },
    );
    for (const piece of pieces) stream.write(piece);
    await pass(world, 200);
    await settled(world, b.peers.request('a', hello(), secondMs));
    return { b, ...seen };
  }

  test('are disconnected, and the node continues to work', async () => {
    const http = text('GET / HTTP/1.1\r\nHost: b\r\n\r\n');
    const corrupt = request(text('x')).fill(0, 24);
    for (const pieces of [
      [http],
      [request(text('x'))],
      [opening, opening],
      [opening, corrupt],
      [opening, request(new Uint8Array(40).fill(255), { hasSamples: true })],
      [opening, request(text('x'), { kind: 77 })],
      [opening, request(text('x'), { type: peerFrameTypes.closing })],
    ]) {
      const { ended, b } = await send(...pieces);
      assert.ok(ended);
      assert.equal(b.requests.length, 0);
    }
  });

  test('get the reason in a closing frame', async () => {
    const closingsOf = async (...pieces: Uint8Array[]) => (await send(...pieces)).closings;
    const ahead = { versionMin: protocol.own + 1, versionMax: protocol.own + 2 };
    assert.deepEqual(await closingsOf(openingOf(ahead)), ['PEER_VERSION']);
    assert.deepEqual(await closingsOf(openingOf({ connectionClass: 9 })), ['PEER_VERSION']);
    assert.deepEqual(await closingsOf(openingOf({ to: 'c' })), ['PEER_WRONG_NODE']);
    assert.deepEqual(await closingsOf(opening, opening), ['PEER_FRAME_CORRUPT']);
  });

  test('can send no request after their closing frame', async () => {
    const goodbye = request(encodePeerFailure({ code: 'X', text: '' }), { type: peerFrameTypes.closing });
    const { b } = await send(Uint8Array.from([...opening, ...goodbye, ...request(text('x'))]));
    assert.equal(b.requests.length, 0);
  });

  test('can’t send more than their credit', async () => {
    const { world, network, b } = await pair();
    b.peers.onRequest = () => new Promise<PeerFrame>(() => undefined);
    const seen = { ended: false };
    const handlers = {
      onBytes: () => undefined,
      onEnd: () => {
        seen.ended = true;
      },
    };
    const stream = network.at('evil').connect({ host: 'b', port: 9_095 }, handlers);
    stream.write(opening);
    // Half of the window, then a message that is longer than the rest of it. Both are allowed.
    const half = classLimits.write.windowBytes / 2;
    for (const [id, bodyBytes] of [half, 60 * mib].entries()) stream.write(request(new Uint8Array(bodyBytes), { id }));
    await pass(world, 100);
    assert.equal(seen.ended, false);
    stream.write(request(text('x'), { id: 2 }));
    await pass(world, 100);
    assert.ok(seen.ended);
  });

  test('can’t keep out other nodes with thousands of connections that send nothing', async () => {
    const { world, network, ask } = await pair();
    const silent = { onBytes: () => undefined, onEnd: () => undefined };
    for (let i = 0; i < 3_000; i++) network.at('evil').connect({ host: 'b', port: 9_095 }, silent);
    await pass(world, 100);
    assert.equal(textOf((await ask(hello('let me in'))).body), 'let me in');
  });

  test('can’t use the id of a request that is still in progress', async () => {
    const { ended, closings } = await send(opening, request(text('slow'), { id: 7 }), request(text('x'), { id: 7 }));
    assert.deepEqual([ended, closings], [true, ['PEER_FRAME_CORRUPT']]);
  });

  test('can’t disturb the node with damaged frames', async () => {
    const random = testRandom(3);
    const { world, network, b } = await pair();
    for (let i = 0; i < 300; i++) {
      const bytes = Uint8Array.from([...opening, ...request(text('x'), { id: i })]);
      for (let flips = random.below(3); flips >= 0; flips--) bytes[random.below(bytes.length)] = random.below(256);
      const stream = network
        .at('evil')
        .connect({ host: 'b', port: 9_095 }, { onBytes: () => undefined, onEnd: () => undefined });
      for (let at = 0; at < bytes.length; at += 50) stream.write(bytes.subarray(at, at + 50));
      world.run(5);
    }
    await pass(world, 10 * secondMs);
    assert.equal(textOf((await settled(world, b.peers.request('a', hello(), secondMs))).body), 'hello');
  });
});

suite('peer connections under faults', () => {
  /** Three nodes send requests to each other while segments are lost, links are cut, and nodes crash. Returns the trace hash. */
  async function run(seed: number): Promise<string> {
    const world = new SimWorld(seed);
    const network = new SimNetwork(world);
    network.conditions.lossFraction = 0.05;
    network.conditions.delayMsMax = 20;
    const names = ['a', 'b', 'c'];
    const random = new SeededRandom(seed);
    const done = new Map<string, number>();
    const nodes = new Map<string, TestPeer>();
    const boot = async (name: string): Promise<void> => {
      const node = await simulatedNode(world, network.at(name), name);
      node.peers.setAddresses(
        new Map(names.filter((other) => other !== name).map((other) => [other, `${other}:9095`])),
      );
      node.peers.onRequest = async (_from, frame) => {
        const echo = echoOf(node.store, frame);
        const key = textOf(frame.body);
        done.set(key, (done.get(key) ?? 0) + 1);
        return echo;
      };
      nodes.set(name, node);
    };
    for (const name of names) await boot(name);
    const asked: Promise<void>[] = [];
    let answered = 0;
    for (let step = 0; step < 240; step++) {
      // With some seeds, links are cut most of the time.
      if (step >= 120 && answered > 60) break;
      const [from = 'a', to = 'b'] = names.toSorted(() => random.float() - 0.5);
      const node = nodes.get(from);
      assert.ok(node);
      const key = `${step}`;
      const series = Array.from({ length: 1 + random.below(3) }, () => `s${random.below(6)}`);
      const frame = { ...write(node, ...series), body: text(key) };
      asked.push(
        (async () => {
          try {
            const { body } = await node.peers.request(to, frame, 2 * secondMs);
            answered++;
            assert.equal(textOf(body), `${key}: ${series.join(' ')}`);
          } catch (error) {
            const codes = ['PEER_UNREACHABLE', 'PEER_TIMEOUT', 'PEER_DICTIONARY'] as const;
            assert.ok(hasCode(error, ...codes), String(error));
          }
        })(),
      );
      if (random.below(12) === 0) network.cut(from, to);
      if (random.below(8) === 0) network.heal();
      if (random.below(10) === 0) nodes.get(to)?.store.renumber();
      if (random.below(25) === 0) {
        network.crash(to);
        // The crashed process must not run on, but its requests must be settled, because the test waits for all of them.
        nodes.get(to)?.peers.close();
        network.restart(to);
        await boot(to);
      }
      await pass(world, random.below(100));
    }
    network.heal();
    await settled(world, Promise.all(asked));
    assert.ok(
      [...done.values()].every((times) => times === 1),
      'a request was done twice',
    );
    assert.ok(answered > 60, `${answered} answers`);
    await pass(world, 10 * secondMs);
    // All nodes must reach each other again.
    for (const from of names) {
      for (const to of names) {
        const node = nodes.get(from);
        if (from !== to && node) await settled(world, node.peers.request(to, write(node, 'x'), 10 * secondMs));
      }
    }
    for (const { peers } of nodes.values()) peers.close();
    return world.traceHash;
  }

  test('settle every request, execute none twice, confuse no series, and recover', async () => {
    for (const seed of testSeeds(12)) await run(seed);
  });

  test('do the same for the same seed', async () => {
    assert.equal(await run(5), await run(5));
  });
});
