// SRV look-ups at a small name server on loopback.
import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import { after, test } from 'node:test';
import { findService } from './dns.ts';

const asked: string[] = [];
const words = (...all: number[]): Buffer => Buffer.from(Uint16Array.from(all).buffer).swap16();

/** Names below `found` have a record, those below `empty` have none, those below `broken` fail, and others do not exist. */
const server = createSocket('udp4').on('message', (question, { port, address }) => {
  const labels = [];
  let at = 12;
  for (let length; (length = question.readUInt8(at)) > 0; at += length + 1)
    labels.push(question.toString('latin1', at + 1, at + 1 + length).toLowerCase());
  asked.push(labels.join('.'));
  const top = labels.at(-1) ?? '';
  const status = { found: 0, empty: 0, broken: 2 }[top] ?? 3;
  const record = top === 'found' ? [words(0xc0_0c, 33, 1, 0, 0, 11, 0, 0, 9093), Buffer.from('\u0003pod\0')] : [];
  const head = words(question.readUInt16BE(0), 0x85_80 + status, 1, record.length / 2, 0, 0);
  server.send(Buffer.concat([head, question.subarray(12, at + 5), ...record]), port, address);
});
await once(server.bind(0, '127.0.0.1'), 'listening');
after(() => server.close());

function find(name: string, settings: string): ReturnType<typeof findService> {
  const resolver = new Resolver({ tries: 1 });
  resolver.setServers([`127.0.0.1:${server.address().port}`]);
  asked.length = 0;
  return findService(name, settings, resolver);
}

test('search domains and ndots give the names and their order', async () => {
  const cases: [name: string, settings: string, asked: string][] = [
    ['_web._tcp.am', 'search a empty broken found b\noptions ndots:5', 'a empty broken found'],
    ['_web._tcp.am', 'search found\r\noptions timeout:1 ndots:2\r\n', '- found'],
    ['_web._tcp.am', 'search a\n#search b\ndomain found. ; c\n# options ndots:5', '- found'],
    ['_web._tcp.found', 'search . a\noptions ndots:3', 'a -'],
    ['_web._tcp.found', '', '-'],
  ];
  for (const [name, settings, domains] of cases) {
    assert.deepEqual(await find(name, settings), [{ host: 'pod', port: 9093 }], settings);
    assert.equal([...new Set(asked)].map((each) => each.slice(name.length + 1) || '-').join(' '), domains);
  }
});

test('a failure names what was asked, or the name for which the server has failed', async () => {
  await assert.rejects(find('am.', 'search found'), /no SRV record for am\.;/);
  await assert.rejects(find('am', 'search a empty'), /no SRV record for am\.a, am\.empty, am;/);
  await assert.rejects(find('am', 'search broken a'), /ESERVFAIL am\.broken/);
});
