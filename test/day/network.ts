// The network of a day: a loopback of its own, and a name server that all programs use. It needs the namespaces of `runInside`, so several
// days can share a machine, and no look-up leaves it.
import { execFileSync } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

const headerBytes = 12;
const typeA = 1;
const words = (...all: number[]): Buffer => Buffer.from(Uint16Array.from(all).buffer).swap16();

export class NameServer {
  /** IPv4 addresses, by name. */
  readonly addresses = new Map<string, string>();
  /** Questions about names that end with it get no answer. */
  silentZone: string | undefined;

  async listen(): Promise<void> {
    const socket = createSocket('udp4').on('message', (message, from) => {
      const response = this.#responseTo(message);
      if (response) socket.send(response, from.port, from.address);
    });
    await once(socket.bind(53, '127.0.0.1'), 'listening');
  }

  /** RFC 1035, section 4.1. */
  #responseTo(query: Buffer): Buffer | undefined {
    const labels = [];
    let at = headerBytes;
    for (let length; (length = query.readUInt8(at++)) > 0; at += length)
      labels.push(query.toString('latin1', at, at + length));
    const name = labels.join('.').toLowerCase();
    if (this.silentZone !== undefined && name.endsWith(this.silentZone)) return undefined;
    const address = this.addresses.get(name);
    const records = address && query.readUInt16BE(at) === typeA ? [address] : [];
    const found = 0x85_80;
    const noSuchName = 0x85_83;
    const nameOfQuestion = 0xc0_00 + headerBytes;
    return Buffer.concat([
      words(query.readUInt16BE(0), address ? found : noSuchName, 1, records.length, 0, 0),
      query.subarray(headerBytes, at + 4),
      ...records.flatMap((ip) => [words(nameOfQuestion, typeA, 1, 0, 0, 4), Buffer.from(ip.split('.').map(Number))]),
    ]);
  }
}

export async function openNetwork(folder: string): Promise<NameServer> {
  const settings = join(folder, 'resolv.conf');
  writeFileSync(settings, 'nameserver 127.0.0.1\n');
  execFileSync('ip', ['link', 'set', 'lo', 'up']);
  execFileSync('mount', ['--bind', settings, '/etc/resolv.conf']);
  const names = new NameServer();
  await names.listen();
  return names;
}
