// Every way in which a login at the provider must fail, with the requests that a browser would send.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { decodeJwt, decodeProtectedHeader, generateKeyPair, SignJWT } from 'jose';
import { hourMs, minuteMs } from '../../src/base/index.ts';
import { SystemClock } from '../../src/node/index.ts';
import { startTestNode, until } from '../fixtures/server/node.ts';
import { Scratch } from '../rules/support.ts';
import { freeAddress } from '../support/ports.ts';
import { clientSecret, TestProvider } from './provider.ts';

const [scratch, address] = [new Scratch(), await freeAddress()];
const site = `http://${address}/metrics-store/`;
const provider = await TestProvider.start(`${site}oidc-callback`);
const login = { client_id: 'browser', client_secret: clientSecret };
const writeFile = (oidc: object = {}, top: object = {}): string =>
  scratch.write('web.yml', { ...top, timbala: { oidc: provider.settings({ login, ...oidc }) } });
const { node, log } = await startTestNode(undefined, {
  'http-bind-addr': address,
  'web-external-url': site,
  'web-config-file': writeFile(),
});
after(() => Promise.all([node.close(), provider.stop()]));

async function withFile(work: () => Promise<void>, ...changes: Parameters<typeof writeFile>): Promise<void> {
  const reload = (...given: typeof changes): Promise<void> => (writeFile(...given), node.reload());
  await reload(...changes);
  await work().finally(reload);
}

class Browser {
  readonly cookies = new Map<string, string>();

  async open(url: string | URL, init: RequestInit = {}): Promise<Response> {
    const cookie = Array.from(this.cookies, (pair) => pair.join('=')).join('; ');
    const response = await fetch(url, { ...init, headers: { cookie }, redirect: 'manual' });
    for (const line of response.headers.getSetCookie()) {
      const [, name = '', value = ''] = /^(.*?)=([^;]*)/.exec(line) ?? [];
      if (value === '') this.cookies.delete(name);
      else this.cookies.set(name, value);
    }
    return response;
  }

  /** Logs in at the provider, and returns the URL of the callback. `changed`: parameters of the request to the provider. */
  async untilCallback(account = 'shop', to = 'query', changed: Record<string, string> = {}): Promise<URL> {
    let url = new URL(`${site}oidc-login?${new URLSearchParams({ to })}`);
    while (!url.href.startsWith(`${site}oidc-callback`)) {
      if (url.pathname === '/auth')
        for (const [name, value] of Object.entries(changed)) url.searchParams.set(name, value);
      const response = await this.open(
        url,
        url.pathname.startsWith('/interaction/') ? { method: 'POST', body: `account=${account}` } : {},
      );
      url = new URL(response.headers.get('location') ?? assert.fail(await response.text()), url);
    }
    return url;
  }

  async user(): Promise<string> {
    const response = await this.open(`${site}api/v1/status/user`);
    return `${response.status} ${await response.text()}`;
  }

  async assertFails(callback: URL, expected: RegExp): Promise<void> {
    const response = await this.open(callback);
    assert.equal(response.headers.get('location'), null);
    assert.match(`${response.status} ${/role="alert">(.*)<\/p>/.exec(await response.text())?.[1]}`, expected);
    assert.ok(!this.cookies.has('timbala-session'));
  }
}

async function loggedIn(account = 'shop'): Promise<Browser> {
  const browser = new Browser();
  assert.equal((await browser.open(await browser.untilCallback(account))).status, 303);
  return browser;
}

test('a login returns to its page, and to no other site or folder', async () => {
  const returns = {
    'query?g0.expr=../up': `${site}query?g0.expr=../up`,
    '//evil.example/': `${site}//evil.example/`,
    'https://evil.example': `${site}https://evil.example`,
    '../other': site,
    'docs/%2E%2e\\..\\other': site,
    '.\t./other': `${site}.%09./other`,
    [`query?${'a'.repeat(4000)}`]: site,
  };
  for (const [to, expected] of Object.entries(returns)) {
    const browser = new Browser();
    const callback = await browser.untilCallback('shop', to);
    const response = await browser.open(callback);
    assert.equal(new URL(response.headers.get('location') ?? '', callback).href, expected);
    assert.deepEqual(
      [...browser.cookies.keys()].filter((name) => name.startsWith('timbala')),
      ['timbala-session'],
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
  const [browser, thief] = [new Browser(), new Browser()];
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
  const [browser, slow] = [await loggedIn(), new Browser()];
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
  const [browser, admin] = [await loggedIn(), await loggedIn('platform')];
  const [own, other] = [browser, admin].map(({ cookies }) => cookies.get('timbala-session')?.split('.'));
  await browser.untilCallback();
  const [, attempt = ''] = [...browser.cookies].find(([name]) => name.startsWith('timbala-attempt')) ?? assert.fail();
  for (const value of [`${other?.[0]}.${own?.[1]}`, attempt]) {
    browser.cookies.set('timbala-session', value);
    assert.match(await browser.user(), /^401/);
  }
});

test('permissions come from the current file', async () => {
  const browser = await loggedIn();
  const grants = [{ claims: { groups: 'shop' }, roles: ['read'], series: ['{job="node"}'] }];
  await withFile(async () => assert.match(await browser.user(), /^200 .*"series":\["\{job=/), { grants });
  await withFile(async () => assert.match(await browser.user(), /^403 .*GRANT_MISSING/), {
    grants: [{ claims: { groups: 'other' }, roles: ['admin'] }],
  });
  await withFile(async () => assert.match(await browser.user(), /^401/), { login: undefined });
  await withFile(async () => assert.match(await browser.user(), /^401/), { issuer: `${provider.issuer}/other` });
  assert.match(await browser.user(), /^200 .*namespace/);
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
  const [held, { issuedCount }] = [Promise.withResolvers<void>(), provider];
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
  await assert.rejects(startTestNode(undefined, member), /timbala\.oidc\.login: .*--gossip-key-file/);
});
