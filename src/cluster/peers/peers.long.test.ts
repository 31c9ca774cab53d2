// Tests peer connections in virtual time: requests and answers, dictionaries, credit, timeouts, failures and openings.
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { onBug, hasCode, mib, present, secondMs, TimbalaError } from '../../base/index.ts';
import { SimNetwork } from '../../../sim/network.ts';
import { SimWorld } from '../../../sim/world.ts';
import type { Network } from '../../ports/index.ts';
import type { PeerFrame, ReceivedFrame } from '../contracts.ts';
import { classLimits, messageKinds } from './classes.ts';
import { parseAddress } from './link.ts';
import {
  echoOf,
  hello,
  identityOf,
  pair,
  pass,
  recordingLog,
  rejectsWith,
  settled,
  simulatedNode,
  text,
  textOf,
  write,
} from '../../../test/fixtures/cluster/peers.ts';

suite('requests', () => {
  test('get their own answers, in any order', async () => {
    const { world, a, b, ask } = await pair();
    assert.equal(textOf((await ask(hello())).body), 'hello');
    const delays = new Map([
      ['slow', 50],
      ['fast', 1],
    ]);
    b.peers.onRequest = async (from, frame) => {
      assert.equal(from, 'a');
      await new Promise<void>((resolve) => world.schedule(delays.get(textOf(frame.body)) ?? 0, resolve));
      return frame as PeerFrame;
    };
    const order: string[] = [];
    const asked = ['slow', 'fast'].map(async (body) => {
      order.push(textOf((await a.peers.request('b', hello(body), secondMs)).body));
    });
    await settled(world, Promise.all(asked));
    assert.deepEqual(order, ['fast', 'slow']);
  });

  test('get the whole of a large answer, whose body is freed only if its handler allows that', async () => {
    const { b, ask } = await pair();
    for (const mayFreeBody of [false, true]) {
      const body = new Uint8Array(mib).fill(7);
      b.peers.onRequest = async (_from, { kind }) => ({ kind, body, mayFreeBody });
      assert.deepEqual((await ask(hello())).body, new Uint8Array(mib).fill(7));
      assert.equal(body.buffer.detached, mayFreeBody);
    }
  });

  test('of every kind arrive as that kind, with one connection for each class', async () => {
    const { a, b, ask } = await pair();
    for (const kind of messageKinds) {
      assert.equal((await ask({ kind, body: text(kind) })).kind, kind);
      assert.equal(b.requests.at(-1)?.kind, kind);
    }
    const opened = Object.entries(a.peers.counters).map(([name, { connectionsOpened }]) => [name, connectionsOpened]);
    assert.deepEqual(opened, [
      ['control', 1],
      ['write', 1],
      ['read', 1],
      ['background', 1],
    ]);
  });

  test('fail with the code and text of the other node; unexpected errors keep their text', async () => {
    const { b, ask } = await pair();
    b.peers.onRequest = async () => {
      throw new TimbalaError('STORE_FULL', 'no room on disk');
    };
    await assert.rejects(ask(hello()), { code: 'STORE_FULL', message: 'STORE_FULL: no room on disk' });
    b.peers.onRequest = async () => {
      throw new RangeError('odd');
    };
    const bugs: string[] = [];
    using _ = onBug(({ message }) => bugs.push(message));
    await assert.rejects(ask(hello()), { code: 'PEER_FAILED', message: 'PEER_FAILED: odd' });
    assert.deepEqual(bugs, ['odd']);
    b.peers.onRequest = undefined;
    await assert.rejects(ask(hello()), rejectsWith('PEER_STARTING'));
  });

  test('time out if the answer is late, and no other request gets the late answer', async () => {
    const { world, a, b, ask } = await pair();
    b.peers.onRequest = async (_from, frame) => {
      const delayMs = textOf(frame.body) === 'late' ? 300 : 0;
      await new Promise<void>((resolve) => world.schedule(delayMs, resolve));
      return frame as PeerFrame;
    };
    await assert.rejects(ask(hello('late'), 100), rejectsWith('PEER_TIMEOUT'));
    assert.equal(textOf((await ask(hello('next'))).body), 'next');
    await pass(world, 500);
    assert.equal(textOf((await ask(hello('last'))).body), 'last');
    await pass(world, 2 * secondMs);
    assert.equal(a.peers.counters.control.requestsTimedOut, 1);
  });

  test('are not executed if they time out before they begin', async () => {
    const { world, a, b, ask } = await pair();
    b.store.beforeRegister = () => new Promise((resolve) => world.schedule(300, resolve));
    await assert.rejects(ask(write(a, 'up'), 100), rejectsWith('PEER_TIMEOUT'));
    await pass(world, 500);
    assert.equal(b.requests.length, 0);
    // The definitions of that request were registered nevertheless.
    assert.equal(textOf((await ask(write(a, 'up'))).body), 'w: up');
    assert.equal(a.store.definitionsCount, 1);
  });

  test('fail at once if the node is unknown or the connections are closed', async () => {
    const { world, a, b, ask } = await pair();
    await assert.rejects(a.peers.request('nobody', hello(), secondMs), rejectsWith('PEER_UNREACHABLE'));
    await ask(hello());
    a.peers.setAddresses(new Map());
    await assert.rejects(ask(hello()), rejectsWith('PEER_UNREACHABLE'));
    await pass(world, 50);
    assert.equal(b.peers.counters.control.connectionsEnded, 1);
    a.peers.close();
    await assert.rejects(ask(hello()), rejectsWith('PEER_UNREACHABLE'));
  });

  test('use the new address of a node', async () => {
    const { world, network, a, ask } = await pair();
    const elsewhere = await simulatedNode(world, network.at('b2'), 'b2', { identity: () => identityOf('b') });
    await ask(hello());
    a.peers.setAddresses(new Map([['b', 'b2:9095']]));
    await ask(hello('moved'));
    assert.deepEqual(
      elsewhere.requests.map(({ body }) => textOf(body)),
      ['moved'],
    );
  });
});

suite('series dictionaries', () => {
  test('define each series once on a connection', async () => {
    const { a, b, ask } = await pair();
    assert.equal(textOf((await ask(write(a, 'up', 'down'))).body), 'w: up down');
    assert.equal(textOf((await ask(write(a, 'down', 'left', 'left'))).body), 'w: down left left');
    assert.equal(a.store.definitionsCount, 3);
    const { samplesCount, bytes } = present(b.requests[1]?.samples, 'samples');
    assert.deepEqual([samplesCount, bytes.length], [3, 0], 'their memory is freed with the answer');
    // Another class has its own connection and dictionary.
    await ask({ ...write(a, 'up'), kind: 'copy' });
    assert.equal(a.store.definitionsCount, 4);
  });

  test('keep messages in order while definitions are encoded and registered', async () => {
    const { world, a, b } = await pair();
    const gate = Promise.withResolvers<void>();
    const senderGate = Promise.withResolvers<void>();
    a.store.beforeDefinitions = () => senderGate.promise;
    b.store.beforeRegister = () => gate.promise;
    const answers = [
      a.peers.request('b', write(a, 'x', 'y'), secondMs),
      a.peers.request('b', write(a, 'y', 'x'), secondMs),
      a.peers.request('b', write(a, 'z'), secondMs),
    ];
    await pass(world, 50);
    senderGate.resolve();
    await pass(world, 50);
    assert.equal(b.requests.length, 0);
    gate.resolve();
    const frames = await settled(world, Promise.all(answers));
    assert.deepEqual(
      frames.map(({ body }) => textOf(body)),
      ['w: x y', 'w: y x', 'w: z'],
    );
    assert.equal(a.store.definitionsCount, 3);
  });

  test('begin a new edition when the sender’s series get new numbers', async () => {
    const { a, ask } = await pair();
    await ask(write(a, 'up', 'down'));
    a.store.renumber();
    assert.equal(textOf((await ask(write(a, 'up', 'down'))).body), 'w: up down');
    assert.equal(a.store.definitionsCount, 4);
    assert.equal(a.peers.counters.write.connectionsOpened, 1);
  });

  test('begin a new edition when the receiver’s series get new numbers, and no request fails', async () => {
    const { world, a, b, ask } = await pair();
    await ask(write(a, 'up', 'down'));
    const gate = Promise.withResolvers<void>();
    b.peers.onRequest = async (_from, frame) => {
      await gate.promise;
      return echoOf(b.store, frame);
    };
    const inHand = ['up', 'down', 'up'].map((name) => a.peers.request('b', write(a, name), secondMs));
    await pass(world, 50);
    b.store.renumber();
    gate.resolve();
    const answers = await settled(world, Promise.all(inHand));
    assert.deepEqual(
      answers.map(({ body }) => textOf(body)),
      ['w: up', 'w: down', 'w: up'],
    );
    const { connectionsOpened, dictionariesRestarted } = a.peers.counters.write;
    assert.deepEqual([connectionsOpened, dictionariesRestarted, a.store.definitionsCount], [1, 1, 4]);
    // The receiver also notices new numbers when it registers definitions.
    b.store.renumber();
    assert.equal(textOf((await ask(write(a, 'up', 'new'))).body), 'w: up new');
  });

  test('begin a new edition while definitions for the previous one are encoded', async () => {
    const { world, a, b } = await pair();
    const receiverGate = Promise.withResolvers<void>();
    const senderGate = Promise.withResolvers<void>();
    await settled(world, a.peers.request('b', write(a, 'up'), secondMs));
    b.peers.onRequest = async (_from, frame) => {
      await receiverGate.promise;
      return echoOf(b.store, frame);
    };
    const first = a.peers.request('b', write(a, 'up'), secondMs);
    await pass(world, 20);
    a.store.beforeDefinitions = () => senderGate.promise;
    const second = a.peers.request('b', write(a, 'up', 'new'), secondMs);
    b.store.renumber();
    receiverGate.resolve();
    await pass(world, 50);
    senderGate.resolve();
    const answers = await settled(world, Promise.all([first, second]));
    assert.deepEqual(answers.map(({ body }) => textOf(body)).toSorted(), ['w: up', 'w: up new']);
  });

  test('refuse samples with a wrong sum of fingerprints, which are sent three times in all', async () => {
    const { a, b, ask } = await pair();
    const good = write(a, 'up');
    const samples = a.store.payload('up');
    await assert.rejects(
      ask({ ...good, samples: { ...samples, fingerprintSum: samples.fingerprintSum + 1n } }),
      rejectsWith('PEER_DICTIONARY'),
    );
    assert.deepEqual([b.requests.length, a.store.definitionsCount], [3, 3]);
    assert.equal(textOf((await ask(good)).body), 'w: up');
  });

  test('refuse samples that were encoded before the sender’s series got new numbers', async () => {
    const { a, ask } = await pair();
    const late = write(a, 'up');
    a.store.renumber();
    await assert.rejects(ask(late), rejectsWith('PEER_DICTIONARY'));
    assert.equal(textOf((await ask(write(a, 'up'))).body), 'w: up');
  });

  test('end with their connection if definitions are lost, because later samples rely on them', async () => {
    const { world, a, b, ask } = await pair();
    b.store.beforeRegister = async () => {
      throw new TimbalaError('HEAD_MEMORY_FULL', 'full');
    };
    await assert.rejects(ask(write(a, 'up')), rejectsWith('PEER_UNREACHABLE'));
    b.store.beforeRegister = async () => undefined;
    await pass(world, 200);
    assert.equal(textOf((await ask(write(a, 'up'))).body), 'w: up');
  });

  test('work for answers, too', async () => {
    const { a, b, ask } = await pair();
    b.peers.onRequest = async () => ({ kind: 'copy', body: text('p'), samples: b.store.payload('up', 'down') });
    const names = (frame: ReceivedFrame): string[] => (frame.samples ? a.store.namesIn(frame.samples) : []);
    assert.deepEqual(names(await ask({ kind: 'copy', body: text('?') })), ['up', 'down']);
    assert.deepEqual(names(await ask({ kind: 'copy', body: text('?') })), ['up', 'down']);
    assert.equal(b.store.definitionsCount, 2);
  });
});

suite('flow control', () => {
  test('holds back messages for which the other node has no room, while other classes continue', async () => {
    const { world, a, b, ask } = await pair();
    const gate = Promise.withResolvers<void>();
    b.peers.onRequest = async (_from, frame) => {
      b.requests.push(frame);
      if (frame.kind === 'write') await gate.promise;
      return { kind: frame.kind, body: text('done') };
    };
    const big = { kind: 'write', body: new Uint8Array(mib) } as const;
    const answers = Array.from({ length: 20 }, () => a.peers.request('b', big, 60 * secondMs));
    await pass(world, 400);
    // Messages are sent until the credit is used up. With its header, the last one is longer than the rest of it.
    assert.equal(b.requests.length, classLimits.write.windowBytes / mib);
    assert.equal(a.peers.states()[0]?.queuedBytes, 12 * mib);
    assert.equal((await ask(hello())).kind, 'hello');
    gate.resolve();
    await settled(world, Promise.all(answers));
    assert.ok(a.peers.counters.write.creditWaits > 0);
  });

  test('refuses requests when the queue is full, and drops queued requests that time out', async () => {
    const { world, a, b } = await pair();
    const gate = Promise.withResolvers<void>();
    b.peers.onRequest = async (_from, frame) => {
      b.requests.push(frame);
      await gate.promise;
      return { kind: frame.kind, body: text('done') };
    };
    const { windowBytes, queuedBytesMax } = classLimits.background;
    const big = { kind: 'copy', body: new Uint8Array(4 * mib) } as const;
    const count = (windowBytes + queuedBytesMax) / (4 * mib);
    const results = Array.from({ length: count + 1 }, () =>
      a.peers.request('b', big, secondMs).catch((error) => error),
    );
    // Nothing is sent before the opening, so all of these requests are queued first.
    const refused = (await settled(world, Promise.all(results))).filter((result) => hasCode(result, 'PEER_BUSY'));
    assert.equal(refused.length, windowBytes / (4 * mib) + 1);
    gate.resolve();
    await pass(world, secondMs);
    assert.equal(b.requests.length, windowBytes / (4 * mib));
    assert.equal(a.peers.states()[0]?.queuedBytes, 0);
  });

  test('sends a message that is longer than the window', async () => {
    const { ask } = await pair();
    const { body } = await ask({ kind: 'read', body: new Uint8Array(classLimits.read.windowBytes + 1) });
    assert.equal(body.length, classLimits.read.windowBytes + 1);
    // Both nodes have returned all credit.
    assert.equal((await ask({ kind: 'read', body: new Uint8Array(mib) })).body.length, mib);
  });

  test('refuses a message that is too long for a frame', async () => {
    const { ask } = await pair();
    await assert.rejects(ask({ kind: 'read', body: new Uint8Array(65 * mib) }), rejectsWith('PEER_FRAME_TOO_LARGE'));
    assert.equal((await ask({ kind: 'read', body: text('x') })).kind, 'read');
  });

  test('limits the requests in progress', async () => {
    const { world, a, b } = await pair();
    b.peers.onRequest = () => new Promise<PeerFrame>(() => undefined);
    const { requestsMax } = classLimits.background;
    const asked = Array.from({ length: requestsMax + 3 }, () =>
      a.peers.request('b', { kind: 'compare', body: text('?') }, secondMs).catch((error) => error),
    );
    const refused = (await settled(world, Promise.all(asked))).filter((error) => hasCode(error, 'PEER_BUSY'));
    assert.equal(refused.length, 3);
    // The other node is still working on the requests that timed out here.
    const again = a.peers.request('b', { kind: 'compare', body: text('?') }, secondMs);
    await assert.rejects(settled(world, again), rejectsWith('PEER_BUSY'));
  });

  test('does not count failed requests as in progress', async () => {
    const { b, ask } = await pair();
    b.peers.onRequest = async () => {
      throw new TimbalaError('STORE_FULL', 'no room on disk');
    };
    for (let i = 0; i <= classLimits.background.requestsMax; i++) {
      await assert.rejects(ask({ kind: 'compare', body: text('?') }), rejectsWith('STORE_FULL'));
    }
  });

  test('sends answers that together are longer than the window', async () => {
    const { world, a, b } = await pair();
    b.peers.onRequest = async () => ({ kind: 'read', body: new Uint8Array(2 * mib) });
    const asked = Array.from({ length: 20 }, () => a.peers.request('b', { kind: 'read', body: text('?') }, secondMs));
    const frames = await settled(world, Promise.all(asked));
    assert.ok(frames.every(({ body }) => body.length === 2 * mib));
    assert.ok(b.peers.counters.read.creditWaits > 0);
  });
});

suite('failures', () => {
  test('if a process stops, requests to it fail, and the first request after the back-off connects again', async () => {
    const { world, network, a, b } = await pair();
    b.peers.onRequest = () => new Promise<PeerFrame>(() => undefined);
    const waiting = a.peers.request('b', hello(), 60 * secondMs);
    await pass(world, 100);
    b.peers.close();
    await assert.rejects(settled(world, waiting), rejectsWith('PEER_UNREACHABLE'));
    await pass(world, 100);
    // The machine refuses the first attempt to connect. The next request fails during the back-off, without an attempt.
    await assert.rejects(settled(world, a.peers.request('b', hello(), secondMs)), rejectsWith('PEER_UNREACHABLE'));
    await assert.rejects(a.peers.request('b', hello(), secondMs), /tried again in \d+ ms/);
    const again = await simulatedNode(world, network.at('b'), 'b');
    await pass(world, 500);
    await settled(world, a.peers.request('b', hello(), secondMs));
    assert.equal(again.requests.length, 1);
  });

  test('if a machine loses power, the connection ends when nothing arrives, and no request is executed twice', async () => {
    const { world, network, a, ask } = await pair();
    await ask(hello());
    network.crash('b');
    await assert.rejects(ask(hello(), secondMs), rejectsWith('PEER_TIMEOUT'));
    assert.equal(a.peers.states()[0]?.isOpen, true);
    await pass(world, 21 * secondMs);
    assert.equal(a.peers.states()[0]?.isOpen, false);
    network.restart('b');
    const again = await simulatedNode(world, network.at('b'), 'b');
    await settled(world, a.peers.request('b', hello('new'), secondMs));
    assert.deepEqual(
      again.requests.map(({ body }) => textOf(body)),
      ['new'],
    );
  });

  test('if a link fails for some seconds, requests are late, but none is lost', async () => {
    const { world, network, a, b, ask } = await pair();
    await ask(hello());
    network.cut('a', 'b');
    const waiting = a.peers.request('b', hello('through'), 20 * secondMs);
    await pass(world, 8 * secondMs);
    network.heal();
    assert.equal(textOf((await settled(world, waiting)).body), 'through');
    assert.equal(b.requests.length, 2);
    assert.equal(a.peers.counters.control.connectionsOpened, 1);
  });

  test('idle connections stay open', async () => {
    const { world, a, ask } = await pair();
    await ask(hello());
    await pass(world, 60 * secondMs);
    await ask(hello());
    assert.equal(a.peers.counters.control.connectionsOpened, 1);
  });

  test('if a peer stays away, attempts to connect become rarer', async () => {
    const { world, a, b } = await pair();
    b.peers.close();
    const dials = async (durationMs: number): Promise<number> => {
      const { connectionsFailed } = a.peers.counters.control;
      for (let passed = 0; passed < durationMs; passed += 20) {
        await assert.rejects(settled(world, a.peers.request('b', hello(), 10)), /PEER_(?:UNREACHABLE|TIMEOUT)/);
        await pass(world, 10);
      }
      return a.peers.counters.control.connectionsFailed - connectionsFailed;
    };
    assert.ok((await dials(secondMs)) >= 3);
    await pass(world, 20 * secondMs);
    await dials(5 * secondMs);
    assert.ok((await dials(10 * secondMs)) <= 4);
  });

  test('there is one connection for each class and peer: a new one ends the previous one', async () => {
    const { world, network, b } = await pair();
    for (let i = 0; i < 3; i++) {
      const again = await simulatedNode(world, network.at(`a${i}`), `a${i}`, { identity: () => identityOf('a') });
      again.peers.setAddresses(new Map([['b', 'b:9095']]));
      await settled(world, again.peers.request('b', hello(), secondMs));
    }
    const { connectionsOpened, connectionsEnded } = b.peers.counters.control;
    assert.deepEqual([connectionsOpened, connectionsEnded], [3, 2]);
  });

  test('if a peer comes back and connects, this node connects to it without waiting', async () => {
    const { world, network, a, b } = await pair();
    b.peers.close();
    for (let i = 0; i < 8; i++) {
      await assert.rejects(settled(world, a.peers.request('b', hello(), secondMs)), { code: 'PEER_UNREACHABLE' });
      await pass(world, 20 * secondMs);
    }
    await assert.rejects(settled(world, a.peers.request('b', hello(), secondMs)), { code: 'PEER_UNREACHABLE' });
    const again = await simulatedNode(world, network.at('b'), 'b');
    again.peers.setAddresses(new Map([['a', 'a:9095']]));
    await assert.rejects(a.peers.request('b', hello(), secondMs), /tried again/);
    await settled(world, again.peers.request('a', hello(), secondMs));
    await settled(world, a.peers.request('b', hello(), secondMs));
  });
});

suite('openings', () => {
  test('accept any node if only an address is known', async () => {
    const { world, a } = await pair();
    a.peers.setAddresses(new Map([['b:9095', 'b:9095']]));
    await settled(world, a.peers.request('b:9095', hello(), secondMs));
  });

  test('refuse a node with another name than expected', async () => {
    const { world, network, a } = await pair();
    await simulatedNode(world, network.at('x'), 'x', { identity: () => identityOf('z') });
    a.peers.setAddresses(new Map([['b', 'x:9095']]));
    await assert.rejects(settled(world, a.peers.request('b', hello(), secondMs)), /PEER_WRONG_NODE: this is z, not b/);
  });

  test('refuse a node whose certificate is not for its name', async () => {
    const world = new SimWorld(1);
    const network = new SimNetwork(world);
    /** A network in which all incoming streams show a certificate for this host. */
    const certified = (inner: Network, certifiedHost: string): Network => ({
      ...inner,
      listen: (address, onStream) =>
        inner.listen(address, (stream, from) =>
          onStream(
            {
              write: (bytes) => stream.write(bytes),
              give: (bytes) => stream.give(bytes),
              close: () => stream.close(),
              abort: () => stream.abort(),
              unsentBytes: 0,
              unsentWrites: 0,
              certificateFault: (host) => (host === certifiedHost ? undefined : 'its certificate is for another host'),
            },
            from,
          ),
        ),
    });
    await simulatedNode(world, certified(network.at('b'), '10.0.0.7'), 'b');
    const ask = async (node: string): Promise<unknown> => {
      const asker = await simulatedNode(world, network.at('x'), 'x', { identity: () => identityOf(node) });
      asker.peers.setAddresses(new Map([['b', 'b:9095']]));
      const answer = asker.peers.request('b', hello(), secondMs).catch((error: Error) => error.message);
      const result = await settled(world, answer);
      asker.peers.close();
      await pass(world, 50);
      return result;
    };
    assert.match(String(await ask('10.0.0.8:7946')), /PEER_CERTIFICATE/);
    assert.match(String(await ask('evil')), /PEER_CERTIFICATE/);
    assert.ok(typeof (await ask('10.0.0.7:7946')) === 'object');
  });

  test('time out if the other node sends none', async () => {
    const { world, network, a } = await pair();
    await network.at('mute').listen({ host: 'mute', port: 1 }, () => ({ onBytes: () => {}, onEnd: () => {} }));
    a.peers.setAddresses(new Map([['b', 'mute:1']]));
    await assert.rejects(settled(world, a.peers.request('b', hello(), 60 * secondMs)), /no opening within/);
  });

  test('that fail for a minute cause one warning for each peer, and refused connections one in ten seconds', async () => {
    const world = new SimWorld(1);
    const network = new SimNetwork(world);
    const events: string[] = [];
    const a = await simulatedNode(world, network.at('a'), 'a', {}, recordingLog(events));
    a.peers.setAddresses(new Map([['b', 'b:9095']]));
    for (let i = 0; i < 20; i++) {
      // The peer may still be starting.
      if (i === 7) assert.equal(events.length, 0);
      await assert.rejects(settled(world, a.peers.request('b', hello(), secondMs)), rejectsWith('PEER_UNREACHABLE'));
      await pass(world, 8 * secondMs);
    }
    const leaving = network.at('c').connect({ host: 'a', port: 9_095 }, { onBytes: () => {}, onEnd: () => {} });
    await pass(world, secondMs);
    leaving.close();
    await pass(world, secondMs);
    assert.deepEqual(events, ['peer-disconnected']);
    for (let i = 0; i < 5; i++) {
      network
        .at('evil')
        .connect({ host: 'a', port: 9_095 }, { onBytes: () => {}, onEnd: () => {} })
        .write(new Uint8Array(100));
      await pass(world, secondMs);
    }
    assert.deepEqual(events, ['peer-disconnected', 'peer-refused']);
  });

  test('log no warning if a node closes the connection on purpose', async () => {
    const world = new SimWorld(1);
    const network = new SimNetwork(world);
    const warned: string[] = [];
    const informed: string[] = [];
    const log = { ...recordingLog(warned), info: (event: string) => void informed.push(event) };
    const a = await simulatedNode(world, network.at('a'), 'a', {}, log);
    const b = await simulatedNode(world, network.at('b'), 'b');
    a.peers.setAddresses(new Map([['b', 'b:9095']]));
    await settled(world, a.peers.request('b', hello(), secondMs));
    a.peers.setAddresses(new Map());
    a.peers.setAddresses(new Map([['b', 'b:9095']]));
    await settled(world, a.peers.request('b', hello(), secondMs));
    b.peers.close();
    await pass(world, secondMs);
    assert.deepEqual(
      informed.filter((event) => event === 'peer-disconnected'),
      ['peer-disconnected', 'peer-disconnected'],
    );
    assert.deepEqual(warned, []);
  });

  test('need an address with host and port', async () => {
    assert.deepEqual(parseAddress('[::1]:80'), { host: '::1', port: 80 });
    assert.deepEqual(parseAddress('node-1.example:9095'), { host: 'node-1.example', port: 9_095 });
    const { a, world } = await pair();
    for (const address of ['', 'a', 'a:', 'a:0', 'a:65536', '::1:80', 'a b:1']) {
      assert.throws(() => parseAddress(address), rejectsWith('PEER_ADDRESS'));
      a.peers.setAddresses(new Map([['b', address]]));
      await assert.rejects(settled(world, a.peers.request('b', hello(), secondMs)), /PEER_ADDRESS/);
    }
    a.peers.setAddresses(new Map([['b', 'b:9095']]));
    await settled(world, a.peers.request('b', hello(), secondMs));
  });
});
