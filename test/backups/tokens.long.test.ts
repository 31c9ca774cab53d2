// Tokens in backups. A single node with a key loses its disk while a real Prometheus sends to it with a token.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { until } from '../fixtures/server/node.ts';
import { bearer, keyHeaders } from '../fixtures/server/tokens.ts';
import { Shell } from '../support/documented-commands.ts';
import { freePort } from '../support/ports.ts';
import { findPrometheus, startPrometheus, startTimbala } from '../support/servers.ts';

const prometheus = findPrometheus(2);
const skip = !prometheus && 'SKIPPED, NOT PROVED: prometheus is not on the PATH';

test('after a restore, senders go on with their old tokens and lose nothing', { skip }, async (t) => {
  const shell = new Shell();
  const key = join(shell.directory, 'key');
  const directory = join(shell.directory, 'node');
  const port = await freePort();
  const run = (line: string): Promise<string> =>
    shell.run(line, {}, { TIMBALA_KEY_FILE: key, TIMBALA_HTTP_ADDR: `127.0.0.1:${port}` });
  await run('timbala key create key');
  const made = readFileSync(key, 'utf8');
  assert.match(await run('timbala key create key; stat -c %a key'), /is kept\.\n600\n/);
  assert.equal(readFileSync(key, 'utf8'), made);
  const start = () => startTimbala({ directory, port, extraArguments: [`--key-file=${key}`] });
  let node = await start();
  t.after(() => node.kill());
  await run('for name in sender late lost; do timbala token create $name --role=write,read --output=$name; done');

  const exporter = createServer((_, answer) => answer.setHeader('content-type', 'text/plain').end('reading 1\n'));
  await once(exporter.listen(0, '127.0.0.1'), 'listening');
  t.after(() => exporter.close());
  const targets = [`127.0.0.1:${(exporter.address() as AddressInfo).port}`];
  const config = JSON.stringify({
    scrape_configs: [{ job_name: 'shop', scrape_interval: '500ms', static_configs: [{ targets }] }],
    remote_write: [
      {
        url: `${node.url}/api/v1/write`,
        authorization: { credentials_file: join(shell.directory, 'sender') },
        queue_config: { batch_send_deadline: '200ms', max_backoff: '500ms' },
      },
    ],
  });
  const sender = await startPrometheus({
    binary: prometheus?.path ?? '',
    directory: join(shell.directory, 'sender-data'),
    config,
  });
  t.after(() => sender.kill());
  t.after(() => shell.close());
  const timesAt = async (url: string): Promise<number[]> => {
    const answer = await fetch(`${url}/api/v1/query?query=reading[1h]`, { headers: keyHeaders(key) });
    const { data } = (await answer.json()) as { data: { result: { values: [number][] }[] } };
    return data.result[0]?.values.map(([seconds]) => seconds) ?? [];
  };
  await until(async () => (await timesAt(node.url)).length > 0, 'samples arrive');
  const saved = await timesAt(node.url);
  await run('timbala backup --to=backups');

  await node.kill();
  const lostSeconds = Date.now() / 1000;
  rmSync(join(directory, 'data'), { recursive: true });
  node = await start();
  const refusals = /timbala_http_requests_total\{(?=.*code="511")(?=.*\/api\/v1\/write).*\} (?:[2-9]|\d\d)/;
  await until(
    async () => refusals.test(await (await fetch(`${node.url}/metrics`, { headers: keyHeaders(key) })).text()),
    'it retries',
  );
  await run('timbala token create lost --role=read; timbala token revoke lost');
  assert.doesNotMatch(await run('timbala restore --from=backups up; timbala token list'), /sender/);
  await assert.rejects(run('timbala restore --from=backups --document=tokens/'), /DOCUMENT_NOT_FOUND/);
  const printed = await run('timbala restore --from=backups');
  assert.match(printed, /^Stored 2 tokens\. .* valid again.*\n.*\n {2}late .*\n {2}sender /m);
  assert.match(printed, /Left out the token lost: the cluster has revoked it/);
  const ofLost = bearer(readFileSync(join(shell.directory, 'lost'), 'utf8'));
  assert.equal((await fetch(`${node.url}/api/v1/labels`, { headers: ofLost })).status, 401);

  const expected = [...saved, ...(await timesAt(sender.url)).filter((seconds) => seconds > lostSeconds)];
  await until(
    async () => ((await timesAt(node.url)).at(-1) ?? 0) >= (expected.at(-1) ?? 0),
    'the sender has caught up',
  );
  const stored = await timesAt(node.url);
  assert.deepEqual(
    expected.filter((seconds) => !stored.includes(seconds)),
    [],
  );
});

test('beside a key, only a command with a credential restores tokens', async (t) => {
  const shell = new Shell();
  const source = await startTimbala({ directory: join(shell.directory, 'source') });
  t.after(() => source.kill());
  await fetch(`${source.url}/api/v1/import/prometheus`, { method: 'POST', body: 'reading 1' });
  await shell.run(
    'timbala key create key; timbala token create stranger --role=admin; timbala backup --to=backups',
    {},
    { TIMBALA_HTTP_ADDR: source.url },
  );
  const extraArguments = [`--key-file=${join(shell.directory, 'key')}`, '--allow-anonymous=admin'];
  const node = await startTimbala({ directory: join(shell.directory, 'node'), extraArguments });
  t.after(() => node.kill().then(() => shell.close()));
  const run = (line: string): Promise<string> => shell.run(line, {}, { TIMBALA_HTTP_ADDR: node.url });
  await assert.rejects(
    run('timbala restore --from=backups'),
    /can't add tokens; run timbala restore again with --key-file/,
  );
  assert.match(await run('timbala token list'), /no tokens/);
  assert.match(await run('timbala restore --from=backups --key-file=key'), /^Stored 1 token\./m);
});
