// Tests that a program which sends a stream byte by byte cannot make a node read the same long value again and again.
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { startCpuMs } from '../../../test/support/waiting.ts';
import { encodePushPull, messageTypes } from './messages.ts';
import { MessageWriter } from './msgpack.ts';
import { StreamDecoder } from './stream.ts';

const textEncoder = new TextEncoder();

/** The beginning of a push/pull with one node. Its first field is unknown, and is an array of `itemsCount` zeros. */
function longArray(itemsCount: number): Uint8Array {
  const writer = new MessageWriter();
  writer.bytes(encodePushPull(true, []).subarray(0, 1));
  writer.map({ Nodes: 1, UserStateLen: 0, Join: true });
  writer.byte(0x82);
  writer.raw(textEncoder.encode('Extra'));
  writer.byte(0xdd);
  for (let shift = 24; shift >= 0; shift -= 8) writer.byte((itemsCount >>> shift) & 0xff);
  writer.bytes(new Uint8Array(itemsCount));
  return writer.copy();
}

/** Gives a decoder these bytes, and then `piecesCount` more, one at a time. Returns the CPU time of that, and its error. */
function trickle(bytes: Uint8Array, piecesCount: number): { readonly tookMs: number; readonly error: unknown } {
  const decoder = new StreamDecoder(undefined);
  const cpuMs = startCpuMs();
  try {
    decoder.push(bytes);
    for (let i = 0; i < piecesCount; i++) decoder.push(Uint8Array.of(0xda));
  } catch (error) {
    return { tookMs: cpuMs(), error };
  }
  return { tookMs: cpuMs(), error: undefined };
}

suite('a stream that arrives byte by byte', () => {
  test('is refused if an unknown field has too many items', () => {
    const { tookMs, error } = trickle(longArray(2_000_000), 300);
    assert.match(String(error), /GOSSIP_DECODE/);
    assert.ok(tookMs < 500, `${tookMs.toFixed(0)} ms`);
  });

  test('is refused if a text is too long', () => {
    const writer = new MessageWriter();
    writer.byte(messageTypes.error);
    writer.byte(0x82);
    writer.raw(textEncoder.encode('Error'));
    writer.raw(textEncoder.encode('ä'.repeat(2_000_000)));
    const { tookMs, error } = trickle(writer.copy(), 300);
    assert.match(String(error), /GOSSIP_DECODE/);
    assert.ok(tookMs < 500, `${tookMs.toFixed(0)} ms`);
  });
});
