// Changes of the web configuration that come while a password is being checked.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hashSync } from 'bcryptjs';
import { SimClock } from '../../sim/clock.ts';
import { TestLog } from '../../test/fixtures/server/node.ts';
import { NodeHashes, NodeHttpClient, SystemRandom } from '../node/index.ts';
import type { HttpRequest } from '../ports/index.ts';
import { InlineWorkers } from '../server/inline-workers.ts';
import type { ThreadPorts } from '../server/common/role.ts';
import { Gate } from './gate.ts';
import { parseWebConfig } from './web-config.ts';
import type { WebConfig } from './web-settings.ts';

/** `password`: of the user `reader`, which is left out without one. */
function configOf(password?: string): WebConfig {
  const reader = password ? `  reader: ${hashSync(password, 4)}\ntimbala: {roles: {reader: [read]}}\n` : '';
  return parseWebConfig(`basic_auth_users:\n  other: ${hashSync('other', 4)}\n${reader}`, 'web.yml', () => '');
}

function openGate(): Gate {
  // The password worker uses no ports.
  const workers = new InlineWorkers({} as ThreadPorts);
  const ports = {
    clock: new SimClock(0),
    hashes: new NodeHashes(),
    random: new SystemRandom(),
    workers,
    log: new TestLog(),
    client: new NodeHttpClient(),
  };
  return new Gate(configOf('old'), ports, []);
}

const request = {
  header: (name: string) => (name === 'authorization' ? `Basic ${btoa('reader:old')}` : undefined),
} as HttpRequest;

test('a user that is removed during the check is refused, and does not become admin for lack of roles', async () => {
  const gate = openGate();
  const identified = gate.identify(request);
  gate.configure(configOf());
  assert.deepEqual(await identified, { name: '', roles: [] });
});

test('a password that is replaced during the check opens no session', async () => {
  const gate = openGate();
  const session = gate.browsers.logIn('reader', 'old', {} as HttpRequest);
  gate.configure(configOf('new'));
  assert.equal(await session, undefined);
});

test('a password that only gets another hash during the check is accepted', async () => {
  const gate = openGate();
  const identified = gate.identify(request);
  gate.configure(configOf('old'));
  assert.deepEqual((await identified)?.roles, ['read']);
});
