// The single executable, alone in a folder, on a machine that seems to have no Node.
import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, globSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { dirname, join } from 'node:path';
import { before, test } from 'node:test';
import { promisify } from 'node:util';
import { until } from '../fixtures/server/node.ts';
import { command } from '../support/documented-commands.ts';
import { freeAddress, freePort } from '../support/ports.ts';
import { findProgram } from '../support/servers.ts';
import { findSample, newFolder, releaseFile, run, start, startWriteQueryStop, writeSample } from './shell.ts';

const folder = newFolder('executable');
const timbala = join(folder, 'timbala');
/** Has only flock(1), with which a node locks its data directory. */
const path = newFolder('path');
/** Not even root can make a folder there. */
const noFolder = '/dev/null';

const user = (home: string, more = {}): NodeJS.ProcessEnv => ({ PATH: path, HOME: home, ...more });

before(() => {
  symlinkSync(findProgram('flock') ?? assert.fail('flock is not on the PATH'), join(path, 'flock'));
  run(folder, command('tar -xzf').replace(/timbala-VERSION\S+/, releaseFile(/-linux-.*\.tar\.gz$/)));
  for (const name of ['licences.txt', 'timbala.schema.json', 'timbala-web.schema.json', 'timbala.service'])
    rmSync(join(folder, name));
  assert.deepEqual(readdirSync(folder), ['timbala']);
});

test('the executable runs without Node and serves the manual, also after its unpacked files were damaged', async () => {
  const home = newFolder('home');
  const launch = [folder, command('./timbala --data-directory=').split(' '), user(home)] as const;
  await startWriteQueryStop(...launch);

  const [unpacked = ''] = globSync(join(home, '.cache/timbala/*'));
  assert.ok(!readdirSync(unpacked).includes('deploy'), 'a start checks files that a node does not need');
  writeFileSync(join(unpacked, 'dist/cli/main.js'), '');
  rmSync(join(unpacked, 'build/kernels'), { recursive: true });
  const node = await start(...launch);
  await findSample(node);
  assert.match(await (await fetch(`${node.url}/docs/operating/alerts.md`)).text(), /<h3 id="timbaladiskfull">/);
  await node.stop();
});

test('the executable can start helper processes, which write its backups', async () => {
  const config = join(newFolder('backups'), 'timbala.yml');
  writeFileSync(config, 'timbala: {backup: {url: saved}}');
  const words = [timbala, '--data-directory=helped', `--config-file=${config}`];
  const node = await start(folder, words, user(newFolder('helped-home')));
  await writeSample(node);
  await until(() => globSync('saved/*', { cwd: dirname(config) }).length > 0, 'a backup has begun');
  await node.stop();
});

test('three executables that start at once form a cluster; one of them has no home', async () => {
  const home = newFolder('shared-home');
  const peers: string[] = [];
  while (peers.length < 3) peers.push(await freeAddress());
  const member = (index: number, environment: NodeJS.ProcessEnv) =>
    start(
      folder,
      [timbala, '--data-directory', `member-${index}`, `--peers=${peers.join()}`, `--gossip-bind-addr=${peers[index]}`],
      environment,
    );
  const [first, second, third] = await Promise.all([
    member(0, user(home)),
    member(1, user(home)),
    member(2, user(noFolder)),
  ]);
  assert.equal(readdirSync(join(folder, 'member-2', 'program')).length, 1);
  assert.match(run(folder, `${timbala} cluster may-stop --wait=2m --http-addr=${first.url}`, user(home)), /may stop/);
  await writeSample(first);
  await first.stop();
  await findSample(third);
  await Promise.all([second.stop(), third.stop()]);
});

test('the executable runs no code from a folder that another user can write', () => {
  const open = newFolder('open-home');
  chmodSync(open, 0o777);
  const refused = spawnSync(timbala, ['--version'], { env: user(open, { TMPDIR: noFolder }), encoding: 'utf8' });
  assert.equal(refused.status, 1);
  assert.match(refused.stderr, /PROGRAM_NOT_UNPACKED: .*another user can write to \S+open-home.*XDG_CACHE_HOME/);
  assert.match(run(folder, `${timbala} --version`, user(open, { TMPDIR: newFolder('temporary') })), /^timbala \d/);
  assert.deepEqual(readdirSync(open), []);
});

test('the executable has the providers of AWS, which are not in the bundle', async (context) => {
  const signatures: string[] = [];
  const bucket = createServer((request, response) => {
    signatures.push(request.headers.authorization ?? '');
    response.writeHead(403).end();
  });
  const port = await freePort();
  await once(bucket.listen(port, '127.0.0.1'), 'listening');
  context.after(() => bucket.close());
  // The provider of profiles is one that the chain loads late.
  const home = newFolder('aws-home');
  writeFileSync(join(home, 'keys'), '[default]\naws_access_key_id = FROM-PROFILE\naws_secret_access_key = secret\n');
  const env = user(home, { AWS_SHARED_CREDENTIALS_FILE: join(home, 'keys'), AWS_EC2_METADATA_DISABLED: 'true' });
  const words = `backup list --from=s3://backups/all --s3-endpoint=http://127.0.0.1:${port} --s3-credentials=aws`;
  await assert.rejects(promisify(execFile)(timbala, words.split(' '), { env }), /OBJECTS_DENIED/);
  assert.match(signatures[0] ?? '', /Credential=FROM-PROFILE\//);
});
