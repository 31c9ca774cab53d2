// JWTs at the gate. The provider is a server of two documents, because a real one would not sign most of these tokens.
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { exportJWK, generateKeyPair, type JWTHeaderParameters, SignJWT, UnsecuredJWT } from 'jose';
import { SimClock } from '../../../sim/clock.ts';
import { TestLog } from '../../../test/fixtures/server/node.ts';
import { serve } from '../../../test/scrape/support.ts';
import { hourMs, mib, minuteMs, secondMs } from '../../base/index.ts';
import { matchersOf } from '../../model/index.ts';
import { NodeHashes, NodeHttpClient, SystemRandom } from '../../node/index.ts';
import type { HttpRequest } from '../../ports/index.ts';
import { InlineWorkers } from '../../server/inline-workers.ts';
import type { ThreadPorts } from '../../server/common/role.ts';
import { Gate } from '../gate.ts';
import type { OidcSettings } from '../oidc-config.ts';
import type { Role } from '../roles.ts';
import { parseWebConfig } from '../web-config.ts';
import { Provider } from './provider.ts';

const startSeconds = 1_800_000_000;
const hashes = new NodeHashes();

async function newKey(kid: string) {
  const { privateKey, publicKey } = await generateKeyPair('ES256');
  return { kid, privateKey, jwk: { ...(await exportJWK(publicKey)), kid } };
}
const [first, second, foreign] = await Promise.all([newKey('first'), newKey('second'), newKey('foreign')]);

const usualGrants = [
  { claims: { groups: 'platform' }, roles: ['admin'] },
  { claims: { groups: 'shop' }, roles: ['read'], series: ['{namespace="shop"}'] },
];

async function open(t: TestContext, grants: readonly object[] = usualGrants, failure = '') {
  const provider = { keys: [first.jwk], failure, fetchesCount: 0 };
  const address = await serve(t, ({ url, headers }, response) => {
    // As Kubernetes does.
    if (url === '/keys' && !headers.accept?.includes('application/jwk-set+json'))
      return void response.writeHead(406).end();
    if (provider.failure === 'guarded') return void response.writeHead(403).end();
    if (url === '/keys') provider.fetchesCount++;
    if (provider.failure === 'silence') return;
    if (provider.failure === 'redirect') return void response.writeHead(302, { location: '/keys' }).end();
    const named = provider.failure === 'another name' ? `${issuer}/` : issuer;
    const keysUrl = provider.failure === 'plain keys' ? 'http://id.example/keys' : `${issuer}/keys`;
    const body = JSON.stringify(url === '/keys' ? { keys: provider.keys } : { issuer: named, jwks_uri: keysUrl });
    response.statusCode = provider.failure === 'outage' ? 502 : 200;
    response.end({ page: '<html>', flood: body + ' '.repeat(mib) }[provider.failure] ?? body);
  });
  const issuer: string = `http://${address}`;
  const clock = new SimClock(startSeconds * secondMs);
  const log = new TestLog();
  const configOf = (given: readonly object[], more: object = {}) => {
    const tokens = [{ name: 'static', sha256: hashes.plain('a.static.token'), roles: ['admin'] }];
    return parseWebConfig(
      JSON.stringify({
        timbala: { tokens, oidc: { issuer, audiences: ['timbala', 'grafana'], grants: given, ...more } },
      }),
      'web.yml',
      String,
    );
  };
  const ports = {
    clock,
    log,
    hashes,
    random: new SystemRandom(),
    client: new NodeHttpClient(),
    workers: new InlineWorkers({} as ThreadPorts),
  };
  const gate = new Gate(configOf(grants), ports, []);
  t.after(() => gate.close());
  const claimsOf = (changed: object = {}) => ({
    iss: issuer,
    aud: 'timbala',
    sub: 'carol',
    exp: startSeconds + 86_400,
    groups: ['shop'],
    ...changed,
  });
  const sign = (
    changed?: object,
    key = first,
    header: Partial<JWTHeaderParameters> = { kid: key.kid },
  ): Promise<string> =>
    new SignJWT(claimsOf(changed)).setProtectedHeader({ alg: 'ES256', ...header }).sign(key.privateKey);
  /** The permissions, or the status and the error. */
  const outcomeOf = async (
    token: string,
    needed: Role = 'read',
    more: Record<string, string> = {},
  ): Promise<string> => {
    const headers: Record<string, string> = { authorization: `Bearer ${token}`, ...more };
    const { who, refusal } = await gate.admit({ header: (name: string) => headers[name] } as HttpRequest, needed);
    if (refusal) return `${refusal.answer.status} ${refusal.reason}`;
    return [who?.name, who?.roles, who?.tenants, ...(who?.permitted ?? []).map((each) => `{${matchersOf(each)}}`)]
      .filter(Boolean)
      .join(' ');
  };
  const reload = (...given: Parameters<typeof configOf>): void => gate.configure(configOf(...given));
  const connect = (): Provider => new Provider(configOf(grants).oidc as OidcSettings, ports);
  return { gate, provider, clock, log, claimsOf, sign, outcomeOf, reload, connect };
}

const carol = 'oidc:carol read {namespace="shop"}';

test('every way in which a token must fail gives 401, and names the check', async (t) => {
  const { sign, claimsOf, outcomeOf, clock, log } = await open(t);
  const [header, , signature] = (await sign()).split('.');
  const publicBytes = new TextEncoder().encode(JSON.stringify(first.jwk));
  const failures: readonly (readonly [string | Promise<string>, RegExp])[] = [
    [sign({ iss: 'https://other.example' }), /issuer \(iss\) is "https:\/\/other\.example"/],
    [sign({ iss: `${claimsOf().iss}/` }), /issuer/],
    [sign({ iss: undefined }), /issuer \(iss\) is missing/],
    [sign({ aud: ['account'] }), /audience \(aud\) is \["account"\]; expected one of timbala, grafana/],
    [sign({ aud: undefined }), /audience \(aud\) is missing/],
    [sign({ exp: startSeconds - 61 }), /has expired \(exp\) 61 s ago, by this node's time/],
    [sign({ exp: undefined }), /claim exp is missing/],
    [sign({ exp: 'never' }), /claim exp is invalid/],
    [sign({ nbf: startSeconds + 61 }), /is valid \(nbf\) only in 61 s/],
    [sign({ sub: undefined }), /subject/],
    [sign({ sub: 7 }), /subject/],
    [sign({ sub: 'a'.repeat(256) }), /subject/],
    [new UnsecuredJWT(claimsOf()).encode(), /algorithm \(alg\) is "none"/],
    [
      new SignJWT(claimsOf()).setProtectedHeader({ alg: 'HS256', kid: first.kid }).sign(publicBytes),
      /algorithm \(alg\) is "HS256"/,
    ],
    [`${Buffer.from('{"alg":"XY1"}').toString('base64url')}.${(await sign()).split('.')[1]}.${signature}`, /algorithm/],
    [`${header}.${(await sign({ groups: 'platform' })).split('.')[1]}.${signature}`, /signature is invalid/],
    [sign({}, foreign, { kid: first.kid }), /signature is invalid/],
    [sign({ events: { 'http://schemas.openid.net/event/backchannel-logout': {} } }), /logout token/],
    [sign({}, first, { kid: first.kid, typ: 'logout+jwt' }), /logout token/],
    [sign({ padding: 'a'.repeat(25_000) }), /more than 32 KiB/],
    ['a.b.c', /not a JWT/],
    ['opaque', /the token is wrong/],
  ];
  assert.equal(await outcomeOf(await sign()), carol);
  for (const [token, expected] of failures)
    assert.match(await outcomeOf(await token), new RegExp(`^401 .*${expected.source}`));
  for (const token of [sign({}, foreign), sign({}, foreign, {}), sign({}, foreign, { jwk: foreign.jwk })]) {
    await clock.advance(10 * secondMs);
    assert.match(await outcomeOf(await token), /^401 .*not made with any key of the provider/);
  }
  for (const accepted of [{ aud: ['other', 'grafana'] }, { exp: startSeconds - 29 }, { nbf: startSeconds + 89 }])
    assert.equal(await outcomeOf(await sign(accepted)), carol);
  assert.deepEqual(log.lines, []);
});

test('the first matching grant decides, and later ones of its kind add series', async (t) => {
  const grants = [
    { claims: { groups: 'a' }, roles: ['read'], tenants: ['x'], series: ['{team="a"}'] },
    { claims: { groups: 'b' }, roles: ['admin'], tenants: ['y'] },
    { claims: { groups: 'c' }, roles: ['read'], tenants: ['x'], series: ['{team="c"}', '{job="node"}'] },
    { claims: { groups: 'd' }, roles: ['read'], tenants: ['x'] },
    { claims: { groups: 'e' }, roles: ['read'] },
    { claims: { realm: { roles: 'f' }, level: 3, staff: true }, roles: ['write'] },
    { claims: { email: 'carol@example.com' }, roles: ['backup', 'read'] },
  ];
  const { sign, outcomeOf } = await open(t, grants);
  const cases: readonly (readonly [object, string | RegExp, Role?])[] = [
    [{ groups: 'a' }, 'read x {team="a"}'],
    [{ groups: ['b', 'a', 'e'] }, 'read x {team="a"}'],
    [{ groups: ['c', 'a'] }, 'read x {job="node"} {team=~"a|c"}'],
    [{ groups: ['a', 'd'] }, 'read x {team="a"}'],
    [{ groups: ['b', 'd'] }, 'admin y'],
    [{ realm: { roles: ['f'] }, level: 3, staff: true }, 'write', 'write'],
    [{ email: 'carol@example.com', email_verified: true }, 'backup,read'],
    [
      { realm: { roles: ['f'] }, level: 3 },
      /^403 GRANT_MISSING: .*groups=\["shop"\], realm\.roles=\["f"\], level=3, no claim staff/,
    ],
    [{ email: 'carol@example.com', email_verified: 'false' }, /^403 GRANT_MISSING: .*without email_verified/],
    [{ groups: ['ab', ['a'], { a: 'a' }] }, /^403 GRANT_MISSING/],
    [
      { groups: 'e' },
      /^403 ROLE_MISSING: "oidc:carol" may not write here; ask an operator for the role write$/,
      'write',
    ],
  ];
  for (const [claims, expected, needed] of cases) {
    const outcome = await outcomeOf(await sign(claims), needed);
    if (typeof expected === 'string') assert.equal(outcome, `oidc:carol ${expected}`);
    else assert.match(outcome, expected);
  }
});

test('no later grant decides while it is unknown whether an earlier one matches', async (t) => {
  const { sign, outcomeOf } = await open(t, [
    { claims: { oid: 'boss' }, roles: ['admin'] },
    { claims: { groups: 'contractors', tid: 'ours' }, roles: ['read'], series: ['{team="a"}'] },
    { claims: { email: 'guest@example.com' }, roles: ['read'], series: ['{team="b"}'] },
    { claims: { realm: { roles: 'visitor' } }, roles: ['read'], series: ['{team="c"}'] },
    { claims: { staff: true }, roles: ['read', 'rules'] },
  ]);
  const leftOut = { _claim_names: { groups: 'src1' } };
  const cases: readonly (readonly [object, RegExp])[] = [
    [{}, /read,rules$/],
    [leftOut, /^403 GRANT_UNCERTAIN: .*grants\.1 .*groups left out by the provider/],
    [{ hasgroups: true }, /^403 GRANT_UNCERTAIN/],
    [{ ...leftOut, groups: ['some'] }, /^403 GRANT_UNCERTAIN/],
    [{ _claim_names: { realm: 'src1' } }, /^403 GRANT_UNCERTAIN: .*grants\.3 /],
    [{ email: 'guest@example.com' }, /^403 GRANT_UNCERTAIN: .*without email_verified/],
    [{ ...leftOut, staff: false }, /^403 GRANT_MISSING: .*groups left out by the provider/],
    [{ ...leftOut, oid: 'boss' }, /admin$/],
    [{ ...leftOut, tid: 'theirs' }, /read,rules$/],
    [{ _claim_names: { address: 'src1' }, email: 'carol@example.com' }, /read,rules$/],
  ];
  for (const [claims, expected] of cases)
    assert.match(await outcomeOf(await sign({ groups: undefined, tid: 'ours', staff: true, ...claims })), expected);
});

test('scopes are split at spaces, and no other claim is', async (t) => {
  const ofClaims = [
    { scope: 'metrics.write' },
    { scp: 'Write' },
    { scope: 'a b' },
    { groups: 'ops' },
    { of: { scope: 'x' } },
  ];
  const { sign, outcomeOf } = await open(
    t,
    ofClaims.map((claims) => ({ claims, roles: ['read'] })),
  );
  for (const claims of [
    { scope: 'profile metrics.write email' },
    { scp: 'Read Write' },
    { scp: ['Write'] },
    { scope: 'a b' },
  ])
    assert.equal(await outcomeOf(await sign(claims)), 'oidc:carol read');
  for (const claims of [
    { scope: 'metrics.write.all' },
    { groups: 'former ops' },
    { groups: ['ops team'] },
    { of: { scope: 'x y' } },
  ])
    assert.match(await outcomeOf(await sign(claims)), /^403 GRANT_MISSING/);
});

test('the selectors of many grants count as one if they list values of one label', async (t) => {
  const groups = Array.from({ length: 40 }, (_, index) => `g${index}`);
  const seriesOf = (group: string): string[] => [`{namespace="${group}.live"}`, `{namespace="${group}"}`];
  const { sign, outcomeOf } = await open(
    t,
    groups.map((group) => ({ claims: { groups: group }, roles: ['read'], series: seriesOf(group) })),
  );
  const outcome = await outcomeOf(await sign({ groups }));
  assert.match(outcome, /^oidc:carol read \{namespace=~"[^ ]+"\}$/);
  assert.equal(outcome.split('|').length, 80);
});

test('a token without an audience needs its client to be listed', async (t) => {
  const { sign, outcomeOf, reload } = await open(t);
  const ofClient = async (clientId: unknown, aud?: unknown) => outcomeOf(await sign({ aud, client_id: clientId }));
  assert.match(await ofClient('timbala'), /^401 .*clients_without_audience does not list "timbala"/);
  reload(usualGrants, { audiences: undefined, clients_without_audience: ['sender'] });
  assert.equal(await ofClient('sender'), carol);
  for (const [clientId, aud] of [
    ['other'],
    [['sender']],
    [undefined],
    ['sender', 'billing'],
    ['sender', []],
    ['other', 'sender'],
  ])
    assert.match(await ofClient(clientId, aud), /^401 .*audience \(aud\)/);
  reload(usualGrants, { audiences: undefined, login: { client_id: 'timbala', client_secret: 'a' } });
  assert.match(await ofClient('timbala', 'timbala'), /^401 .*audiences lists none/);
});

test('too many grants or selectors give 403 with the reason', async (t) => {
  const groups = Array.from({ length: 101 }, (_, index) => `g${index}`);
  const ofEach = (selectorOf: (group: string) => string) =>
    groups.map((group) => ({ claims: { groups: group }, roles: ['read'], series: [selectorOf(group)] }));
  const { sign, outcomeOf, reload } = await open(
    t,
    ofEach((group) => `{team="${group}"}`),
  );
  assert.match(await outcomeOf(await sign({ groups: groups.slice(1) })), /^oidc:carol read \{team=~"g1\|g10\|[^ ]+$/);
  assert.match(await outcomeOf(await sign({ groups })), /^403 GRANTS_TOO_MANY: 101 grants/);
  reload(ofEach((group) => `{${group}="yes"}`));
  assert.match(await outcomeOf(await sign({ groups: groups.slice(0, 32) })), /^oidc:carol/);
  assert.match(
    await outcomeOf(await sign({ groups: groups.slice(0, 33) })),
    /^403 SELECTORS_TOO_MANY: .* 33 selectors/,
  );
});

test("Grafana's X-ID-Token alone decides", async (t) => {
  const { sign, outcomeOf } = await open(t);
  assert.equal(await outcomeOf('a.static.token'), 'static admin');
  for (const beside of ['a.static.token', 'opaque']) {
    assert.equal(await outcomeOf(beside, 'read', { 'x-id-token': await sign({ aud: 'grafana' }) }), carol);
    for (const wrong of ['', 'a.static.token', await sign({ exp: 1 })])
      assert.match(await outcomeOf(beside, 'read', { 'x-id-token': wrong }), /^401/);
  }
});

test('a cached token ends at its expiry, at a reload, and with its key', async (t) => {
  const { sign, outcomeOf, reload, provider, clock } = await open(t);
  const short = await sign({ exp: startSeconds + 10 });
  const long = await sign();
  for (const token of [short, long]) assert.equal(await outcomeOf(token), carol);
  await clock.advance(71 * secondMs);
  assert.match(await outcomeOf(short), /has expired/);
  reload(usualGrants.slice(0, 1));
  assert.match(await outcomeOf(long), /^403/);
  reload(usualGrants);
  const underWay = outcomeOf(long);
  await new Promise((resolve) => process.nextTick(resolve));
  reload(usualGrants.slice(0, 1));
  assert.match(await underWay, /^403/);
  reload(usualGrants);
  assert.equal(await outcomeOf(long), carol);
  assert.equal(provider.fetchesCount, 1);
  provider.keys = [second.jwk];
  assert.equal(await outcomeOf(await sign({}, second)), carol);
  assert.match(await outcomeOf(long), /^503/);
});

test('an unknown key causes a fetch at most every ten seconds, and gets 503 in between', async (t) => {
  const { sign, outcomeOf, provider, clock } = await open(t);
  assert.equal(await outcomeOf(await sign()), carol);
  const rotated = await sign({}, second, {});
  assert.match(await outcomeOf(rotated), /^401/);
  provider.keys = [first.jwk, second.jwk];
  assert.match(await outcomeOf(rotated), /^503 PROVIDER_UNAVAILABLE/);
  assert.equal(provider.fetchesCount, 2);
  await clock.advance(10 * secondMs);
  const tokens = [rotated, rotated, await sign({}, first, {})];
  assert.deepEqual(await Promise.all(tokens.map((token) => outcomeOf(token))), [carol, carol, carol]);
  assert.equal(provider.fetchesCount, 3);
});

test('a request gets the keys that another has fetched while it was trying the old ones', async (t) => {
  const provider = (await open(t)).connect();
  t.after(() => provider.close());
  const whileAnotherFetches = async (): Promise<boolean> => {
    assert.equal(await provider.demand(() => false), true);
    return false;
  };
  assert.equal(await provider.demand(whileAnotherFetches), true);
});

test('the keys are fetched every five minutes, and the last good ones outlast an outage', async (t) => {
  const { sign, outcomeOf, provider, clock, log } = await open(t);
  assert.equal(await outcomeOf(await sign()), carol);
  const unknown = await sign({}, second);
  provider.failure = 'outage';
  for (let timeMs = 0; timeMs < hourMs; timeMs += 5 * minuteMs) {
    await clock.advance(5 * minuteMs);
    assert.match(await outcomeOf(unknown), /^503/);
    assert.equal(await outcomeOf(await sign({ jti: timeMs })), carol);
  }
  assert.deepEqual(
    log.lines.map(({ event }) => event),
    ['oidc-keys-not-read'],
  );
  Object.assign(provider, { failure: '', keys: [second.jwk] });
  await clock.advance(5 * minuteMs);
  while (log.infos.length < 2) await new Promise((resolve) => setTimeout(resolve, 5));
  assert.match(await outcomeOf(await sign()), /^401/);
});

for (const [failure, reason] of Object.entries({
  outage: /HTTP status 502/,
  guarded: /HTTP status 403; the provider must serve this without a login/,
  silence: /within five seconds/,
  redirect: /redirects are not followed/,
  page: /not JSON/,
  flood: /more than 1 MiB/,
  'another name': /must be exactly that/,
  'plain keys': /jwks_uri/,
})) {
  test(`with a provider that fails from the start (${failure}), its tokens get 503, and others do not wait`, async (t) => {
    const { gate, sign, outcomeOf, clock, log } = await open(t, usualGrants, failure);
    const waiting = outcomeOf(await sign());
    assert.equal(await outcomeOf('a.static.token'), 'static admin');
    if (failure === 'silence') await clock.advance(5 * secondMs);
    assert.match(await waiting, /^503 PROVIDER_UNAVAILABLE/);
    assert.match(String(log.lines[0]?.fields['reason']), reason);
    assert.match((await gate.providerFailure()) ?? '', reason);
  });
}
