// Every way in which a login at the provider must fail, and what becomes of open logins when the file changes.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeJwt, decodeProtectedHeader, generateKeyPair, SignJWT } from 'jose';
import { hourMs, minuteMs, present } from '../../src/base/index.ts';
import { SystemClock } from '../../src/node/index.ts';
import { startTestNode, until } from '../fixtures/server/node.ts';
import { freeAddress } from '../support/ports.ts';
import { testRandom, testSeed } from '../support/seeds.ts';
import { Browser, log, loggedIn, login, node, provider, site, withFile, writeFile } from './site.ts';

test('a login returns to its page, and to no other site or folder', async () => {
  const returns = {
    'query?g0.expr=../up': `${site}query?g0.expr=../up`,
    '//evil.example/': `${site}//evil.example/`,
    'https://evil.example': `${site}https://evil.example`,
    '../other': site,
    'docs/%2E%2e\\..\\other': site,
    '.\t./other': `${site}.%09./other`,
  };
  for (const [to, expected] of Object.entries(returns)) {
    const browser = new Browser();
    const callback = await browser.untilCallback('shop', to);
    const response = await browser.open(callback);
    assert.equal(new URL(response.headers.get('location') ?? '', callback).href, expected);
    assert.deepEqual(
      [...browser.cookies.keys()].filter((name) => name.startsWith('timbala')),
      [browser.sessionName],
    );
    assert.match(await browser.user(), /^200 .*"name":"oidc:shop".*"displayName":"Head of shop".*namespace/);
  }
  assert.doesNotMatch(JSON.stringify([log.infos, log.lines]), /eyJ|of the test/);
});

test('a wrong state, nonce, verifier or issuer fails, and so does a denial or a user without a grant', async () => {
  const failures: readonly (readonly [RegExp, string, Record<string, string>?, Record<string, string>?])[] = [
    [/^401 .*no login with this state/, 'shop', { state: 'other' }],
    [/^401 .*no login with this state/, 'shop', {}, { state: '' }],
    [/^401 .*nonce/, 'shop', { nonce: 'other' }],
    [/^401 .*invalid_grant/, 'shop', { code_challenge: 'a'.repeat(43) }],
    [/^401 .*invalid_grant/, 'shop', {}, { code: 'invented' }],
    [/^401 .*iss/, 'shop', {}, { iss: 'https://other.example' }],
    [/^401 .*access_denied: &#60;b&#62;No/, ''],
    [/^403 GRANT_MISSING: .*groups=\[&#34;&#60;i&#62;&#34;\]/, '<i>'],
  ];
  for (const [expected, account, asked, returned = {}] of failures) {
    const browser = new Browser();
    const callback = await browser.untilCallback(account, 'query', asked);
    for (const [name, value] of Object.entries(returned)) callback.searchParams.set(name, value);
    await browser.assertFails(callback, expected);
  }
});

test('a code works once, and only in the browser that asked for it', async () => {
  const browser = new Browser();
  const thief = new Browser();
  const callback = await browser.untilCallback();
  await thief.assertFails(callback, /^401 .*no login with this state/);
  const ownState = (await thief.untilCallback()).searchParams.get('state') ?? '';
  const injected = await new Browser().untilCallback();
  injected.searchParams.set('state', ownState);
  await thief.assertFails(injected, /^401 .*invalid_grant/);
  for (const [name, value] of browser.cookies) thief.cookies.set(name, value);
  assert.equal((await browser.open(callback)).status, 303);
  await thief.assertFails(callback, /^401 .*invalid_grant.*used already/);
});

test('an ID token with a foreign signature, audience or issuer fails, and so does an expired one', async (t) => {
  t.after(() => (provider.onTokens = undefined));
  const { privateKey } = await generateKeyPair('RS256');
  const changes = [
    [{}, /signature is invalid/],
    [{ aud: 'timbala' }, /aud/],
    [{ iss: 'https://other.example' }, /iss/],
    [{ exp: 1 }, /exp/],
  ] as const;
  for (const [changed, expected] of changes) {
    provider.onTokens = async (body) => {
      const token = body['id_token'] ?? '';
      const header = { ...decodeProtectedHeader(token), alg: 'RS256' };
      body['id_token'] = await new SignJWT({ ...decodeJwt<object>(token), ...changed })
        .setProtectedHeader(header)
        .sign(privateKey);
    };
    const browser = new Browser();
    await browser.assertFails(await browser.untilCallback(), new RegExp(`^401 .*${expected.source}`));
  }
});

test('an attempt ends after ten minutes, and a login after eight hours', async (t) => {
  const browser = await loggedIn();
  const slow = new Browser();
  const callback = await slow.untilCallback();
  const { nowMs } = SystemClock.prototype;
  let aheadMs = 10 * minuteMs;
  t.mock.method(SystemClock.prototype, 'nowMs', function later(this: SystemClock) {
    return nowMs.call(this) + aheadMs;
  });
  await slow.assertFails(callback, /^401 .*last ten minutes/);
  aheadMs = 8 * hourMs - minuteMs;
  assert.match(await browser.user(), /^200/);
  aheadMs = 8 * hourMs;
  assert.match(await browser.user(), /^401 .*LOG_IN_NEEDED/);
});

test('a cookie that was changed, or is of another kind, is no login', async () => {
  const browser = await loggedIn();
  const admin = await loggedIn('platform');
  const [own, other] = [browser, admin].map(({ cookies, sessionName = '' }) => cookies.get(sessionName)?.split('.'));
  await browser.untilCallback();
  const [, attempt = ''] = [...browser.cookies].find(([name]) => name.startsWith('timbala-attempt')) ?? assert.fail();
  for (const value of [`${other?.[0]}.${own?.[1]}`, attempt]) {
    browser.cookies.set(present(browser.sessionName, 'a session'), value);
    assert.match(await browser.user(), /^401/);
  }
});

test('permissions come from the current file', async () => {
  const browser = await loggedIn();
  const { grants: usual } = provider.settings() as { grants: object[] };
  const grants = usual.with(1, { claims: { groups: 'shop' }, roles: ['read'], series: ['{job="node"}'] });
  await withFile(async () => assert.match(await browser.user(), /^200 .*"series":\["\{job=/), { grants });
  await withFile(async () => assert.match(await browser.user(), /^401/), {
    grants: [{ claims: { groups: 'other' }, roles: ['admin'] }],
  });
  for (const changed of [
    undefined,
    { ...login, scopes: ['profile', 'email', 'groups'] },
    { ...login, client_id: 'other' },
  ])
    await withFile(async () => assert.match(await browser.user(), /^401/), { login: changed });
  await withFile(async () => assert.match(await browser.user(), /^401/), { issuer: `${provider.issuer}/other` });
  assert.match(await browser.user(), /^200 .*namespace/);
});

test('an edit of a narrow grant does not hand its open logins to the next grant', async () => {
  const grantsFor = (groups: string) => [
    { claims: { groups }, roles: ['read'], series: ['{namespace="shop"}'] },
    { claims: { groups: 'engineering' }, roles: ['admin'] },
  ];
  await withFile(
    async () => {
      const browser = await loggedIn('engineering,guests,shop-guests');
      assert.match(await browser.user(), /^200 .*namespace/);
      await withFile(async () => assert.match(await browser.user(), /^401/), { grants: grantsFor('shop-guests') });
    },
    { grants: grantsFor('guests') },
  );
});

test('while grants are edited, reordered, added and removed, an open login has what a new one gets, or nothing', async (t) => {
  const random = testRandom();
  const pick = <Item>(items: readonly Item[]): Item => items[random.below(items.length)] as Item;
  const groups = ['a', 'b', 'c', 'd'];
  const newClaims = () => (random.below(5) === 0 ? { groups: pick(groups), sub: 'a,b,c' } : { groups: pick(groups) });
  const newRights = () =>
    pick([
      { roles: ['admin'] },
      { roles: ['read'] },
      { roles: ['read', 'rules'], tenants: [pick(groups)] },
      { roles: ['read'], series: [`{team="${pick(groups)}"}`] },
    ]);
  const newGrant = () => ({ claims: newClaims(), ...newRights() });
  const grants = Array.from({ length: 3 }, newGrant);
  const edits: readonly ((at: number) => unknown)[] = [
    (at) => grants.splice(at, 0, newGrant()),
    (at) => grants.length > 2 && grants.splice(at, 1),
    (at) => grants.splice(random.below(grants.length), 0, ...grants.splice(at, 1)),
    (at) => (grants[at] = { ...present(grants[at], 'a grant'), claims: newClaims() }),
    (at) => (grants[at] = { claims: present(grants[at], 'a grant').claims, ...newRights() }),
  ];
  const open = new Map(['a,b,c', 'b,d', 'a,c,d'].map((account): [string, Browser[]] => [account, []]));
  const counts = { kept: 0, ended: 0 };
  t.after(() => withFile(async () => {}));
  for (let step = 0; step < 30; step++) {
    pick(edits)(random.below(grants.length));
    writeFile({ grants });
    await node.reload();
    for (const [account, browsers] of open) {
      const fresh = new Browser();
      await fresh.open(await fresh.untilCallback(account));
      const expected = await fresh.user();
      for (const found of await Promise.all(browsers.map((browser) => browser.user()))) {
        if (!found.startsWith('401')) assert.equal(found, expected, `seed ${testSeed}, step ${step}`);
        counts[found.startsWith('401') ? 'ended' : 'kept']++;
      }
      if (fresh.sessionName) browsers.push(fresh);
    }
  }
  t.diagnostic(JSON.stringify(counts));
  assert.ok(counts.kept > 0 && counts.ended > 0);
});

test('an address that is too long for a cookie is not lost in silence', async () => {
  const browser = new Browser();
  const response = await browser.open(await browser.untilCallback('shop', `query?${'a'.repeat(4000)}`));
  assert.match(await response.text(), /the address was too long to keep/);
  assert.match(await browser.user(), /^200/);
});

test('a wrong secret, an outage and overload each show their reason', async (t) => {
  const fails = async (expected: RegExp, meanwhile = (): unknown => undefined): Promise<void> => {
    const browser = new Browser();
    const callback = await browser.untilCallback();
    await meanwhile();
    await browser.assertFails(callback, expected);
  };
  await withFile(() => fails(/^401 .*client_secret_post/), { login: { ...login, client_secret: 'wrong' } });
  await withFile(() => fails(/^503 REQUESTS_TOO_MANY/), {}, { rate_limit: { interval: '1h', burst: 1 } });
  await fails(/^503 PROVIDER_UNAVAILABLE/, () => provider.stop());
  await provider.resume();
  const browsers = Array.from({ length: 16 }, () => new Browser());
  const callbacks = await Promise.all(browsers.map((browser) => browser.untilCallback()));
  const held = Promise.withResolvers<void>();
  const { issuedCount } = provider;
  let ended: Promise<Response>[] = [];
  t.after(() => (provider.onTokens = undefined));
  await fails(/^503 LOG_IN_BUSY/, () => {
    provider.onTokens = () => held.promise;
    ended = browsers.map((browser, index) => browser.open(callbacks[index] as URL));
    return until(() => provider.issuedCount === issuedCount + 16, 'all wait for the provider');
  });
  held.resolve();
  for (const { status } of await Promise.all(ended)) assert.equal(status, 303);
});

test('a login needs the external URL, and in a cluster a gossip key', async () => {
  const given = { 'web-config-file': writeFile() };
  await assert.rejects(
    startTestNode(undefined, given),
    /WEB_CONFIG: .*line \d+: timbala\.oidc\.login: .*--web-external-url/,
  );
  const member = { ...given, 'web-external-url': site, 'gossip-bind-addr': await freeAddress() };
  await assert.rejects(startTestNode(undefined, member), /timbala\.oidc\.login: .*--key-file/);
});
