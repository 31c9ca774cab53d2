// From the keys of an entry in `alertmanagers` to the request that arrives.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { ConfigFile } from '../../src/documents/yaml/index.ts';
import { NodeHttpClient } from '../../src/node/index.ts';
import { alertingAt } from '../../src/rules/settings/index.ts';
import { demandingTls, filesOf, pathOf, proxyLogIn, skip, startProxy, startServer, tlsOf } from './company.ts';

function settingsOf(entry: object) {
  const file = new ConfigFile(JSON.stringify({ alerting: { alertmanagers: [entry] } }), 'p.yml', 'CONFIG_FILE');
  const files = {
    readText: (path: string) => readFileSync(path, 'utf8'),
    findFiles: () => [],
    variable: () => undefined,
  };
  return alertingAt(file, 'p.yml', { ...files, checkTls() {} }).alertmanagers[0];
}

const post = async (url: string, entry: object, timeoutMs = 20_000): Promise<number> =>
  (await new NodeHttpClient().post(url, 'application/json', '[]', timeoutMs, settingsOf(entry))).status;

test('an intermediate authority is trusted by itself, and its sibling is not', { skip }, async () => {
  const ours = await startServer(demandingTls());
  const theirs = await startServer(tlsOf('theirs'));
  assert.equal(await post(ours.url, { tls_config: filesOf('ours') }), 200);
  assert.equal(await post(theirs.url, { tls_config: { ...filesOf('ours'), insecure_skip_verify: true } }), 200);
  await assert.rejects(post(theirs.url, { tls_config: filesOf('ours') }), /HTTP_NOT_SENT: .*issuer certificate/);
  await assert.rejects(post(ours.url, { tls_config: { ...filesOf('ours'), server_name: 'a.test' } }), /altnames/);
});

test(
  'an address in server_name is expected in the certificate, and the connection is used again',
  { skip },
  async () => {
    const { url, requests } = await startServer(tlsOf('ours', 'natted'));
    const expecting = (name: string) => post(url, { tls_config: { ...filesOf('ours'), server_name: name } });
    for (const name of ['192.0.2.7', '192.0.2.7', '2001:db8::7', '[2001:db8:0::7]'])
      assert.equal(await expecting(name), 200);
    assert.ok(requests[0]?.socket === requests[1]?.socket);
    for (const name of ['192.0.2.8', '2001:db8::8', '127.0.0.1', '']) await assert.rejects(expecting(name), /altnames/);
  },
);

test('an address in server_name is not expected of an HTTPS proxy', { skip }, async () => {
  const { outsideUrl } = await startServer(tlsOf('ours', 'natted'));
  const proxy = await startProxy({ tls: tlsOf('ours', 'proxy') });
  const entry = { tls_config: { ...filesOf('ours'), server_name: '192.0.2.7' }, proxy_url: proxy.url };
  assert.equal(await post(outsideUrl, entry), 200);
});

test('only the proxy gets its headers, and only the Alertmanager its log-in', { skip }, async () => {
  const { outsideUrl, requests } = await startServer(demandingTls());
  const proxy = await startProxy();
  const entry = { tls_config: filesOf('ours'), bearer_token: 'own', proxy_url: proxy.urlWithLogIn };
  for (const team of ['a', 'b'])
    assert.equal(await post(outsideUrl, { ...entry, proxy_connect_header: { 'X-Team': [team, 'all'] } }), 200);
  const shown = (all: typeof requests) =>
    all.map(({ headers }) => [headers['x-team'], headers['proxy-authorization'], headers.authorization]);
  assert.deepEqual(shown(proxy.requests), [
    ['a, all', proxyLogIn, undefined],
    ['b, all', proxyLogIn, undefined],
  ]);
  assert.deepEqual(shown(requests)[0], [undefined, undefined, 'Bearer own']);
});

test('the variables count only with proxy_from_environment, and loopback is spared only with no_proxy', async () => {
  const { url, outsideUrl } = await startServer();
  const named = await startProxy();
  const usual = await startProxy();
  Object.assign(process.env, { HTTP_PROXY: usual.url, NO_PROXY: 'other.test' });
  await post(`${url}/1`, {});
  await post(`${url}/2`, { proxy_url: named.url });
  await post(`${url}/3`, { proxy_url: named.url, no_proxy: 'other.test' });
  await post(`${outsideUrl}/4`, { proxy_from_environment: true });
  assert.deepEqual([named.asked(), usual.asked()], [[`POST ${url}/2`], [`POST ${outsideUrl}/4`]]);
  assert.equal(settingsOf({})?.proxy, undefined);
});

test('the timeout ends the wait for a silent proxy, and its connection', async () => {
  const { urlWithLogIn, requests } = await startProxy({ refusal: 'silent' });
  const expected = /HTTP_NOT_SENT: https:\/\/outside.test: through the proxy http:\/\/127[\d.:]+: .*timeout/;
  await assert.rejects(post('https://outside.test', { proxy_url: urlWithLogIn }, 300), expected);
  for (const { socket } of requests) if (!socket.readableEnded) await once(socket, 'end');
});

test('keys that contradict each other or are unfit are refused, without their secrets', () => {
  writeFileSync(pathOf('empty'), '\n');
  const wrong: [entry: object, expected: RegExp][] = [
    [{ proxy_url: 'http://p', proxy_from_environment: true }, /only one of/],
    [{ no_proxy: 'a', proxy_from_environment: true }, /needs proxy_url/],
    [{ proxy_connect_header: { a: ['HIDDEN'] } }, /needs proxy_url or proxy_from_environment/],
    [{ proxy_url: 'http://p', proxy_connect_header: { a: ['HIDDEN\n'] } }, /invalid in an HTTP header/],
    [{ proxy_url: 'http://p', proxy_connect_header: { a: 'HIDDEN' } }, /expected a list/],
    [{ proxy_url: 'socks5://me:HIDDEN@p' }, /is not of the form/],
    [{ tls_config: { ca_file: pathOf('empty') } }, /empty is empty/],
  ];
  for (const [entry, expected] of wrong) {
    assert.throws(
      () => settingsOf(entry),
      ({ message }: Error) => expected.test(message) && !message.includes('HIDDEN'),
      String(expected),
    );
  }
});
