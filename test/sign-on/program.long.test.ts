// The shipped program with a real provider: what it loads, and a Prometheus that writes with `oauth2`.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { until } from '../fixtures/server/node.ts';
import { Scratch } from '../rules/support.ts';
import { freePort } from '../support/ports.ts';
import { ServerProcess } from '../support/processes.ts';
import { findPrometheus, repositoryRoot, startPrometheus, startTimbala, timbalaLaunch } from '../support/servers.ts';
import { clientSecret, TestProvider } from './provider.ts';
import { headersOf, unrestrictedTokens as tokens, webConfig } from './teams.ts';

const scratch = new Scratch();
const headers = headersOf('root');

test('neither library loads without oidc', async (t) => {
  const provider = await TestProvider.start();
  t.after(() => provider.stop());
  const node = await startTimbala({
    directory: join(scratch.directory, 'libraries'),
    extraArguments: [
      `--web-config-file=${scratch.write('libraries.yml', webConfig)}`,
      '--web-external-url=http://127.0.0.1/',
    ],
    environment: { NODE_OPTIONS: `--import=${import.meta.resolve('./loaded-libraries.mjs')}` },
  });
  t.after(() => node.kill());
  const loaded = (): string[] => [...new Set(node.logTail(1e6).match(/(?<="library":")[\w-]+/g))];
  const ofSender = { method: 'POST', body: 'm 1', headers: headersOf(await provider.senderToken()) };
  const statusOf = async (path: string, init: RequestInit = {}): Promise<number> =>
    (await fetch(node.url + path, { ...init, redirect: 'manual' })).status;
  assert.equal(await statusOf('/api/v1/query?query=up', { headers: headersOf('shop') }), 200);
  assert.deepEqual(
    [await statusOf('/api/v1/import/prometheus', ofSender), await statusOf('/login'), await statusOf('/oidc-login')],
    [401, 200, 404],
  );
  assert.deepEqual(loaded(), []);
  const oidc = provider.settings({ login: { client_id: 'browser', client_secret: clientSecret } });
  scratch.write('libraries.yml', { timbala: { tokens, oidc } });
  assert.equal(await statusOf('/-/reload', { method: 'POST', headers }), 200);
  assert.deepEqual([await statusOf('/api/v1/import/prometheus', ofSender), await statusOf('/oidc-login')], [204, 303]);
  assert.deepEqual(loaded(), ['jose', 'openid-client']);
});

test('config check knows a web configuration file', () => {
  const check = (content: object): string => {
    const program = [
      join(repositoryRoot, 'scripts', 'timbala.mjs'),
      'config',
      'check',
      scratch.write('checked.yml', content),
    ];
    const { status, stdout, stderr } = spawnSync(process.execPath, program, { encoding: 'utf8' });
    return `${status} ${stdout}${stderr}`;
  };
  assert.match(check(webConfig), /^0 .*a file for --web-config-file, with 1 user, 8 tokens, 0 grants/);
  assert.match(
    check({ timbala: { oidc: { issuer: 'https://id.example', audiences: '' } } }),
    /^[12] .*line 5: timbala\.oidc\.audiences: is empty/,
  );
});

test('Prometheus loses nothing through a key rotation, an outage of the provider and a restart of the node', async (t) => {
  const binary = findPrometheus(2)?.path;
  if (!binary) return t.skip('SKIPPED, NOT PROVED: no Prometheus on PATH');
  const provider = await TestProvider.start();
  t.after(() => provider.stop());
  // Prometheus asks for a new token ten seconds before the old one expires.
  provider.tokenSeconds = 11;
  const launch = await timbalaLaunch({
    directory: join(scratch.directory, 'node'),
    extraArguments: [
      `--web-config-file=${scratch.write('web.yml', { timbala: { tokens, oidc: provider.settings() } })}`,
    ],
  });
  let node = await ServerProcess.start(launch);
  t.after(() => node.kill());
  const port = await freePort();
  const config = JSON.stringify({
    scrape_configs: [
      { job_name: 'self', scrape_interval: '250ms', static_configs: [{ targets: [`127.0.0.1:${port}`] }] },
    ],
    remote_write: [
      {
        url: node.writeUrl,
        oauth2: { client_id: 'sender', client_secret: clientSecret, token_url: `${provider.issuer}/token` },
        write_relabel_configs: [{ source_labels: ['__name__'], regex: 'up', action: 'keep' }],
        queue_config: { batch_send_deadline: '200ms', max_backoff: '500ms' },
      },
    ],
  });
  const prometheus = await startPrometheus({ binary, port, config, directory: join(scratch.directory, 'prometheus') });
  t.after(() => prometheus.kill());
  const samplesAt = async (url: string, timeMs: number): Promise<unknown[]> => {
    const response = await fetch(`${url}/api/v1/query?query=up{job="self"}[1h]&time=${timeMs / 1000}`, { headers });
    return ((await response.json()) as { data: { result: { values: unknown[] }[] } }).data.result[0]?.values ?? [];
  };
  const samplesArrive = async (): Promise<void> => {
    const nowMs = Date.now();
    await until(
      async () => (await samplesAt(node.url, Date.now())).length > (await samplesAt(node.url, nowMs)).length,
      'new samples arrive',
    );
  };
  await samplesArrive();
  provider.rotate();
  provider.tokenSeconds = 600;
  const { issuedCount } = provider;
  await until(() => provider.issuedCount > issuedCount, 'a token has the new key');
  await samplesArrive();
  provider.stop();
  await samplesArrive();
  await node.kill();
  node = await ServerProcess.start(launch);
  await until(
    async () =>
      /^timbala_http_requests_total\{(?=.*write)(?=.*503)/m.test(
        await (await fetch(`${node.url}/metrics`, { headers })).text(),
      ),
    'writes get 503',
  );
  await provider.resume();
  const endMs = Date.now();
  await samplesArrive();
  const expected = await samplesAt(prometheus.url, endMs);
  assert.ok(expected.length > 5);
  assert.deepEqual(await samplesAt(node.url, endMs), expected);
});
