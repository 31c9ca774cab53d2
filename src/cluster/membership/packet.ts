// Encodes and decodes packets (docs/formats/gossip.md). From the outside in, the layers around messages are encryption, checksum,
// compression and compound. Anybody can send packets, so depth, counts and sizes are checked before memory is allocated for them.
import { crc32 } from 'node:zlib';
import { assert, hasCode, TimbalaError } from '../../base/index.ts';
import type { Keyring } from './keyring.ts';
import { compressLzw, decompressLzw } from './lzw.ts';
import { decodeMessage, type Message, messageTypes } from './messages.ts';
import { MessageReader, MessageWriter } from './msgpack.ts';

/** Limit of a datagram that this node sends. It fits into an Ethernet frame, and memberlist has the same limit. */
export const packetBytesMax = 1400;
/** Bytes of a compound message for its type and count, and for the length of each message in it. */
export const compoundBytes = 2;
export const compoundEntryBytes = 2;
export const crcBytes = 5;
const compoundMessagesMax = 255;
/** Smaller messages rarely shrink. */
const compressFromBytes = 256;
/** Limit of a packet after decompression. Only memberlist compresses packets; Timbala does not. */
const decompressedBytesMax = 64 * 1024;
/** Limit of containers inside one another. A compressed compound has two. */
const depthMax = 4;
/** Limit of the messages in one packet. */
const messagesMax = 1024;

const nothing = new Uint8Array();

/** Joins messages into a compound. A single message stays as it is. */
export function joinMessages(messages: readonly Uint8Array[]): Uint8Array {
  const [first] = messages;
  if (messages.length === 1 && first) return first;
  assert(messages.length <= compoundMessagesMax, 'a compound counts its messages in a byte');
  const writer = new MessageWriter();
  writer.byte(messageTypes.compound);
  writer.byte(messages.length);
  for (const { length } of messages) {
    writer.byte(length >>> 8);
    writer.byte(length & 0xff);
  }
  for (const message of messages) writer.bytes(message);
  return writer.copy();
}

/** Returns the compressed message, or `message` itself if compression does not make it smaller. */
export function compressMessage(message: Uint8Array): Uint8Array {
  if (message.length < compressFromBytes) return message;
  const writer = new MessageWriter();
  writer.byte(messageTypes.compress);
  writer.map({ Algo: 0, Buf: compressLzw(message) });
  const compressed = writer.copy();
  return compressed.length < message.length ? compressed : message;
}

function addCrc(message: Uint8Array): Uint8Array {
  const packet = new Uint8Array(crcBytes + message.length);
  packet[0] = messageTypes.crc;
  new DataView(packet.buffer).setUint32(1, crc32(message));
  packet.set(message, crcBytes);
  return packet;
}

/**
 * Makes a packet of at most 255 messages. An encrypted packet needs no checksum, because its tag shows damage, too. Packets are not
 * compressed: news is chosen to fill a packet before that, so compression would take time and save no packet.
 */
export function sealPacket(
  messages: readonly Uint8Array[],
  keyring: Keyring | undefined,
  withCrc: boolean,
): Uint8Array {
  const message = joinMessages(messages);
  if (keyring) return keyring.seal(message, nothing);
  return withCrc ? addCrc(message) : message;
}

/**
 * Returns the messages in a packet. Throws GOSSIP_DECODE, GOSSIP_SHORT, GOSSIP_TOO_LARGE, GOSSIP_CRC or GOSSIP_DECRYPT; then the whole
 * packet is lost. With a keyring, plain packets are refused unless it allows them.
 */
export function openPacket(packet: Uint8Array, keyring: Keyring | undefined): Message[] {
  let message = keyring ? decrypted(packet, keyring) : packet;
  if (message[0] === messageTypes.crc) {
    if (message.length < crcBytes)
      throw new TimbalaError('GOSSIP_SHORT', 'a checksum without a message; it was dropped');
    const expected = new DataView(message.buffer, message.byteOffset).getUint32(1);
    message = message.subarray(crcBytes);
    if (crc32(message) !== expected) throw new TimbalaError('GOSSIP_CRC', 'a damaged packet; it was dropped');
  }
  const messages: Message[] = [];
  openMessage(message, 0, messages);
  return messages;
}

/** The first byte does not tell the forms apart, because the versions of encryption are also the types of pings. */
function decrypted(packet: Uint8Array, keyring: Keyring): Uint8Array {
  try {
    return keyring.open(packet, nothing);
  } catch (error) {
    if (keyring.allowsPlain && hasCode(error, 'GOSSIP_DECRYPT')) return packet;
    throw error;
  }
}

function openMessage(message: Uint8Array, depth: number, messages: Message[]): void {
  const type = message[0];
  if (type !== messageTypes.compound && type !== messageTypes.compress) {
    if (messages.length === messagesMax) {
      throw new TimbalaError('GOSSIP_TOO_LARGE', `more than ${messagesMax} messages in a packet; it was dropped`);
    }
    messages.push(decodeMessage(message));
    return;
  }
  if (depth === depthMax)
    throw new TimbalaError('GOSSIP_DECODE', 'containers nested too deeply; the packet was dropped');
  if (type === messageTypes.compress) {
    openMessage(readCompressed(new MessageReader(message, 1), decompressedBytesMax), depth + 1, messages);
    return;
  }
  const reader = new MessageReader(message, 1);
  const lengths = reader.view(reader.byte() * compoundEntryBytes);
  for (let i = 0; i < lengths.length; i += compoundEntryBytes) {
    const length = (lengths[i] ?? 0) * 256 + (lengths[i + 1] ?? 0);
    openMessage(reader.view(length), depth + 1, messages);
  }
}

/** Decompresses the content of a compress message whose type byte has been read. */
export function readCompressed(reader: MessageReader, bytesMax: number): Uint8Array {
  const fields = reader.map({ Algo: 'uint', Buf: 'bytes' });
  const algorithm = fields.uint('Algo');
  if (algorithm !== 0) throw new TimbalaError('GOSSIP_DECODE', `compression ${algorithm}; the message was dropped`);
  return decompressLzw(fields.bytes('Buf'), bytesMax);
}
