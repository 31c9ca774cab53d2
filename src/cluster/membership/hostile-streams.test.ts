// Tests that a program which sends a stream byte by byte cannot make a node read the same long value again and again.
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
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

/** The decoder refuses these bytes at once. If it waited for the rest, it would read them again for each byte that follows. */
function assertRefused(bytes: Uint8Array): void {
  assert.throws(() => new StreamDecoder(undefined).push(bytes), /GOSSIP_DECODE/);
}

suite('a stream whose end is still to come', () => {
  test('is refused if an unknown field has too many items', () => {
    assertRefused(longArray(2_000_000));
  });

  test('is refused if a text is too long', () => {
    const writer = new MessageWriter();
    writer.byte(messageTypes.error);
    writer.byte(0x82);
    writer.raw(textEncoder.encode('Error'));
    writer.raw(textEncoder.encode('ä'.repeat(2_000_000)));
    assertRefused(writer.copy());
  });
});
