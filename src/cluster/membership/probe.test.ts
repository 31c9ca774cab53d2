// Tests how a node probes members, and how long it suspects those that do not answer.
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { decodeMessage } from './messages.ts';
import { confirmSuspicion, startSuspicion } from './suspicion.ts';
import { hostOf, about, Bench, streamMessage } from '../../../test/fixtures/cluster/membership.ts';

suite('probing', () => {
  test('an answer in time ends the probe, and improves the health of the node', () => {
    const bench = new Bench('a');
    bench.state.awareness = 2;
    bench.hear({ kind: 'ack', sequence: bench.awaitProbe() });
    assert.equal(bench.state.awareness, 1);
    bench.pass(900);
    assert.equal(bench.stateOf('a'), 'alive');
    assert.equal(bench.sentOf('indirectPing').length, 0);
  });

  test('a node probes each member once in a round', () => {
    const bench = new Bench('abcdefgh');
    bench.awaitProbe();
    bench.state.probe = undefined;
    bench.state.probeIndex = bench.state.order.length;
    const probed = Array.from({ length: 8 }, () => {
      const sequence = bench.awaitProbe();
      const [ping] = bench.sentOf('ping');
      bench.hear({ kind: 'ack', sequence });
      return ping?.kind === 'ping' ? ping.node : '';
    });
    assert.deepEqual(probed.sort(), [...'abcdefgh']);
  });

  test('without an answer, the node asks three other members to probe, and tries a stream', () => {
    const bench = new Bench('abcdef');
    const sequence = bench.awaitProbe('a');
    bench.effects.length = 0;
    bench.pass(500);
    const asked = bench.sent().filter(({ message }) => message.kind === 'indirectPing');
    assert.equal(new Set(asked.map(({ to }) => to)).size, 3);
    assert.ok(
      asked.every(
        ({ to, message }) => to !== hostOf('a') && message.kind === 'indirectPing' && message.sequence === sequence,
      ),
    );
    const [stream] = bench.opened();
    assert.equal(stream?.to.host, hostOf('a'));
    assert.deepEqual(stream && streamMessage(stream.message), { kind: 'ping', sequence, node: 'a', source: undefined });
    bench.hear({ kind: 'ack', sequence });
    bench.pass(600);
    assert.notEqual(bench.stateOf('a'), 'suspect');
  });

  test('an answer over the stream is enough, and a notice reports the lost datagrams', () => {
    const bench = new Bench('a');
    const sequence = bench.awaitProbe();
    bench.pass(500);
    bench.do({ kind: 'answer', exchange: bench.opened()[0]?.exchange ?? 0, message: { kind: 'ack', sequence } });
    bench.pass(400);
    assert.equal(bench.stateOf('a'), 'alive');
    assert.deepEqual(bench.notices(), ['member-datagrams-lost']);
  });

  test('after a failed probe the member is suspected, and missing nacks lower the health of the node', () => {
    for (const [nacks, awareness] of [
      [3, 0],
      [1, 2],
      [0, 3],
    ] as const) {
      const bench = new Bench('abcdef');
      const sequence = bench.awaitProbe('a');
      bench.pass(500);
      for (let i = 0; i < nacks; i++) bench.hear({ kind: 'nack', sequence });
      bench.pass(500);
      assert.equal(bench.stateOf('a'), 'suspect');
      assert.equal(bench.state.awareness, awareness, `${nacks} nacks`);
    }
  });

  test('an unhealthy node waits longer for an answer', () => {
    const bench = new Bench('a');
    bench.state.awareness = 3;
    bench.awaitProbe();
    bench.pass(3_900);
    assert.equal(bench.stateOf('a'), 'alive');
    bench.pass(200);
    assert.equal(bench.stateOf('a'), 'suspect');
  });

  test('a ping to a suspected member tells it of the suspicion', () => {
    const bench = new Bench('ab', { suspicionMultiple: 100 });
    bench.hear({ kind: 'suspect', node: 'a', incarnation: 1, from: 'b' });
    bench.pass(10_000); // until the news has been sent often enough
    bench.awaitProbe('a');
    const [first] = bench.effects.filter(({ kind }) => kind === 'packet');
    const kinds = first?.kind === 'packet' ? first.messages.map((message) => decodeMessage(message).kind) : [];
    assert.deepEqual(kinds.slice(0, 2), ['ping', 'suspect']);
  });

  test('a node answers a ping to the address in it, and ignores pings for another name', () => {
    const bench = new Bench('a');
    bench.hear({ kind: 'ping', sequence: 5, node: 'self', source: { address: about('a').address, name: 'a' } });
    bench.hear({ kind: 'ping', sequence: 6, node: '', source: undefined });
    bench.hear({ kind: 'ping', sequence: 7, node: 'other', source: undefined });
    assert.deepEqual(
      bench.sent().flatMap(({ to, message }) => (message.kind === 'ack' ? [[to, message.sequence]] : [])),
      [
        [hostOf('a'), 5],
        ['10.0.0.250', 6],
      ],
    );
  });

  test('a node probes a member for another node, and reports an ack or a nack', () => {
    const asker = { address: about('a').address, name: 'a' };
    for (const answers of [true, false]) {
      const bench = new Bench('ab');
      const target = about('b').address;
      bench.hear({ kind: 'indirectPing', sequence: 77, target, node: 'b', wantsNack: true, source: asker });
      const [ping] = bench.sent();
      assert.equal(ping?.to, hostOf('b'));
      assert.ok(ping.message.kind === 'ping' && ping.message.node === 'b');
      if (answers) bench.hear({ kind: 'ack', sequence: ping.message.sequence });
      bench.state.nextProbeMs = 10_000;
      bench.pass(500);
      const answer = bench.sent().filter(({ message }) => message.kind === 'ack' || message.kind === 'nack');
      assert.deepEqual(answer, [{ to: hostOf('a'), message: { kind: answers ? 'ack' : 'nack', sequence: 77 } }]);
    }
  });
});

suite('suspicion', () => {
  const timing = { probeIntervalMs: 1_000, suspicionMultiple: 4, suspicionMaxMultiple: 6 };

  test('lasts six times the shortest time at first, and less with each member that confirms it', () => {
    const suspicion = startSuspicion(timing, 100, 1, 'a', 0);
    assert.deepEqual([suspicion.leastMs, suspicion.deadlineMs], [8_000, 48_000]);
    assert.equal(confirmSuspicion(suspicion, 'a'), false, 'the first accuser does not count again');
    assert.equal(confirmSuspicion(suspicion, 'b'), true);
    // log(2) / log(3) of the way from 48 s to 8 s.
    assert.equal(suspicion.deadlineMs, 22_762);
    assert.equal(confirmSuspicion(suspicion, 'b'), false);
    assert.equal(confirmSuspicion(suspicion, 'c'), true);
    assert.equal(suspicion.deadlineMs, 8_000);
    assert.equal(confirmSuspicion(suspicion, 'd'), false, 'more confirmations change nothing');
  });

  test('lasts the shortest time if too few members can confirm it', () => {
    assert.equal(startSuspicion(timing, 3, 1, 'a', 0).deadlineMs, 4_000);
    assert.equal(startSuspicion(timing, 4, 1, 'a', 0).deadlineMs, 24_000);
  });

  test('ends with the death of a member that does not refute it, and confirmations are passed on', () => {
    const bench = new Bench('abcd');
    bench.hear(
      { kind: 'suspect', node: 'a', incarnation: 1, from: 'b' },
      { kind: 'suspect', node: 'a', incarnation: 1, from: 'c' },
    );
    bench.hear({ kind: 'suspect', node: 'a', incarnation: 1, from: 'd' });
    bench.pass(3_990);
    assert.equal(bench.stateOf('a'), 'suspect');
    const said = new Set(bench.sentOf('suspect').map((m) => (m.kind === 'suspect' && m.node === 'a' ? m.from : 'a')));
    assert.ok(said.has('d'));
    bench.pass(10);
    assert.equal(bench.stateOf('a'), 'dead');
    assert.ok(bench.changes().includes('died a'));
  });

  test('starts again after a recovery, without the earlier accusers', () => {
    const bench = new Bench('abcd');
    for (const from of ['b', 'c', 'd']) bench.hear({ kind: 'suspect', node: 'a', incarnation: 1, from });
    bench.hear({ kind: 'alive', ...about('a', 2) }, { kind: 'suspect', node: 'a', incarnation: 2, from: 'b' });
    bench.state.nextProbeMs = 60_000;
    bench.pass(10_000);
    assert.equal(bench.stateOf('a'), 'suspect');
    bench.pass(14_000);
    assert.equal(bench.stateOf('a'), 'dead');
  });

  test('a dead member is forgotten after 30 seconds, but not before', () => {
    const bench = new Bench('ab');
    bench.hear({ kind: 'dead', node: 'a', incarnation: 1, from: 'b' });
    for (let i = 0; i < 29; i++) bench.hear({ kind: 'ack', sequence: bench.awaitProbe() });
    assert.equal(bench.stateOf('a'), 'dead');
    for (let i = 0; i < 5; i++) bench.hear({ kind: 'ack', sequence: bench.awaitProbe() });
    assert.equal(bench.stateOf('a'), undefined);
  });
});
