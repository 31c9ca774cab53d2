// Log-in, roles and certificates of a whole node, over HTTP.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite, test } from 'node:test';
import { hashSync } from 'bcryptjs';
import { Agent, request } from 'undici';
import { freeAddress } from '../../../test/support/ports.ts';
import { hasOpenssl, signsNobody, TestCertificates } from '../../../test/fixtures/node/certificates.ts';
import {
  newKeyFile,
  oneSample,
  postWrite,
  startTestNode,
  type TestNode,
  until,
  writeBody,
  writeHeaders,
} from '../../../test/fixtures/server/node.ts';
import { newToken } from '../../../test/fixtures/server/tokens.ts';
import { askApi, nodeAt } from '../../client/index.ts';

/** The lowest cost that bcrypt allows, to be fast. */
const hashOf = (password: string): string => hashSync(password, 4);
const sha256 = (text: string): string => createHash('sha256').update(text).digest('hex');
const basic = (user: string, password: string): Record<string, string> => ({
  authorization: `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`,
});

const users = `
basic_auth_users:
  alice: ${hashOf('correct horse')}
  grafana: ${hashOf('panels')}
  prometheus: ${hashOf('ä: samples')}
  newcomer: ${hashOf('timbala_hello')}
timbala:
  roles:
    alice: [admin]
    grafana: [read]
    prometheus: [write]
  tokens:
    - name: ci
      sha256: ${sha256('token-1')}
      roles: [read, write]
`;

async function withNode(
  yaml: string,
  use: (node: TestNode, file: string) => Promise<void>,
  options: Record<string, string> = {},
): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'timbala-access-'));
  const file = join(directory, 'web.yml');
  writeFileSync(file, yaml);
  const started = await startTestNode(undefined, { 'web-config-file': file, ...options });
  try {
    await started.node.ready;
    await use(started, file);
  } finally {
    await started.node.close();
    rmSync(directory, { recursive: true });
  }
}

const query = '/api/v1/query?query=1';
const write = '/api/v1/write';
const flush = '/internal/flush';

test('each user may do what the file allows, and others can only read the health', async () => {
  await withNode(users, async ({ url }) => {
    const statusOf = async (method: string, path: string, headers: Record<string, string>): Promise<number> =>
      (await fetch(url + path, { method, headers, redirect: 'manual' })).status;
    const refused = [401, 511, 401];
    const expected: [Record<string, string>, number[]][] = [
      // Without a body, the handler itself answers 400, which shows that access was granted.
      [basic('alice', 'correct horse'), [200, 400, 204]],
      [basic('grafana', 'panels'), [200, 511, 403]],
      // A user without a role is no admin.
      [basic('newcomer', 'timbala_hello'), [200, 400, 403]],
      [basic('any name', 'token-1'), [200, 400, 403]],
      [basic('prometheus', 'ä: samples'), [403, 400, 403]],
      [{ authorization: 'Bearer token-1' }, [200, 400, 403]],
      [{ authorization: 'bearer  token-2' }, refused],
      [basic('alice', 'wrong horse'), refused],
      [basic('nobody', 'correct horse'), refused],
      [{ authorization: 'Basic !' }, refused],
      [{}, refused],
    ];
    // Twice, because the second time uses the remembered result.
    for (const [headers, statuses] of [...expected, ...expected]) {
      const found = [
        await statusOf('GET', query, headers),
        await statusOf('POST', write, headers),
        await statusOf('POST', flush, headers),
      ];
      assert.deepEqual(found, statuses, JSON.stringify(headers));
    }
    const top = await fetch(`${url}/api/v1/status/top_queries`, { headers: basic('grafana', 'panels') });
    assert.match(await top.text(), /"httpRequest":\{"clientIP":"127\.0\.0\.1","user":"(?:alice|grafana|newcomer|ci)"/);
    for (const path of ['/-/healthy', '/-/ready', '/login']) assert.equal(await statusOf('GET', path, {}), 200, path);
    const asked = await request(url + query);
    assert.match(String(asked.headers['www-authenticate']), /^Basic /);
    assert.match(await asked.body.text(), /LOG_IN_NEEDED/);
  });
});

test('the log names the sender of skipped samples and of refused writes', async () => {
  await withNode(users, async ({ url, log }) => {
    const headers = { ...writeHeaders, 'x-forwarded-for': '192.0.2.7' };
    await postWrite(url, writeBody([oneSample({ nameless: 'x' }, Date.now(), 1)]), {
      ...headers,
      authorization: 'Bearer token-1',
    });
    for (const path of [write, '/api/v1/otlp/v1/metrics', '/api/v1/import/prometheus']) {
      const type = path.includes('otlp') && { 'content-type': 'other' };
      const sent = { ...(path === write && headers), ...type, ...basic('prometheus', 'ä: samples') };
      await fetch(url + path, { method: 'POST', headers: sent, body: '{' });
    }
    assert.deepEqual(
      log.lines.map(({ event, fields }) => `${event} ${String(fields['user'])} ${String(fields['clientIP'])}`),
      ['samples-skipped ci 127.0.0.1', ...Array.from({ length: 3 }, () => 'write-refused prometheus 127.0.0.1')],
    );
    assert.partialDeepStrictEqual(log.lines[0]?.fields, { headers: { 'X-Forwarded-For': '192.0.2.7' } });
  });
});

test('a browser is sent to the log-in page, and then back to the requested page', async () => {
  await withNode(users, async ({ url }) => {
    const headers = { accept: 'text/html,*/*;q=0.8' };
    const go = (path: string, init: RequestInit = {}): Promise<Response> =>
      fetch(new URL(path, url), { redirect: 'manual', ...init });
    const wanted = new URL('/api/v1/query?query=up{a="b"}', url);
    const led = await request(wanted, { headers });
    assert.equal(led.statusCode, 303);
    await led.body.dump();
    const page = new URL(String(led.headers['location']), wanted);
    assert.equal(page.pathname, '/login');
    assert.match(await (await go(page.href)).text(), /<form method="post">/);

    const logIn = (password: string, sent: Record<string, string> = {}, to = page.href): Promise<Response> =>
      go(to, { method: 'POST', headers: sent, body: new URLSearchParams({ user: 'alice', password }) });
    const wrong = await logIn('<script>');
    assert.equal(wrong.status, 401);
    assert.doesNotMatch(await wrong.text(), /<script>/);
    assert.equal((await logIn('correct horse', { origin: 'https://evil.example' })).status, 403);
    const right = await logIn('correct horse');
    assert.equal(new URL(right.headers.get('location') ?? '', page).href, wanted.href);
    for (const elsewhere of ['https://evil.example', '//evil.example', '\\\\evil.example', 'a\r\nb: c']) {
      const answer = await logIn('correct horse', {}, `/login?to=${encodeURIComponent(elsewhere)}`);
      assert.equal(new URL(answer.headers.get('location') ?? '', page).origin, page.origin, elsewhere);
    }

    const [cookie = ''] = (right.headers.get('set-cookie') ?? '').split(';');
    const who = async (sent: string): Promise<unknown> => {
      const answer = await go('/api/v1/status/user', { headers: { cookie: sent } });
      return answer.ok ? ((await answer.json()) as { data: unknown }).data : answer.status;
    };
    assert.deepEqual(await who(`other=1; ${cookie}`), { isLogInOn: true, name: 'alice', roles: ['admin'] });
    assert.equal(await who(cookie.replace('alice', 'grafana')), 401, 'of somebody else');
    assert.equal(await who(cookie.replace(/=(\d)/, '=9$1')), 401, 'for longer');
    // Requests with the headers that `fetch` in a browser sends.
    const script = await go(query);
    assert.deepEqual([script.status, script.headers.get('www-authenticate')], [401, null], 'no window of the browser');
    const out = await go('/logout', { method: 'POST', headers: { cookie } });
    assert.match(out.headers.get('set-cookie') ?? '', /timbala-session-\w+=;.*Max-Age=0/);
  });
});

test('the log-in page names the key if a browser comes back to it in a cluster without one', async () => {
  const isKeyNamed = async (url: string, cookie: string): Promise<boolean> =>
    (await (await fetch(`${url}/login`, { headers: { cookie } })).text()).includes('--key-file');
  const cluster = async (): Promise<Record<string, string>> => ({ 'gossip-bind-addr': await freeAddress() });
  for (const [options, lacksKey] of [
    [{}, false],
    [await cluster(), true],
    [{ ...(await cluster()), 'key-file': newKeyFile() }, false],
  ] as const) {
    await withNode(
      users,
      async ({ url }) => {
        assert.equal(await isKeyNamed(url, 'timbala-session=of-another-node'), lacksKey);
        assert.equal(await isKeyNamed(url, 'other=1'), false);
      },
      options,
    );
  }
});

test('a session counts if a proxy adds an Authorization header that the node does not know', async () => {
  await withNode(users, async ({ url }) => {
    for (const added of [
      basic('grafana@example.org', ''),
      basic('alice', 'old'),
      { authorization: 'Bearer of.a.proxy' },
    ]) {
      const body = new URLSearchParams({ user: 'grafana', password: 'panels' });
      const loggedIn = await fetch(`${url}/login`, { method: 'POST', headers: added, body, redirect: 'manual' });
      const [cookie = ''] = (loggedIn.headers.get('set-cookie') ?? '').split(';');
      const who = await fetch(`${url}/api/v1/status/user`, { headers: { ...added, cookie } });
      assert.match(await who.text(), /"name":"grafana","roles":\["read"\]/);
      assert.match(await (await fetch(url + query, { headers: added })).text(), /LOG_IN_REFUSED.*proxy/);
    }
  });
});

test('a changed file applies without a restart, and a file with a mistake does not', async () => {
  await withNode(users, async ({ url, log }, file) => {
    const isIn = async (user: string, password: string): Promise<boolean> =>
      (await fetch(url + query, { headers: basic(user, password) })).ok;
    assert.ok(await isIn('alice', 'correct horse'));
    writeFileSync(
      file,
      `basic_auth_users:\n  alice: ${hashOf('new')}\nhttp_server_config: {headers: {X-Frame-Options: deny}}`,
    );
    await until(() => isIn('alice', 'new'), 'the new password is taken');
    assert.ok(!(await isIn('alice', 'correct horse')));
    assert.equal((await fetch(`${url}/-/healthy`)).headers.get('x-frame-options'), 'deny');
    writeFileSync(file, 'basic_auth_users: [');
    await until(() => log.lines.some(({ event }) => event === 'web-config-not-read'), 'the mistake is told');
    assert.ok(await isIn('alice', 'new'));
  });
});

test('requests over the rate limit are refused, writes with a status after which senders repeat them', async () => {
  await withNode('rate_limit: {interval: 1h, burst: 2}', async ({ url }) => {
    const statuses: number[] = [];
    for (const path of [query, query, query, write, '/-/healthy']) {
      statuses.push((await fetch(url + path, { method: path === write ? 'POST' : 'GET' })).status);
    }
    assert.deepEqual(statuses, [200, 200, 429, 503, 200]);
  });
});

test('a log-in that comes later is refused beside anonymous roles, as at the start', async () => {
  const addUsers = async ({ node }: TestNode, file: string): Promise<void> => {
    writeFileSync(file, users);
    await assert.rejects(node.reload(), /WEB_CONFIG: .*--allow-anonymous would let anyone past the log-in/);
  };
  await withNode('', addUsers, { 'allow-anonymous': 'read' });
});

suite('certificates', { skip: hasOpenssl ? false : 'SKIPPED, NOT PROVED: no openssl' }, () => {
  const certificates = new TestCertificates();
  const { directory } = certificates;
  const names = 'DNS:localhost,IP:127.0.0.1';
  const inFolder = (name: string): string => join(directory, name);
  const section = (server: string, more = ''): string =>
    `tls_server_config:\n  cert_file: ${inFolder(server)}.crt\n  key_file: ${inFolder(server)}.key\n${more}`;

  async function statusOf(url: string, client = ''): Promise<number | string> {
    const shown =
      client === '' ? {} : { cert: certificates.read(`${client}.crt`), key: certificates.read(`${client}.key`) };
    const dispatcher = new Agent({ connect: { ca: readFileSync(inFolder('ca.crt')), ...shown } });
    try {
      const answer = await request(url.replace('http:', 'https:') + query, { dispatcher });
      await answer.body.dump();
      return answer.statusCode;
    } catch {
      return 'refused';
    } finally {
      await dispatcher.destroy();
    }
  }

  test('the node serves HTTPS, and uses a renewed certificate for new connections', async () => {
    certificates.make('ca', undefined, '');
    certificates.make('server', 'ca', names, ...signsNobody);
    await withNode(section('server'), async ({ url }) => {
      assert.equal(await statusOf(url), 200);
      certificates.make('stranger', undefined, names);
      writeFileSync(inFolder('server.crt'), certificates.read('stranger.crt'));
      writeFileSync(inFolder('server.key'), certificates.read('stranger.key'));
      await until(async () => (await statusOf(url)) === 'refused', 'the new certificate is shown');
    });
  });

  test('only clients with a certificate of the authority and a listed name have access', async () => {
    certificates.make('node', 'ca', names, ...signsNobody);
    certificates.make('grafana', 'ca', 'DNS:grafana.example', ...signsNobody);
    certificates.make('other', 'ca', 'DNS:other.example', ...signsNobody);
    certificates.make('forger', undefined, '');
    certificates.make('forged', 'forger', 'DNS:grafana.example', ...signsNobody);
    const rules = `  client_ca_file: ${inFolder('ca.crt')}\n  client_allowed_sans: [grafana.example]\n`;
    const strict = section('node', `${rules}  client_auth_type: RequireAndVerifyClientCert\n`);
    await withNode(strict, async ({ url }) => {
      const found = [];
      for (const client of ['grafana', 'other', 'forged', '']) found.push(await statusOf(url, client));
      assert.deepEqual(found, [200, 'refused', 'refused', 'refused']);
    });
  });

  test('beside a key, an optional certificate is a credential only if it is verified', async () => {
    const rules = (type: string): string =>
      section('node', `  client_ca_file: ${inFolder('ca.crt')}\n  client_auth_type: ${type}\n`);
    for (const [yaml, expected] of [
      [rules('VerifyClientCertIfGiven'), [200, 'refused', 401]],
      [rules('RequestClientCert'), [401, 401, 401]],
      [rules('VerifyClientCertIfGiven') + users, [401, 'refused', 401]],
    ] as const) {
      const ask = async ({ url }: TestNode): Promise<void> =>
        assert.deepEqual(await Promise.all(['grafana', 'forged', ''].map((client) => statusOf(url, client))), expected);
      await withNode(yaml, ask, { 'key-file': newKeyFile() });
    }
  });

  test('the Status page warns while a certificate can go around the tokens, until the file says what it may do', async () => {
    const key = newKeyFile();
    const yaml = section(
      'node',
      `  client_ca_file: ${inFolder('ca.crt')}\n  client_auth_type: VerifyClientCertIfGiven\n`,
    );
    const check = async ({ url, node }: TestNode, file: string): Promise<void> => {
      const address = `${url.replace('http:', 'https:')}?ca_file=${inFolder('ca.crt')}`;
      const problems = async (): Promise<string> =>
        JSON.stringify(await askApi(nodeAt(address, { TIMBALA_KEY_FILE: key }), 'status/node'));
      assert.equal(await statusOf(url, 'grafana'), 200);
      assert.doesNotMatch(await problems(), /certificate_roles/);
      await newToken(address, key, 'grafana', '--role=read');
      assert.match(await problems(), /came without a token: 127.0.0.1 \(read\).*certificate_roles/);
      writeFileSync(file, `${yaml}timbala: {certificate_roles: }`);
      await assert.rejects(node.reload(), /certificate_roles.* is empty/);
      writeFileSync(file, `${yaml}timbala: {certificate_roles: []}`);
      await node.reload();
      assert.equal(await statusOf(url, 'grafana'), 401);
      assert.doesNotMatch(await problems(), /certificate_roles/);
    };
    await withNode(yaml, check, { 'key-file': key });
  });

  test('a file that loses its rules for clients lets nobody more in, and later changes still apply', async () => {
    const rules = `  client_ca_file: ${inFolder('ca.crt')}\n  client_auth_type: RequireAndVerifyClientCert\n`;
    await withNode(section('node', rules), async ({ url, log }, file) => {
      const countOf = (name: string): number => log.lines.filter(({ event }) => event === name).length;
      for (const [index, yaml] of [section('node'), ''].entries()) {
        writeFileSync(file, yaml);
        await until(() => countOf('web-config-needs-restart') > index, 'the change is reported');
        assert.deepEqual([await statusOf(url, 'grafana'), await statusOf(url)], [200, 'refused']);
      }
      writeFileSync(file, section('node', `${rules}  client_allowed_sans: []`));
      await until(() => countOf('web-config-allows-no-client') > 0, 'the empty list is reported');
      assert.equal(await statusOf(url, 'grafana'), 'refused');
    });
  });
});
