// Profiles, metrics of threads and `timbala report` of a real node with a log-in.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { promisify } from 'node:util';
import { gunzipSync } from 'node:zlib';
import { hashSync } from 'bcryptjs';
import { oneSample, postWrite, writeBody, writeHeaders } from '../fixtures/server/node.ts';
import { timbala } from '../backups/support.ts';
import { command, Shell } from '../support/documented-commands.ts';
import { freeAddress } from '../support/ports.ts';
import { type ServerProcess } from '../support/processes.ts';
import { findProgram, startTimbala } from '../support/servers.ts';

const withoutGo = !findProgram('go') && 'SKIPPED, NOT PROVED: go is not on the PATH';
const shell = new Shell();
const logIn = (user: string): Record<string, string> => ({ authorization: `Basic ${btoa(`${user}:SECRET-password`)}` });
const admin = logIn('alice');
let node: ServerProcess;
const addressOf = (user: string): string => node.url.replace('://', `://${user}:SECRET-password@`);

before(async () => {
  const hash = hashSync('SECRET-password', 4);
  const webConfig = join(shell.directory, 'web.yml');
  const tokens = [{ name: 'SECRET-name', sha256: createHash('sha256').update('x').digest('hex'), roles: ['read'] }];
  const users = {
    basic_auth_users: { alice: hash, viewer: hash },
    timbala: { roles: { alice: ['admin'], viewer: ['read'] }, tokens },
  };
  writeFileSync(webConfig, JSON.stringify(users));
  // Nothing listens there.
  const nobody = await freeAddress();
  const rules = [{ alert: 'SECRET_alert', expr: 'SECRET_rule > 0' }];
  writeFileSync(join(shell.directory, 'rules.yml'), JSON.stringify({ groups: [{ name: 'g', rules }] }));
  const alertmanager = { path_prefix: '/SECRET-path', static_configs: [{ targets: [nobody] }] };
  node = await startTimbala({
    directory: join(shell.directory, 'node'),
    config: JSON.stringify({ rule_files: ['../rules.yml'], alerting: { alertmanagers: [alertmanager] } }),
    extraArguments: [`--web-config-file=${webConfig}`, `--trace-url=http://${nobody}/v1/traces?key=SECRET-key`],
  });
});
after(async () => {
  await node.kill();
  shell.close();
});

const ask = (path: string, init: RequestInit = {}): Promise<Response> =>
  fetch(node.url + path, { headers: admin, ...init });

async function underLoad<Result>(work: Promise<Result>): Promise<Result> {
  const done = new AbortController();
  const load = async (): Promise<void> => {
    for (let round = 0; !done.signal.aborted; round++) {
      const labelsOf = (i: number): Record<string, string> => ({ __name__: 'SECRET_load', i: `${round % 5}-${i}` });
      const series = Array.from({ length: 2000 }, (_, i) => oneSample(labelsOf(i), Date.now(), i));
      assert.ok((await postWrite(node.url, writeBody(series), { ...writeHeaders, ...admin })).ok);
      await (await ask('/api/v1/query?query=sum(SECRET_load)')).text();
    }
  };
  return (await Promise.all([work.finally(() => done.abort()), load()]))[0];
}

const pprof = async (...words: string[]): Promise<string> =>
  (await promisify(execFile)('go', ['tool', 'pprof', ...words], { maxBuffer: 2 ** 26 })).stdout;

test(
  'go tool pprof reads a profile taken under load, which names a function of a kernel',
  { skip: withoutGo },
  async () => {
    const replacements = { 'https://alice:PASSWORD@node-1:9080': addressOf('alice'), 'seconds=30': 'seconds=1' };
    const kernelFunction = /kernels\/(?:wire|head)\/[\w/-]+/;
    let top = '';
    // A busy machine may give the ingester no time in one second.
    for (let attempt = 0; attempt < 30 && !kernelFunction.test(top); attempt++) {
      await underLoad(shell.run(command('curl -fo cpu.pb.gz'), replacements));
      top = await shell.run(command('go tool pprof -top'));
    }
    assert.match(top, kernelFunction);
    assert.match(top, /^Type: cpu$/m);
    assert.doesNotMatch(top, /\(idle\)/);
    const tags = await pprof('-tags', join(shell.directory, 'cpu.pb.gz'));
    for (const thread of ['main', 'ingester']) assert.match(tags, new RegExp(`: ${thread}$`, 'm'));
  },
);

test('every thread has its CPU time, heap and delay', async () => {
  const metrics = await (await ask('/metrics')).text();
  for (const thread of ['main', 'ingester', 'compactor', 'query']) {
    for (const name of ['cpu_seconds_total', 'heap_bytes', 'heap_limit_bytes', 'event_loop_delay_seconds']) {
      assert.match(metrics, new RegExp(`^timbala_thread_${name}\\{thread="${thread}",number="0"\\} \\d`, 'm'));
    }
  }
});

test('a profile needs the role admin, and a time within bounds', async () => {
  assert.equal((await ask('/debug/pprof/heap', { headers: {} })).status, 401);
  assert.equal((await ask('/debug/pprof/profile', { headers: logIn('viewer') })).status, 403);
  for (const seconds of ['0', '121', '1.5', 'long']) {
    const answer = await ask(`/debug/pprof/profile?seconds=${seconds}`);
    assert.equal(answer.status, 400);
    assert.match(await answer.text(), /from 1 to 120/);
  }
});

async function unpacked(archive: string): Promise<Map<string, Buffer>> {
  await shell.run(`rm -rf out; mkdir out; tar -xzf ${archive} -C out --strip-components=1`);
  const folder = join(shell.directory, 'out');
  return new Map(readdirSync(folder).map((file) => [file, readFileSync(join(folder, file))]));
}

const pageFiles = ['cluster.json', 'flags.json', 'metrics.txt', 'node.json', 'storage.json'];

test('a report has status, metrics and profiles, and no samples, queries or secrets', async () => {
  const written = writeBody([oneSample({ __name__: 'SECRET_gone' }, Date.now(), 1)]);
  assert.ok((await postWrite(node.url, written, { ...writeHeaders, ...admin })).ok);
  assert.ok((await ask('/api/v1/admin/tsdb/delete_series?match[]=SECRET_gone', { method: 'POST' })).ok);
  assert.match(await (await ask('/api/v1/status/storage')).text(), /SECRET_gone/);
  const environment = { TIMBALA_HTTP_ADDR: addressOf('alice') };
  const printed = await underLoad(shell.run(`${command('timbala report')} --seconds=1`, {}, environment));
  const files = await unpacked(/^timbala-report-\d{8}T\d{6}Z\.tar\.gz$/m.exec(printed)?.[0] ?? assert.fail(printed));
  assert.deepEqual([...files.keys()].sort(), [...pageFiles, 'cpu.pb.gz', 'heap.pb.gz'].sort());
  for (const [file, content] of files) {
    assert.doesNotMatch(String(file.endsWith('.gz') ? gunzipSync(content) : content), /SECRET/, file);
  }
  assert.match(String(files.get('node.json')), /"runtimeVersion": "v\d/);
  assert.match(String(files.get('cluster.json')), /This node works alone/);
  if (!withoutGo) assert.match(await pprof('-top', join(shell.directory, 'out', 'heap.pb.gz')), /^Type: inuse_space$/m);
});

test('a report says what it lacks, and is not written if the node gives nothing', async () => {
  const output = join(shell.directory, 'partial.tar.gz');
  const refused = await timbala(['report', `--output=${output}`, `--http-addr=${node.url}`], 1);
  assert.match(refused, /CLUSTER_NOT_REACHED: .*401.*to log in/);
  assert.ok(!existsSync(output));
  const printed = await timbala(['report', `--output=${output}`], 0, { TIMBALA_HTTP_ADDR: addressOf('viewer') });
  assert.match(printed, /lacks cpu\.pb\.gz: 403 .*role admin/);
  assert.deepEqual([...(await unpacked(output)).keys()].sort(), [...pageFiles, 'missing.txt'].sort());
});

test('one profile runs at a time, and ends when its client leaves or the node stops', async () => {
  /** Of two at once, one is refused. Returns the other, which then runs. */
  const begin = async (signal: AbortSignal | null): Promise<{ running: Promise<Response> }> => {
    const both = ['profile', 'heap'].map((name) => ask(`/debug/pprof/${name}?seconds=120`, { signal }));
    const first = await Promise.race(both.map(async (answer, index) => ({ index, answer: await answer })));
    assert.equal(first.answer.status, 409);
    assert.match(await first.answer.text(), /PROFILE_RUNNING/);
    return { running: both[1 - first.index] as Promise<Response> };
  };
  const leaving = new AbortController();
  const left = await begin(leaving.signal);
  leaving.abort();
  await assert.rejects(left.running, { name: 'AbortError' });
  const leftMs = performance.now();
  while ((await ask('/debug/pprof/heap?seconds=1')).status === 409) assert.ok(performance.now() - leftMs < 60_000);
  const { running } = await begin(null);
  const [answer, exit] = await Promise.all([running.then(async (each) => (await each.bytes(), each)), node.stop()]);
  assert.deepEqual([answer.status, exit.code], [200, 0]);
});
