// The checks of names.long.test.ts, which runs this in new namespaces. It changes the files of /etc and the packet filter there.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { NodeHttpClient, NodeNetwork, requestHttp } from '../../src/node/index.ts';
import { Labels } from '../../src/model/index.ts';
import { targetUrlOf } from '../../src/scrape/target-url.ts';
import { addressesOf } from '../../src/node/outgoing/names.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';

assert.deepEqual(Object.keys(networkInterfaces()), [], 'this must run in namespaces of its own');
const run = (command: string, ...words: string[]): unknown => execFileSync(command, words);
run('ip', 'link', 'set', 'lo', 'up');
const folder = temporaryDirectory('names');
process.on('exit', () => removeDirectory(folder));
const etc = {
  hosts:
    '127.0.0.7 other LISTED # 127.0.0.8\n127.0.0.9 both.main.test\n127.0.0.1 far\n127.0.0.2 far\n127.0.0.1 web.1\n',
  'resolv.conf': 'nameserver 127.0.0.1\nsearch none.test main.test\n',
  'nsswitch.conf': 'hosts: files dns\n',
};
for (const [name, text] of Object.entries(etc)) {
  writeFileSync(join(folder, name), text);
  run('mount', '--bind', join(folder, name), `/etc/${name}`);
}

// Names in main.test are 127.0.0.1, those in silent.test get no response, and others do not exist.
const words = (...all: number[]): Buffer => Buffer.from(Uint16Array.from(all).buffer).swap16();
const nameServer = createSocket('udp4').on('message', (question, { port, address }) => {
  const end = question.indexOf(0, 12);
  const name = question.toString('latin1', 12, end).toLowerCase();
  if (name.includes('silent')) return;
  const exists = name.endsWith('\u0004main\u0004test') && !name.includes('none') && !name.includes('127');
  const records = exists && question.readUInt16BE(end + 1) === 1 ? [words(0xc0_0c, 1, 1, 0, 5, 4, 0x7f_00, 1)] : [];
  const head = words(question.readUInt16BE(0), exists ? 0x85_80 : 0x85_83, 1, records.length, 0, 0);
  nameServer.send(Buffer.concat([head, question.subarray(12, end + 5), ...records]), port, address);
});
await once(nameServer.bind(53, '127.0.0.1'), 'listening');
await once(createServer((_, answer) => answer.end('here')).listen(80, '127.0.0.1'), 'listening');

const client = new NodeHttpClient();
const textAt = async (url: string, signal = new AbortController().signal): Promise<string> =>
  (await requestHttp(url, { signal })).text();

async function checkHealthyNames(): Promise<void> {
  assert.deepEqual(await addressesOf('listed'), ['127.0.0.7']);
  assert.deepEqual(await addressesOf('both.main.test'), ['127.0.0.9']);
  assert.deepEqual(await new NodeNetwork().resolve('short'), ['127.0.0.1']);
  assert.deepEqual(await client.lookUp('a.main.test.', 'A'), [{ host: '127.0.0.1' }]);
  assert.equal(await textAt('http://a.main.test/'), 'here');
}

await checkHealthyNames();
assert.equal(readFileSync(`/proc/self/task/${process.pid}/children`, 'utf8'), '', 'ordinary names need no helper');

let endedCount = 0;
for (let index = 0; index < 200; index++) {
  addressesOf(`host-${index}.silent.test`).catch(() => endedCount++);
  // The socket of the name server must not overflow.
  await sleep(1);
}
await assert.rejects(textAt('http://a.silent.test/', AbortSignal.timeout(1200)), { name: 'TimeoutError' });
await checkHealthyNames();
// Only the system reads this as an address.
assert.deepEqual(await addressesOf('127.5'), ['127.0.0.5']);
await assert.rejects(textAt('http://none/'), { code: 'ENOTFOUND', message: 'getaddrinfo ENOTFOUND none' });
assert.equal(endedCount, 0, 'the silent names have been waiting all the time');

// With another order of sources, the system decides.
writeFileSync(join(folder, 'nsswitch.conf'), 'hosts: dns files\n');
assert.deepEqual(await addressesOf('both.main.test'), ['127.0.0.1']);
writeFileSync(join(folder, 'nsswitch.conf'), 'hosts: unknown files\n');
assert.deepEqual(await addressesOf('both.main.test'), ['127.0.0.9']);
await assert.rejects(addressesOf('a.main.test'), { code: 'ENOTFOUND' });
writeFileSync(join(folder, 'nsswitch.conf'), etc['nsswitch.conf']);

// The first address loses the first packet, so its handshake takes a second. The second address refuses at once.
const rule = 'ip daddr 127.0.0.1 tcp dport 80 tcp flags syn numgen inc mod 2 0 drop';
run('nft', `table ip far { chain in { type filter hook input priority 0; ${rule}; }; }`);
assert.equal(await textAt('http://far/'), 'here');
await assert.rejects(textAt('http://far:81/'), { code: 'ECONNREFUSED' });

// Targets whose hosts the class URL refuses.
run('ip', 'address', 'add', 'fe80::1/64', 'dev', 'lo', 'nodad');
await once(createServer(({ headers }, answer) => answer.end(headers.host)).listen(82, '::'), 'listening');
for (const [address, host] of Object.entries({ 'web.1:82': 'web.1:82', '[fe80::1%lo]:82': '[fe80::1]:82' })) {
  const { url } = targetUrlOf(Labels.of({ __address__: address, __scheme__: 'http' }), new Map());
  const pieces: Uint8Array[] = [];
  await client.get(url, {}, new AbortController().signal, {
    onHead: () => true,
    onData: (piece) => pieces.push(piece),
  });
  assert.equal(String(Buffer.concat(pieces)), host);
}

console.log('all checks have passed');
// Look-ups still hang, and must not keep the process from ending.
process.exit(0);
