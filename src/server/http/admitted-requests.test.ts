// Which changes of access end a query that waits. The gate and the checks are real, and the handler waits until it is cancelled or let go.
import assert from 'node:assert/strict';
import { mock, test } from 'node:test';
import { setImmediate as settle } from 'node:timers/promises';
import { queryObjects } from 'node:v8';
import { hashSync } from 'bcryptjs';
import { SimClock } from '../../../sim/clock.ts';
import { guardsWith } from '../../../test/fixtures/server/guards.ts';
import { TestLog } from '../../../test/fixtures/server/node.ts';
import { Gate, KeyCredentials, loadWebConfig } from '../../access/index.ts';
import { dayMs } from '../../base/index.ts';
import { NodeHashes, NodeHttpClient, SystemRandom } from '../../node/index.ts';
import type { HttpAnswer, HttpRequest } from '../../ports/index.ts';
import type { ThreadPorts } from '../common/role.ts';
import { route } from '../common/route.ts';
import { InlineWorkers } from '../inline-workers.ts';
import { AdmittedRequests } from './admitted-requests.ts';
import { guarded } from './middleware.ts';

const { parseWebConfig } = await loadWebConfig();
const hashes = new NodeHashes();
const [key, otherKey] = [1, 2].map((byte) => new Uint8Array(32).fill(byte)) as [Uint8Array, Uint8Array];
const aliceHash = hashSync('secret', 4);
const token = (secret: string, more: object = {}) => ({
  name: 'grafana',
  sha256: hashes.plain(secret),
  roles: ['read'],
  ...more,
});

interface Change {
  readonly users?: object;
  readonly roles?: object;
  readonly tokens?: readonly object[];
  readonly keys?: readonly Uint8Array[];
}

const usual = {
  users: { alice: aliceHash },
  roles: { alice: ['read'] },
  tokens: [token('first'), token('second'), token('team', { tenants: ['lab', 'shop'] })],
  keys: [key],
};

/** The clients that the change ends, and how often the password worker has started for that. */
async function outcomeOf(change: Change): Promise<string> {
  const configOf = ({ users, roles, tokens }: Required<Change>) =>
    parseWebConfig(JSON.stringify({ basic_auth_users: users, timbala: { roles, tokens } }), 'web.yml', String);
  const clock = new SimClock(0);
  const workers = new InlineWorkers({} as ThreadPorts);
  const spawned = mock.method(workers, 'spawn');
  const ports = {
    clock,
    hashes,
    workers,
    random: new SystemRandom(),
    log: new TestLog(),
    client: new NodeHttpClient(),
  };
  const gate = new Gate(configOf(usual), ports, usual.keys);
  const session = await gate.browsers.logIn('alice', 'secret', {} as HttpRequest);
  const clients: Readonly<Record<string, Record<string, string>>> = {
    first: { authorization: 'Bearer first' },
    second: { authorization: 'Bearer second' },
    team: { authorization: 'Bearer team' },
    shop: { authorization: 'Bearer team', 'x-scope-orgid': 'shop' },
    password: { authorization: `Basic ${btoa('alice:secret')}` },
    session: { cookie: `timbala-session=${session?.value}` },
    key: { authorization: `Bearer ${new KeyCredentials(hashes, () => [key]).make(clock.nowMs())}` },
  };
  const guards = guardsWith(clock, { gate, tenantSwitch: { isOn: true, turnOn: async () => {} } });
  const waiting: (() => void)[] = [];
  const wait = (request: HttpRequest): Promise<HttpAnswer> =>
    new Promise((answer) => {
      request.onDisconnect(() => answer({ status: 499, headers: {} }));
      waiting.push(() => answer({ status: 200, headers: {} }));
    });
  const { handler } = guarded(
    route('read', 'GET /query', '', wait, { tenancy: 'own', servesRestricted: true }),
    guards,
  );
  const ended: string[] = [];
  const answers = Object.entries(clients).map(async ([name, headers]) => {
    const request = { method: 'GET', queryText: '', header: (each: string) => headers[each], onDisconnect: () => {} };
    const { status } = await handler(request as unknown as HttpRequest);
    if (status !== 200) ended.push(`${name} ${status}`);
  });
  while (waiting.length < answers.length) await settle();

  // Sessions and the credential of the key have expired by now, which must end nothing.
  await clock.advance(8 * dayMs);
  spawned.mock.resetCalls();
  const changed = { ...usual, ...change };
  gate.configure(configOf(changed));
  gate.setKeys(changed.keys);
  guards.admitted.noteChange();
  // It shares the check of the password with the request that waits.
  await gate.identify({ header: (name: string) => clients['password']?.[name] } as HttpRequest);
  await settle();
  const outcome = `${ended.sort().join(', ')}; ${spawned.mock.callCount()} checks`;
  for (const letGo of waiting) letGo();
  await Promise.all([...answers, gate.close()]);
  return outcome;
}

const [first, second, team] = usual.tokens as [object, object, object];
const table: readonly (readonly [string, Change, string])[] = [
  ['a reload that changes nothing', {}, '; 0 checks'],
  ['a further role or key', { roles: { alice: ['admin'] }, keys: [otherKey, key] }, '; 0 checks'],
  ['the removal of one of two tokens with one name', { tokens: [second, team] }, 'first 401; 0 checks'],
  ['a lost role', { roles: { alice: ['write'] } }, 'password 403, session 403; 0 checks'],
  ['a removed user', { users: {}, roles: {} }, 'password 401, session 401; 0 checks'],
  ['another password', { users: { alice: hashSync('other', 4) } }, 'password 401, session 401; 1 checks'],
  ['another hash of the same password', { users: { alice: hashSync('secret', 4) } }, 'session 401; 1 checks'],
  ['a removed key', { keys: [otherKey] }, 'key 401, session 401; 0 checks'],
  ['a lost tenant', { tokens: [first, second, token('team', { tenants: ['shop'] })] }, 'team 403; 0 checks'],
  ['a new restriction', { tokens: [token('first', { series: ['{a="b"}'] }), second, team] }, 'first 403; 0 checks'],
];

for (const [what, change, expected] of table)
  test(`${what} ends exactly the queries that it concerns`, async () =>
    assert.equal(await outcomeOf(change), expected));

test('a released entry does not keep its request in memory', () => {
  class Request {
    review = async (): Promise<undefined> => void this;
  }
  const admitted = new AdmittedRequests().add(new Request().review, 0);
  assert.equal(queryObjects(Request, { format: 'count' }), 1);
  admitted.release();
  assert.equal(queryObjects(Request, { format: 'count' }), 0);
  assert.equal(admitted.refusal, undefined);
});
