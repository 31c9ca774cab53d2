// Which options let a node start, on a new data directory and on one of a release whose HTTP was open by default.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { SimClock } from '../../../sim/clock.ts';
import { SimDisk } from '../../../sim/disk.ts';
import { newKeyFile, startTestNode, TestLog } from '../../../test/fixtures/server/node.ts';
import { operatorFiles } from '../../node/index.ts';
import { formatHostPort, parseConfig } from '../common/config.ts';
import { openAccess } from './opening.ts';

type Given = Record<string, string>;

const key = newKeyFile();
let filesCount = 0;
function webFile(text: string): Given {
  const path = join(dirname(key), `web-${filesCount++}.yml`);
  writeFileSync(path, text);
  return { 'web-config-file': path };
}
const users = 'basic_auth_users: {alice: $2y$10$X0h1gDsPszWURQaxFh.zoubFi6DXncSjhoQNJgRrnGs7EsimhC7zG}\n';
const logIn = webFile(`${users}timbala: {roles: {alice: [admin]}}`);

/** The address of HTTP, or the error. It opens no port. */
async function outcomeOf(given: Given, isEarlier: boolean): Promise<string> {
  const disk = new SimDisk();
  if (isEarlier) disk.open('MANIFEST', 'create').close();
  const ports = { clock: new SimClock(0), log: new TestLog(), files: operatorFiles, disk, gossipKeys: async () => [] };
  return openAccess(parseConfig(given, 'box'), ports).then(({ bind }) => formatHostPort(bind), String);
}

const everywhere = /^:9080$/;
const wasOpen = /served HTTP clients without a credential.*--allow-anonymous=admin /s;
const member = { peers: 'a,b,c' };

/** The options, and the outcomes on a new directory and on an earlier one. */
const table: readonly (readonly [Given, RegExp, RegExp?])[] = [
  [{}, /^localhost:9080$/, wasOpen],
  [webFile('rate_limit: {burst: 1}'), /^localhost:9080$/, wasOpen],
  [{ 'http-bind-addr': '[::1]:80' }, /^\[::1\]:80$/],
  [{ 'http-bind-addr': ':80' }, /anyone who reaches :80 .*--key-file.*localhost:80 /s, wasOpen],
  [{ 'http-bind-addr': 'box:80' }, /anyone who reaches box:80/, wasOpen],
  [{ 'key-file': key }, everywhere, wasOpen],
  [{ 'key-file': key, 'http-bind-addr': 'localhost:80' }, /^localhost:80$/, wasOpen],
  [{ 'key-file': key, 'allow-anonymous': 'none' }, everywhere],
  [{ 'allow-anonymous': 'none' }, /nobody could get in/],
  [{ 'allow-anonymous': 'read' }, everywhere],
  [{ ...member, 'key-file': key }, everywhere, /--allow-anonymous=admin .*=none /s],
  [{ ...member, 'allow-anonymous': 'peers' }, /^localhost:9080$/, /--allow-anonymous=peers,admin /],
  [{ ...member, ...logIn, 'key-file': key }, everywhere],
  [logIn, everywhere],
  [{ ...logIn, 'allow-anonymous': 'read' }, /past the log-in/],
  [webFile(users), everywhere, /no longer an admin.*\ntimbala:\n {2}roles:\n {4}alice: \[admin\]$/s],
  [webFile(`${users}timbala: {roles: {alice: [read]}}`), everywhere],
];

test('a node serves other machines, or refuses its earlier clients, only if it is told to', async () => {
  for (const [given, ofNew, ofEarlier = ofNew] of table) {
    assert.match(await outcomeOf(given, false), ofNew, JSON.stringify(given));
    assert.match(await outcomeOf(given, true), ofEarlier, JSON.stringify(given));
  }
});

test('each choice that a refusal prints lets the node start', async () => {
  for (const [given] of table) {
    for (const isEarlier of [false, true]) {
      for (const [, name = '', value = ''] of (await outcomeOf(given, isEarlier)).matchAll(/^ {2}--([\w-]+)=(\S+)/gm)) {
        const chosen = { ...given, [name]: value === 'FILE' ? key : value };
        assert.match(await outcomeOf(chosen, isEarlier), /^\S*:\d+$/, JSON.stringify(chosen));
      }
    }
  }
});

test('an earlier directory is unchanged by a refusal, and is checked only until it has passed', async () => {
  const first = await startTestNode(undefined, { 'allow-anonymous': '' });
  await first.node.ready.finally(() => first.node.close());
  const { disk } = first;
  assert.match(JSON.stringify(first.log.infos[0]), /http-access.*only programs on this machine.*key create/);
  for (const name of ['access', 'lock']) if (disk.exists(name)) disk.removeFile(name);
  const before = disk.list('.');
  await assert.rejects(startTestNode(disk, { 'key-file': key }), /ACCESS_NOT_CHOSEN/);
  assert.deepEqual(disk.list('.'), before);
  for (const anonymous of ['admin', '']) {
    const { node } = await startTestNode(disk, { 'key-file': key, 'allow-anonymous': anonymous });
    await node.ready.finally(() => node.close());
  }
});
