// A real node whose files are all on a share that stops responding. In the node's own namespace, a folder is mounted below /sys, which
// does not count as local. It hangs when a mount of FUSE that nobody serves is laid over it.
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { oneSample, postWrite, until, writeBody } from '../fixtures/server/node.ts';
import { freePort } from '../support/ports.ts';
import { removeDirectory, ServerProcess, temporaryDirectory } from '../support/processes.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { timbalaLaunch } from '../support/servers.ts';

const directory = temporaryDirectory('hung-share');
after(() => removeDirectory(directory));
const folder = join(directory, 'share');
const share = '/sys/dev';
mkdirSync(folder);
const unshare = ['--map-root-user', '--mount'];
const mount = `exec 3<>/dev/fuse && mount -ic -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0 none ${share}`;
const skip =
  spawnSync('unshare', [...unshare, 'sh', '-c', mount]).status !== 0 && 'SKIPPED, NOT PROVED: this user has no FUSE';

function onShare(name: string, content: unknown): string {
  writeFileSync(join(folder, name), JSON.stringify(content));
  return join(share, name);
}

test('a share that hangs holds up only the job that needs it, and SIGTERM ends the node', { skip }, async (context) => {
  const port = await freePort();
  const target = createServer((_, answer) => answer.setHeader('content-type', 'text/plain').end('a 1\n'));
  await once(target.listen(port, '127.0.0.1'), 'listening');
  context.after(() => target.close());
  const groups = [{ targets: [`127.0.0.1:${port}`] }];
  onShare('targets.json', groups);
  onShare('a.rules', { groups: [{ name: 'g', rules: [{ record: 'clock', expr: 'vector(time())' }] }] });
  const config = onShare('timbala.yml', {
    global: { scrape_interval: '1s', evaluation_interval: '1s' },
    rule_files: ['*.rules'],
    scrape_configs: [
      { job_name: 'discovered', file_sd_configs: [{ files: ['*.json'] }] },
      { job_name: 'secret', static_configs: groups, authorization: { credentials_file: onShare('token', 1) } },
    ],
    timbala: { bucket: { url: 'old' }, backup: { url: 'backups' } },
  });
  const extraArguments = ['--scrape=on', `--config-file=${config}`, `--web-config-file=${onShare('web.yml', {})}`];
  const launch = await timbalaLaunch({ directory, extraArguments });
  const bind = `mount --bind ${folder} ${share} && exec "$@"`;
  const commandArguments = [...unshare, 'sh', '-c', bind, 'sh', launch.command, ...launch.commandArguments];
  const node = await ServerProcess.start({ ...launch, command: 'unshare', commandArguments });
  context.after(() => node.kill());
  const api = new PrometheusApi(node.url);
  const untilTrue = (query: string): Promise<void> =>
    until(async () => JSON.stringify(await api.query({ query, timeMs: Date.now() })).includes('"value"'), query);
  await untilTrue('sum(up{job=~"secret|discovered"}) == 2');

  const holder = spawn('nsenter', [
    `--target=${node.pid}`,
    '--user',
    '--mount',
    '--preserve-credentials',
    'sh',
    '-c',
    `${mount} && echo && read x`,
  ]);
  context.after(() => holder.stdin.end());
  assert.deepEqual(await Promise.race([once(holder.stdout, 'data'), once(holder, 'exit')]), [Buffer.from('\n')]);
  const reasons = ['config-not-read', 'web-config-not-read', 'targets-not-discovered'].map(
    (event) => new RegExp(`ETIMEDOUT: no response for 10 s; check the server of its file system.*"${event}"`),
  );
  await until(
    () => reasons.every((reason) => reason.test(readFileSync(node.logFile, 'utf8'))),
    'the share is reported',
  );

  const nowMs = Date.now();
  assert.equal((await postWrite(node.url, writeBody([oneSample({ __name__: 'fresh' }, nowMs, 1)]))).status, 204);
  await untilTrue(`clock > ${nowMs / 1000}`);
  await untilTrue(`timestamp(up{job="discovered"}) > ${nowMs / 1000} and on () up{job="discovered"} == 1`);
  await untilTrue('up{job="secret"} == 0');
  assert.deepEqual(await node.stop(), { code: 0, signal: null });
});
