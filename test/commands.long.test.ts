// Every command in README.md and the manual is true: it runs here, with only addresses and directories replaced, or `elsewhere` names the
// test that runs it, or `unproved` says why no test can. A new command without any of these fails the last test. The page for a small team
// is walked as a whole, by test/e2e/small-team.long.test.ts.
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { gunzipSync, gzipSync } from 'node:zlib';
import { hashSync } from 'bcryptjs';
import { parseArguments } from '../src/cli/arguments.ts';
import { blocksOf, command, documented, pages, type Replacements, Shell } from './support/documented-commands.ts';
import { freeAddress, freeAddresses, freePort } from './support/ports.ts';
import { ServerProcess } from './support/processes.ts';
import { oneSample, postWrite, writeBody } from './fixtures/server/node.ts';
import { PrometheusApi } from './support/prometheus-api.ts';
import {
  findPrometheus,
  findProgram,
  repositoryRoot,
  startPrometheus,
  victoriaMetricsLaunch,
} from './support/servers.ts';
import { Terminal } from './support/terminal.ts';

/** The beginnings with which other tests take a command from its page, by `command`. Each stands for one command. */
const elsewhere: Readonly<Record<string, readonly string[]>> = {
  'test/forward/site-guides.long.test.ts': [
    'timbala restore --from=/mnt/backups/site-a',
    'timbala sync site-b:9080 site-a:9080',
    'timbala token create north ',
    'timbala token create all-sites ',
  ],
  'demo/demo.long.test.ts': ['npm run demo'],
  'test/bucket/cluster.ts': ['timbala bucket list', 'timbala bucket remove'],
  'test/bucket/emptied.long.test.ts': [
    'timbala lost list',
    'timbala lost give-up',
    'timbala restore --from=s3://backups/',
  ],
  'test/backups/commands.long.test.ts': [
    'timbala backup --to=/mnt/backups/timbala --http-addr',
    'timbala backup list ',
    'timbala backup prune ',
    'timbala backup verify ',
    'timbala restore --from=/mnt/backups/timbala --http-addr',
    'timbala restore --from=/mnt/backups/timbala --start',
    'timbala compare /mnt/',
    "timbala restore --from=/mnt/backups/timbala 'node_load1",
    'timbala sync ',
    'timbala compare site-a',
    'timbala backup --to=/mnt/backups/timbala --take-over',
  ],
  'test/backups/processes.long.test.ts': ['timbala backup --to=s3:'],
  'test/e2e/copies.long.test.ts': [
    'cp -a /mnt/backup/node-1 ',
    'timbala --data-directory=/var/tmp/timbala-copy',
    'timbala export orders_total ',
    'timbala import orders.jsonl.gz ',
    'cp -a /mnt/backup/node-2/',
    'timbala --data-directory=/var/lib/timbala --peers=10.1.0.1',
  ],
  'test/e2e/fixing-data.long.test.ts': [
    'timbala export room_celsius',
    'timbala delete room_celsius',
    'timbala import room.jsonl',
    'timbala export queue_size',
    'timbala import renamed.jsonl',
    'timbala delete queue_size',
    'timbala delete ',
    'sed ',
  ],
  'test/e2e/flood.ts': ['timbala config set limits limits.yml'],
  'test/e2e/import-bucket.long.test.ts': ['timbala import s3://'],
  'test/e2e/production.long.test.ts': [
    'timbala key create timbala.key',
    'openssl req -x509 -newkey rsa',
    'timbala token create alice',
    'timbala token create prometheus',
    'timbala token create grafana',
    'timbala token list',
    'timbala token revoke',
    'install -d -m 750',
    'install -m 640',
    'export NODE_EXTRA_CA_CERTS',
    'timbala cluster status',
    'for _ in $(seq 18)',
    'timbala backup verify --from=s3:',
  ],
  'test/e2e/small-team.long.test.ts': ['timbala --peers=', 'timbala cluster may-stop'],
  'test/forward/node.long.test.ts': ['timbala forward'],
  'test/install/chart.ts': ['helm upgrade --install'],
  'test/install/deb.ts': [
    'dpkg --install',
    'mkdir -p /etc/timbala',
    'useradd ',
    'install timbala ',
    'cp timbala.service ',
    'systemctl enable --now timbala',
  ],
  'test/install/executable.ts': ['tar -xzf', './timbala --data-directory='],
  'test/install/npm.ts': ['npm install timbala-', 'npx timbala '],
  'test/install/release.ts': ['sha256sum --check'],
  'test/node/selector-retention.test.ts': ['timbala config set limits limits.yml --yes'],
  'test/rules/manual.long.test.ts': [
    'timbala config check',
    'timbala --config-file=prometheus.yml',
    'timbala rules sync',
    'timbala config list',
    'timbala config get',
    'timbala rules check',
    'timbala rules test',
    'timbala rules backfill',
  ],
  'test/scrape/node.long.test.ts': ['timbala config check --scrape=on', 'timbala --scrape=on'],
  'test/tenants/commands.long.test.ts': [
    'timbala import orders.om --tenant',
    'timbala rules sync shop.yml --tenant',
    'timbala restore --from=/mnt/backups/timbala --tenant',
  ],
  'test/watch/profiles.long.test.ts': ['curl -fo cpu.pb.gz', 'go tool pprof -top', 'timbala report'],
};

/** Commands that run in another way: the file, and what shows there that it runs them. */
const otherwise: Readonly<Record<string, readonly [file: string, ...texts: string[]]>> = {
  'npm ci && npm test': ['.ci/run', 'step npm ci\n', ' npm test\n'],
  'vmagent -promscrape.config=vmagent.yaml': ['test/e2e/senders.test.ts', "page: 'vmagent.md'"],
};

/** Why no test runs the commands that begin like this, and what is tested instead. */
const unproved: Readonly<Record<string, string>> = {
  'docker ':
    'needs a container engine; test/install/containers.ts builds the image without one, and checks compose.yaml',
  'for pod in $(kubectl ': 'needs a Kubernetes cluster; test/install/chart.ts runs its may-stop beside real nodes',
  'kubectl debug ': 'needs a kubelet; this file imports the data of a real Prometheus without one',
  'kubectl ': 'needs a Kubernetes cluster; test/install/containers.ts checks kubernetes.yaml',
  ...Object.fromEntries(
    ['kcadm.sh ', 'mappers=', 'openssl rand -hex 32 > oidc-secret', 'openssl rand -hex 32 > grafana-secret'].map(
      (beginning) => [beginning, 'sets up Keycloak; test/sign-on/ logs in at another provider'],
    ),
  ),
};

/** Commands that the tests of this file run. */
const here = {
  startNode: command('npm ci && npm start'),
  query: command("curl 'http://localhost:9080/api/v1/query?query=backup_seconds'"),
  writeJob: command('cat > prometheus.yml'),
  scrape: command('npm start -- --scrape=on'),
  nameProgram: command('alias timbala='),
  writePackedText: command('curl --data-binary @page.prom.gz'),
  writeText: command(`curl -d 'backup_seconds`),
  importPage: command('curl http://localhost:9100/metrics | timbala import'),
  importAnswer: command('curl -G http://localhost:9090/api/v1/query'),
  importFile: command('timbala import cpu.csv'),
  exportAll: command('timbala export --output=all.jsonl.gz'),
  exportTable: command(`timbala export 'up{job="node"}' 'node_load1'`),
  exportToPipe: command('timbala export up --format=openmetrics'),
  exportBlocks: command('timbala export --format=tsdb'),
  importBlocks: command('timbala import /var/lib/prometheus --label=region=eu'),
  takeSnapshot: command('curl -X POST http://localhost:9090/api/v1/admin/tsdb/snapshot'),
  importSnapshot: command('timbala import /var/lib/prometheus/snapshots/'),
  makeSnapshotToken: command('timbala token create snapshots'),
  takeOwnSnapshot: command('curl -X POST -H "Authorization: Bearer $(cat snapshots.token)"'),
  saveSnapshot: command('cp -a /var/lib/timbala/snapshots/'),
  removeSnapshot: command('rm -r /var/lib/timbala/snapshots/'),
  makeRoom: command('mkdir /var/lib/timbala/'),
  setAside: command('mv /var/lib/timbala/'),
  restore: command('cp -a /mnt/backup/timbala/'),
  markAsCopy: command('rm -f /var/lib/timbala/'),
  importFromVictoria: command('curl http://victoria:8428/api/v1/export'),
  makeAuthority: command(
    "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 3650 -subj '/CN=timbala'",
  ),
  makeCertificate: command(
    'openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 365 -CA ca.crt',
  ),
  startMember: command('timbala --data-directory=/var/lib/timbala --peers=10.0.0.1'),
  showCluster: command('TIMBALA_HTTP_ADDR=https://alice:PASSWORD@node-1:9080 timbala cluster status'),
};
const readme = pages[0]?.text ?? '';
const clusterBlock = blocksOf(readme, 'sh').find((block) => block.includes('--peers=')) ?? '';

const shell = new Shell();
const { directory } = shell;
/** The URL of the node that the commands use. */
let nodeUrl = '';

/** `npm ci` has run before this test. The samples of the pages are from 2024, and must stay. */
const startNode = (dataDirectory: string): Promise<string> =>
  shell.start(
    here.startNode,
    { 'npm ci && ': '' },
    { TIMBALA_DATA_DIRECTORY: dataDirectory, TIMBALA_RETENTION: '100y' },
  );

before(async () => {
  nodeUrl = await startNode(join(directory, 'node'));
});
after(() => shell.close());

const run = (line: string, replacements: Replacements = {}, environment: Replacements = {}): Promise<string> =>
  shell.run(line, replacements, { TIMBALA_HTTP_ADDR: nodeUrl, ...environment });

async function countSeries(selector: string): Promise<number> {
  const result = await new PrometheusApi(nodeUrl).raw(`${selector}[1h]`, Date.parse('2024-01-31T13:30:00Z'));
  return result.length;
}

const withoutCurl = findProgram('curl') === undefined && 'SKIPPED, NOT PROVED: curl is not on the PATH';

test('a node answers as README.md says', { skip: withoutCurl }, async () => {
  const ofNode = { 'http://localhost:9080': nodeUrl };
  assert.match(await run(here.query, { ...ofNode, backup_seconds: 'up' }), /"status":"success".*"job":"timbala"/);
  await run(here.writeText, ofNode);
  assert.match(await run(here.query, ofNode), /"job":"db".*"42"/);
});

test('the job of README.md is scraped', { skip: withoutCurl }, async (t) => {
  const address = await freeAddress();
  await run(here.writeJob, { 'localhost:9080': address });
  const environment = { TIMBALA_HTTP_BIND_ADDR: address, TIMBALA_DATA_DIRECTORY: join(directory, 'scraper') };
  const url = await shell.start(here.scrape, { 'prometheus.yml': join(directory, 'prometheus.yml') }, environment);
  const terminal = new Terminal(directory, {}, {});
  t.after(() => terminal.close());
  await terminal.pasteUntil(`curl -s ${url}/api/v1/targets`, /"job":"first".*"health":"up"/);
  await terminal.paste(`curl -fs ${url}/targets`);
});

test('the cluster of README.md forms, outlasts one node, and stops', { skip: withoutCurl }, async (t) => {
  const addresses = await freeAddresses(6);
  const written = [
    'localhost:9081',
    'localhost:9082',
    'localhost:9083',
    '127.0.0.1:7910',
    '127.0.0.1:7920',
    '127.0.0.1:7930',
  ];
  const replacements = Object.fromEntries(written.map((each, index) => [each, addresses[index] ?? '']));
  const terminal = new Terminal(
    repositoryRoot,
    {},
    { '=/tmp/timbala-': `=${directory}/trial-`, 'timbala.key': join(directory, 'trial.key'), ...replacements },
  );
  t.after(() => terminal.close());
  const [first, second] = addresses;
  const [stopOne = '', stopOthers = ''] = readme.match(/(?<=`)kill %[^`]+/g) ?? [];
  /** Exit status 7: nothing listens. */
  const untilStopped = (address = ''): Promise<string> =>
    terminal.pasteUntil(`curl -s ${address}/-/healthy || echo "status $?"`, /status 7/);
  await terminal.paste(clusterBlock);
  for (const address of addresses.slice(0, 3))
    await terminal.pasteUntil(`curl -s ${address}/api/v1/status/cluster || true`, /"tolerance":\{"level":"full"/);
  await terminal.paste(`curl -fs ${first}/cluster\n${stopOne}`);
  await untilStopped(addresses[2]);
  await run(here.writeText, { 'localhost:9080': first ?? '' });
  assert.match(await run(here.query, { 'localhost:9080': second ?? '' }), /"42"/);
  assert.equal(
    (await fetch(`http://${first}/api/v1/admin/tsdb/delete_series?match[]=up`, { method: 'POST' })).status,
    401,
  );
  await terminal.paste(stopOthers);
  for (const address of [first, second]) await untilStopped(address);
});

test('a checkout gets the command timbala, in any folder', async (t) => {
  const terminal = new Terminal(repositoryRoot, {}, {});
  t.after(() => terminal.close());
  assert.match(await terminal.paste(`${here.nameProgram}\ncd /\ntimbala --version`), /^timbala \d/m);
});

test('curl writes a packed file, and a page of metrics and an answer are imported', { skip: withoutCurl }, async () => {
  const valuesOf = async (query: string): Promise<string> =>
    JSON.stringify((await new PrometheusApi(nodeUrl).query({ query, timeMs: Date.now() })).data?.result);
  writeFileSync(join(directory, 'page.prom.gz'), gzipSync('packed 1\npacked_too 2\n'));
  await run(here.writePackedText, { 'http://localhost:9080': nodeUrl });
  assert.match(await valuesOf('packed_too{job="db"}'), /"2"/);
  await run(here.importPage, { 'http://localhost:9100': nodeUrl });
  assert.match(await valuesOf('timbala_head_series{instance="web-1"}'), /"value"/);
  const told = await run(here.importAnswer, { 'http://localhost:9090': nodeUrl, node_load1: 'backup_seconds' });
  assert.match(told, /Imported: 1 sample .*\nThe first one: backup_seconds\{job="db"\} 42/);
});

test('samples are imported and exported as the pages say', async () => {
  const importing = pages.find(({ file }) => file.endsWith('importing.md'))?.text ?? '';
  const blocks = [...importing.matchAll(/^```csv\n([^]*?)^```/gm)].map(([, text = '']) => text);
  assert.equal(blocks.length, 2);
  for (const text of blocks) {
    writeFileSync(join(directory, 'cpu.csv'), text);
    await run(here.importFile);
  }
  assert.equal(await countSeries('node_load1'), 3);

  await run(here.exportAll);
  assert.match(gunzipSync(readFileSync(join(directory, 'all.jsonl.gz'))).toString(), /"node_load1"/);
  await run(here.exportTable, { '2024-01-31T12:00': '2024-01-31T14:00' });
  const exporting = pages.find(({ file }) => file.endsWith('exporting.md'))?.text ?? '';
  const [, header = '', row = ''] = /^```csv\n(.*\n)(.*\n)```/m.exec(exporting) ?? [];
  const exported = readFileSync(join(directory, 'load.csv'), 'utf8');
  assert.ok(exported.startsWith(header.trimEnd()) && exported.includes(row.trimEnd()), exported);
  assert.match(await run(here.exportToPipe), /^up\{.*job="timbala"/m);
  await run(here.exportBlocks);

  const blocksDirectory = join(directory, 'blocks');
  assert.ok(readdirSync(blocksDirectory).length > 0);
  await run(here.importBlocks, { '/var/lib/prometheus': blocksDirectory, 'node-1:9080': nodeUrl });
  assert.equal(await countSeries('node_load1{region="eu"}'), 3);
});

test('a snapshot is taken, saved and restored', { skip: withoutCurl }, async () => {
  const timeMs = Date.now();
  const written = await postWrite(nodeUrl, writeBody([oneSample({ __name__: 'saved' }, timeMs, 7)]));
  assert.ok(written.ok, await written.text());
  await run(here.makeSnapshotToken);
  const taken = await run(here.takeOwnSnapshot, { 'http://localhost:9080': nodeUrl });
  const [name = ''] = /(?<="name":")[^"]+/.exec(taken) ?? assert.fail(taken);
  const [documentedName = ''] = /(?<=snapshots\/)\S+/.exec(here.saveSnapshot) ?? [];
  const ofNode = { '/var/lib/timbala': join(directory, 'node'), [documentedName]: name };
  mkdirSync(join(directory, 'backup'));
  await run(here.saveSnapshot, { ...ofNode, '/mnt/backup': join(directory, 'backup') });
  await run(here.removeSnapshot, ofNode);

  const restored = { '/var/lib/timbala': join(directory, 'stopped') };
  mkdirSync(join(directory, 'stopped', 'parts'), { recursive: true });
  await run(here.makeRoom, restored);
  await run(here.setAside, restored);
  await run(here.restore, { ...restored, '/mnt/backup': join(directory, 'backup') });
  await run(here.markAsCopy, restored);
  const url = await startNode(join(directory, 'stopped'));
  const answer = await new PrometheusApi(url).query({ query: 'saved', timeMs });
  assert.equal(answer.data?.result.length, 1);
});

const prometheus = findPrometheus(2);
const withoutPrometheus = prometheus === undefined && 'SKIPPED, NOT PROVED: prometheus is not on the PATH';
test('the snapshot of a Prometheus is imported', { skip: withoutPrometheus || withoutCurl }, async () => {
  const folder = join(directory, 'prometheus');
  const server = await startPrometheus({ binary: prometheus?.path ?? '', directory: folder });
  try {
    const written = await postWrite(server.url, writeBody([oneSample({ __name__: 'old' }, Date.now(), 7)]));
    assert.ok(written.ok, await written.text());
    const taken = await run(here.takeSnapshot, { 'http://localhost:9090': server.url });
    const [name = ''] = /(?<="name":")[^"]+/.exec(taken) ?? assert.fail(taken);
    const [documentedName = ''] = /(?<=snapshots\/)\S+/.exec(here.importSnapshot) ?? [];
    await run(here.importSnapshot, { '/var/lib/prometheus': join(folder, 'data'), [documentedName]: name });
  } finally {
    await server.kill();
  }
});

const victoria = findProgram('victoria-metrics');
const withoutVictoria = victoria === undefined && 'SKIPPED, NOT PROVED: victoria-metrics is not on the PATH';
test('samples of a VictoriaMetrics are imported', { skip: withoutVictoria || withoutCurl }, async () => {
  const server = await ServerProcess.start(
    await victoriaMetricsLaunch({ binary: victoria ?? '', directory: join(directory, 'victoria') }),
  );
  try {
    const line = `node_load1{job="node",from="victoria"} 1 ${Date.parse('2024-01-31T13:00:00Z')}\n`;
    const sent = await fetch(`${server.url}/api/v1/import/prometheus`, { method: 'POST', body: line });
    assert.ok(sent.ok);
    await fetch(`${server.url}/internal/force_flush`, { method: 'POST' });
    await run(here.importFromVictoria, { 'http://victoria:8428': server.url });
    assert.equal(await countSeries('node_load1{from="victoria"}'), 1);
  } finally {
    await server.kill();
  }
});

test('three nodes become a cluster with authentication, and report its status', async () => {
  const ownAddress = '127.0.0.1';
  await run(here.makeAuthority);
  await run(here.makeCertificate, { '10.0.0.1': ownAddress });
  const passwords = `basic_auth_users:\n  alice: ${hashSync('PASSWORD', 4)}\n`;
  writeFileSync(
    join(directory, 'web.yml'),
    `tls_server_config:\n  cert_file: node.crt\n  key_file: node.key\n${passwords}`,
  );

  await run('timbala key create timbala.key');
  const gossip = new Set<string>();
  while (gossip.size < 3) gossip.add(`${ownAddress}:${await freePort()}`);
  const urls = await Promise.all(
    [...gossip].map((address, index) =>
      shell.start(
        here.startMember,
        {
          '/var/lib/timbala': join(directory, `member-${index}`),
          'timbala.key': join(directory, 'timbala.key'),
          '10.0.0.1,10.0.0.2,10.0.0.3': [...gossip].join(','),
        },
        {
          TIMBALA_GOSSIP_BIND_ADDR: address,
          ...(index === 0 ? { TIMBALA_WEB_CONFIG_FILE: join(directory, 'web.yml') } : {}),
        },
      ),
    ),
  );
  const status = await run(
    here.showCluster,
    { 'node-1:9080': new URL(urls[0] ?? '').host },
    { NODE_EXTRA_CA_CERTS: join(directory, 'ca.crt') },
  );
  for (const address of gossip) assert.ok(status.includes(address), status);
});

test('every command in the text of a page is one that the program understands', () => {
  const texts = pages.flatMap(({ text }) =>
    [...text.matchAll(/`timbala (\w+ [^`|]+)`/g)].map(([, words = '']) => words),
  );
  assert.ok(texts.length > 2);
  for (const text of texts) parseArguments(text.split(' '), {});
});

test('every command of a block is proved, or has a reason why not', () => {
  assert.ok(documented.length > 25);
  const read = (file: string): string => readFileSync(join(repositoryRoot, file), 'utf8');
  for (const [file, beginnings] of Object.entries(elsewhere)) {
    const takes = (beginning: string): boolean =>
      [`'${beginning}'`, `"${beginning}"`].some((each) => read(file).includes(each));
    for (const beginning of beginnings) assert.ok(takes(beginning), `${file} does not run ${beginning}`);
  }
  for (const [beginning, [file, ...texts]] of Object.entries(otherwise)) {
    for (const text of texts)
      assert.ok(read(file).includes(text), `${file} does not run ${beginning}: it lacks ${text}`);
  }
  for (const beginning of Object.keys(unproved)) command(beginning);
  const proved = [
    ...Object.values(here),
    ...clusterBlock.split('\n'),
    ...[...Object.values(elsewhere).flat(), ...Object.keys(otherwise)].map(command),
  ];
  const missing = documented.filter(
    ({ command: line }) =>
      !proved.includes(line) && !Object.keys(unproved).some((beginning) => line.startsWith(beginning)),
  );
  assert.deepEqual(missing, [], 'run these commands in a test of this file, or name their test or the reason above');
});
