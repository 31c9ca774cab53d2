// Providers that differ from the usual one, or fail, and what the node tells its operator.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { get, type IncomingMessage, type ServerResponse } from 'node:http';
import { afterEach, test } from 'node:test';
import { text } from 'node:stream/consumers';
import { until } from '../fixtures/server/node.ts';
import { Browser, log, loggedIn, login, node, provider, site, withFile, writeFile } from './site.ts';

afterEach(() => (provider.intercept = undefined));

const json = (response: ServerResponse, status: number, body: object): ServerResponse =>
  response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));

const admin = await loggedIn('platform');
const reported = async (): Promise<string> => {
  const pages = ['api/v1/status/node', 'metrics'].map(async (path) => (await admin.open(site + path)).text());
  const [problems = '', metrics = ''] = await Promise.all(pages);
  return [...(metrics.match(/^timbala_(?:web_config|oidc)\w+ \d/gm) ?? []).toSorted().toReversed(), problems].join(' ');
};
const healthy = /^timbala_web_config_valid 1 timbala_oidc_provider_up 1 .*"problems":\[\]/;

/** The node fetches the discovery document again when the issuer changes. */
async function rediscover(): Promise<void> {
  await withFile(async () => {}, { issuer: `${provider.issuer}/other` });
}

test('if UserInfo fails, the login fails, unless the ID token has all claims of the grants', async () => {
  const failures: readonly (readonly [(response: ServerResponse) => unknown, RegExp])[] = [
    [(response) => json(response, 200, { sub: 'platform', groups: ['platform'] }), /^401 .*UserInfo.*sub/],
    [(response) => json(response, 200, { groups: ['platform'] }), /^401 .*UserInfo.*sub/],
    [
      (response) => response.writeHead(401, { 'www-authenticate': 'Bearer error="invalid_token"' }).end(),
      /^401 .*UserInfo.*status 401/,
    ],
    [(response) => response.writeHead(302, { location: '/me' }).end(), /^401 .*UserInfo.*status 302/],
    [(response) => response.end('<html>'), /^401 .*UserInfo.*invalid/],
    [(response) => response.destroy(), /^503 PROVIDER_UNAVAILABLE/],
    [(response) => json(response, 500, {}), /^503 PROVIDER_UNAVAILABLE: .*status 500/],
  ];
  // The ID token alone would match the second grant.
  const grants = [
    { claims: { groups: 'shop' }, roles: ['read'] },
    { claims: { sub: 'shop' }, roles: ['admin'] },
  ];
  await withFile(
    async () => {
      for (const [respond, expected] of failures) {
        provider.intercept = ({ url }, response) => url === '/me' && respond(response);
        const browser = new Browser();
        await browser.assertFails(await browser.untilCallback(), expected);
      }
    },
    { grants },
  );
  assert.equal(log.lines.filter(({ event }) => event === 'oidc-login-failed').length, failures.length);
  const logInDespiteEach = async (): Promise<void> => {
    for (const [respond] of failures) {
      provider.intercept = ({ url }, response) => url === '/me' && respond(response);
      await loggedIn();
    }
  };
  await withFile(logInDespiteEach, { grants: grants.slice(1) });
});

test("UserInfo's flag vouches only for its own email address, and its omitted groups are not absent", async () => {
  const grants = [
    { claims: { email: 'boss@example.com' }, roles: ['admin'] },
    { claims: { groups: 'guests' }, roles: ['read'], series: ['{team="a"}'] },
    { claims: { sub: 'shop' }, roles: ['read'] },
  ];
  const outcomeOf = async (claims: object): Promise<string> => {
    provider.intercept = ({ url }, response) => url === '/me' && json(response, 200, { sub: 'shop', ...claims });
    const browser = new Browser();
    const response = await browser.open(await browser.untilCallback());
    return response.status === 303 ? browser.user() : response.text();
  };
  await withFile(
    async () => {
      assert.match(await outcomeOf({ email: 'boss@example.com', email_verified: true }), /^200 .*"admin"/);
      assert.match(await outcomeOf({ email: 'boss@example.com' }), /GRANT_UNCERTAIN/);
      assert.match(await outcomeOf({ _claim_names: { groups: 'src1' } }), /GRANT_UNCERTAIN/);
    },
    { grants },
  );
});

test('the secret goes as the discovery document says, and then as the client is registered', async () => {
  const discovery = (await (await fetch(`${provider.issuer}/.well-known/openid-configuration`)).json()) as object;
  const basic = 'client_secret_basic';
  const post = 'client_secret_post';
  const cases = [
    { offered: [basic], registered: basic, tried: [basic, basic] },
    { offered: [post], registered: post, tried: [post, post] },
    { offered: [basic, post], registered: post, tried: [post, post] },
    { offered: [basic, post], registered: basic, tried: [post, basic, basic] },
    { offered: undefined, registered: basic, tried: [basic, basic] },
    { offered: undefined, registered: post, tried: [basic, post, post] },
  ];
  for (const { offered, registered, tried } of cases) {
    const methods: string[] = [];
    provider.intercept = async (request, response) => {
      if (request.url === '/.well-known/openid-configuration')
        return json(response, 200, { ...discovery, token_endpoint_auth_methods_supported: offered });
      if (request.url !== '/token') return false;
      methods.push(request.headers.authorization ? basic : post);
      return methods.at(-1) !== registered && (await text(request), json(response, 401, { error: 'invalid_client' }));
    };
    await rediscover();
    for (let count = 0; count < 2; count++) await loggedIn();
    assert.deepEqual(methods, tried);
  }
});

test('a provider that fails is a problem with a metric, until it works again', async () => {
  assert.match(await reported(), healthy);
  provider.intercept = ({ url }, response) => url === '/token' && json(response, 502, {});
  const browser = new Browser();
  await browser.assertFails(await browser.untilCallback(), /^503/);
  assert.match(await reported(), /provider_up 0 .*Single sign-on fails: the last login .*status 502/);
  provider.intercept = undefined;
  await loggedIn();
  assert.match(await reported(), healthy);
  provider.intercept = ({ url }, response) => url === '/jwks' && json(response, 404, {});
  await rediscover();
  await until(
    async () => /provider_up 0 .*keys can't be fetched: .*jwks: HTTP status 404/.test(await reported()),
    'the problem',
  );
  provider.intercept = undefined;
  await node.reload();
  await until(async () => healthy.test(await reported()), 'its end');
});

test('a refused file is a problem with a metric, which quotes nothing of the file', async () => {
  const mistakes = [
    () => writeFile({ grants: [{ claims: { groups: 'PLANTED' }, roles: ['read'], series: ['PLANTED="shop"'] }] }),
    () => writeFile({ login: { ...login, client_secret: undefined, client_secret_file: 'PLANTED' } }),
    () => writeFileSync(writeFile(), ''),
  ];
  for (const write of mistakes) {
    write();
    await assert.rejects(node.reload(), /WEB_CONFIG/);
    assert.match(await reported(), /^timbala_web_config_valid 0 .*is refused \(\S*web\.yml/);
    assert.doesNotMatch(await reported(), /PLANTED/);
    await withFile(async () => assert.match(await reported(), healthy));
  }
});

test('a refusal that concerns all users is a problem, and one that a visitor can cause is none', async () => {
  const refusals = [
    ['/token', 400, 'invalid_request', healthy],
    ['/token', 400, 'invalid_grant', healthy],
    ['/token', 401, 'invalid_client', /provider_up 0 .*Single sign-on fails.*invalid_client/],
    ['/me', 403, 'insufficient_scope', /provider_up 0 .*Single sign-on fails.*UserInfo/],
  ] as const;
  for (const [path, status, error, expected] of refusals) {
    provider.intercept = undefined;
    await loggedIn();
    provider.intercept = ({ url }, response) => url === path && json(response, status, { error });
    const browser = new Browser();
    await browser.assertFails(await browser.untilCallback(), /^401/);
    assert.match(await reported(), expected);
  }
  provider.intercept = undefined;
  await loggedIn();
});

test('every request of the node has a User-Agent, which web firewalls demand', async () => {
  const bare: unknown[] = [];
  provider.intercept = ({ url, headers }) => void (headers['user-agent'] ?? bare.push(url));
  await rediscover();
  await loggedIn();
  assert.deepEqual(bare, []);
});

test('the head of each response to a long link fits into the buffer of nginx', async () => {
  for (const length of [1000, 1500, 2000, 2500, 3000, 7000]) {
    const query = 'a'.repeat(length);
    for (const path of [`api/v1/query?${query}`, `oidc-login?to=${query}`]) {
      // fetch would tell that it is no navigation.
      const [response] = (await once(get(site + path, { headers: { accept: 'text/html' } }), 'response')) as [
        IncomingMessage,
      ];
      assert.ok(response.rawHeaders.join(': ').length < 4000, `${length} characters at ${path.slice(0, 10)}`);
      if (!response.headers.location) assert.match(await text(response), /oidc-login\?long=true/);
      response.destroy();
    }
  }
});
