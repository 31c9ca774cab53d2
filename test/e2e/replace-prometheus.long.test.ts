// Walks docs/operating/replace-prometheus.md, there and back: pastes each of its blocks into bash, and edits the configuration as its text
// says. Two Prometheus servers, their bucket and Alertmanager are real. Each test continues where the one before it has ended.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { after, before, suite, test } from 'node:test';
import { SimDisk } from '../../sim/disk.ts';
import { dayMs, hourMs, secondMs } from '../../src/base/index.ts';
import { NodeDisk, openObjectStore } from '../../src/node/index.ts';
import type { Disk } from '../../src/ports/index.ts';
import { floatChunk, putBlock, type TestSample, upload } from '../fixtures/import/sources.ts';
import { until } from '../fixtures/server/node.ts';
import { startAlertmanager, type TestAlertmanager, withoutAlertmanager } from '../rules/alertmanager.ts';
import { Scratch } from '../rules/support.ts';
import { blocksOf, pages, replacingPage } from '../support/documented-commands.ts';
import { freeAddress, freePort } from '../support/ports.ts';
import type { ServerProcess } from '../support/processes.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { type S3Server, startS3Server, withoutS3 } from '../support/s3-server.ts';
import { findPrometheus, programOf, repositoryRoot, startPrometheus } from '../support/servers.ts';
import { Terminal } from '../support/terminal.ts';

const prometheus = findPrometheus(2);
const skip = withoutS3 || withoutAlertmanager || (!prometheus && 'SKIPPED, NOT PROVED: no prometheus');
const unread = blocksOf(pages.find(({ file }) => file === replacingPage)?.text ?? '', 'sh');
const next = (): string => unread.shift() ?? assert.fail('the page has no further block');

const scratch = new Scratch();
const exporter = createServer((_, response) =>
  response.setHeader('content-type', 'text/plain').end('queue_length 10\n'),
);
await once(exporter.listen(0, '127.0.0.1'), 'listening');
after(() => exporter.close());
const ofTarget = { job: 'shop', instance: `127.0.0.1:${(exporter.address() as AddressInfo).port}` };
const nodeAddress = await freeAddress();
const ports = [await freePort(), await freePort()];
const timbala = new PrometheusApi(`http://${nodeAddress}`);
const firstServer = new PrometheusApi(`http://127.0.0.1:${ports[0]}`);
const replicas = ['a', 'b'];
const directoryOf = (replica: string): string => join(scratch.directory, replica, 'data');

const beganMs = Math.floor(Date.now() / secondMs) * secondMs;
const backupMs = beganMs - 6 * hourMs;
const rules = [
  { record: 'job:queue_length:sum', expr: 'sum by (job) (queue_length)' },
  { record: 'job:backups:count1d', expr: 'sum by (job) (count_over_time(backup_success[1d]))' },
  { alert: 'BackupMissing', expr: 'absent_over_time(backup_success[25h])' },
  { alert: 'Watchdog', expr: 'vector(1)' },
];

/** What one server has stored in some time. The servers scrape at different moments, and evaluate at the same. */
function putHistory(disk: Disk, replica: string, startMs: number, endMs: number, meta: object): void {
  const chunksOf = (value: number, lateMs: number) => {
    const timesMs = Array.from({ length: (endMs - startMs) / 5000 }, (_, i) => startMs + 5000 * i + lateMs);
    const samples = timesMs.map((timeMs): TestSample => [timeMs, value]);
    return Array.from({ length: Math.ceil(samples.length / 120) }, (_, i) =>
      floatChunk(samples.slice(120 * i, 120 * (i + 1))),
    );
  };
  const lateMs = replica === 'a' ? 100 : 2300;
  const backups =
    endMs > backupMs ? [[{ __name__: 'backup_success', job: 'backup' }, floatChunk([[backupMs, 1]])] as const] : [];
  const series = [
    ...backups,
    [{ __name__: 'job:backups:count1d', job: 'backup' }, ...chunksOf(1, 0)],
    [{ __name__: 'job:queue_length:sum', job: 'shop' }, ...chunksOf(10, 0)],
    [{ __name__: 'queue_length', ...ofTarget }, ...chunksOf(10, lateMs)],
    [{ __name__: 'up', ...ofTarget }, ...chunksOf(1, lateMs)],
  ] as const;
  putBlock(disk, { startMs, endMs, series, meta: { version: 1, compaction: { level: 1 }, ...meta } });
}

async function valuesOf(api: PrometheusApi, query: string, timeMs = Date.now()): Promise<string[]> {
  const { data } = await api.query({ query, timeMs }).catch(() => ({ data: undefined }));
  return data?.resultType === 'vector' ? data.result.map(({ value }) => value[1]) : [];
}

const untilResult = (api: PrometheusApi, query: string): Promise<void> =>
  until(async () => (await valuesOf(api, query)).length > 0, query);

suite('from a pair with Thanos to Timbala, and back', { skip }, () => {
  let s3: S3Server;
  let alertmanager: TestAlertmanager;
  let terminal: Terminal;
  let servers: ServerProcess[] = [];
  let stoppedMs = 0;

  function configOf(externalLabels: object, ...restored: string[]): string {
    const sections = {
      rule_files: [scratch.write('rules.yml', { groups: [{ name: 'shop', rules }] })],
      alerting: {
        alertmanagers: [alertmanager.entry],
        alert_relabel_configs: [{ action: 'labeldrop', regex: 'replica' }],
      },
    };
    return JSON.stringify({
      global: {
        scrape_interval: '2s',
        evaluation_interval: '2s',
        external_labels: { cluster: 'eu', ...externalLabels },
      },
      scrape_configs: [{ job_name: 'shop', static_configs: [{ targets: [ofTarget.instance] }] }],
      ...Object.fromEntries(Object.entries(sections).filter(([name]) => restored.includes(name))),
    });
  }

  const startServer = (replica: string, index: number): Promise<ServerProcess> =>
    startPrometheus({
      binary: prometheus?.path ?? '',
      directory: join(scratch.directory, replica),
      port: ports[index] as number,
      config: configOf({ replica }, 'rule_files', 'alerting'),
    });

  /** Every sum of the last `daysCount` days is 10, each metric is one series, and only the watchdog has been notified, once. */
  async function assertAllIsRight(daysCount: number, ...metrics: string[]): Promise<void> {
    for (const metric of metrics) {
      for (const range of ['10m:1s', ...(daysCount > 0 ? [`${daysCount}d:7m`] : [])]) {
        const extremes = ['min', 'max'].map((name) => valuesOf(timbala, `${name}_over_time(sum(${metric})[${range}])`));
        assert.deepEqual((await Promise.all(extremes)).flat(), ['10', '10'], `${metric} over ${range}`);
      }
      assert.deepEqual(await valuesOf(timbala, `count(count_over_time(${metric}[9d]))`), ['1'], metric);
    }
    assert.deepEqual(
      alertmanager.notified.map(({ status, labels }) => [status, labels]),
      [['firing', { alertname: 'Watchdog', cluster: 'eu' }]],
    );
  }

  before(async () => {
    [s3, alertmanager] = await Promise.all([startS3Server(['thanos']), startAlertmanager(scratch)]);
    const bucket = new SimDisk();
    for (const replica of replicas) {
      mkdirSync(directoryOf(replica), { recursive: true });
      putHistory(new NodeDisk(directoryOf(replica)), replica, beganMs - dayMs, beganMs, {});
      putHistory(bucket, replica, beganMs - 2 * dayMs, beganMs - 3 * hourMs, {
        thanos: { labels: { cluster: 'eu', replica } },
      });
    }
    Object.assign(process.env, s3.environment);
    await upload(bucket, await openObjectStore({ url: 's3://thanos', endpoint: s3.endpoint }, 'write'));
    servers = await Promise.all(replicas.map(startServer));
    terminal = new Terminal(
      scratch.directory,
      { TIMBALA_HTTP_BIND_ADDR: nodeAddress, TIMBALA_HTTP_ADDR: nodeAddress },
      {
        '/mnt/prometheus-a': directoryOf('a'),
        '/mnt/prometheus-b': directoryOf('b'),
        'https://s3.example': s3.endpoint,
        'prometheus-a:9090': `127.0.0.1:${ports[0]}`,
        'localhost:9080': nodeAddress,
      },
    );
    await terminal.paste(`alias timbala="'${programOf(repositoryRoot).join("' '")}'"`);
    await until(() => alertmanager.notified.length > 0, 'the pair sends its watchdog');
  });

  after(async () => {
    terminal.close();
    await Promise.all([s3.stop(), alertmanager.stop(), ...servers.map((server) => server.kill())]);
  });

  test('the node scrapes', async () => {
    scratch.write('prometheus.yml', configOf({}));
    await terminal.paste(next());
    await untilResult(timbala, 'queue_length offset 2s');
    await assertAllIsRight(0, 'queue_length');
  });

  test('the history continues its series, and the bucket is refused without its flag', async () => {
    const block = next();
    const forgetful = `${block.trim().split('\n').at(-1)?.replace(' --label=cluster=', '')} || true`;
    assert.match(await terminal.paste(forgetful), /LABELS_DIFFER[^]*add --label=cluster= to leave it out/);
    assert.doesNotMatch(await terminal.paste(block), /Warning/);
    assert.deepEqual(await valuesOf(timbala, 'sum(queue_length)', beganMs - 1.9 * dayMs), ['10']);
    await assertAllIsRight(2, 'queue_length', 'job:queue_length:sum');
  });

  test('rules see the history, and page nobody', async () => {
    scratch.write('prometheus.yml', configOf({}, 'rule_files'));
    await untilResult(timbala, 'ALERTS{alertname="Watchdog",__replica__=""}');
    await terminal.paste(next());
    assert.deepEqual(await valuesOf(timbala, 'min_over_time(job:backups:count1d{__replica__=""}[1h])'), ['1']);
    assert.deepEqual(await valuesOf(timbala, 'count_over_time(ALERTS{alertname="BackupMissing"}[1h])'), []);
    await assertAllIsRight(2, 'queue_length', 'job:queue_length:sum');
  });

  test('the comparison finds no difference', async () => {
    const page = await terminal.paste(next());
    assert.match(page, /^Equal: every series of 5 metrics/m);
    assert.match(page, /^Equal: new samples in every series of \d+ metrics, and 4 healthy rules/m);
  });

  test('Timbala pages in the place of the pair', async () => {
    scratch.write('prometheus.yml', configOf({}, 'rule_files', 'alerting'));
    const sent = async () =>
      /^timbala_notifications_sent_total\S* [1-9]/m.test(await (await fetch(`${timbala.url}/metrics`)).text());
    await until(sent, 'Timbala sends the watchdog');
    await Promise.all(servers.map((server) => server.kill()));
    stoppedMs = Date.now();
    await untilResult(timbala, `timestamp(job:queue_length:sum) > ${stoppedMs / secondMs + 10}`);
    await assertAllIsRight(2, 'queue_length', 'job:queue_length:sum');
  });

  test('Prometheus gets the time that it has missed', async () => {
    const [start, end] = [stoppedMs, Date.now()].map((timeMs) => new Date(timeMs).toISOString());
    servers = [await startServer('a', 0)];
    scratch.write('prometheus.yml', configOf({}, 'rule_files'));
    await terminal.paste(next().replace(/--start=\S+ --end=\S+/, `--start=${start} --end=${end}`));
    const inGap = () => valuesOf(firstServer, 'sum(min_over_time(queue_length[8s]))', stoppedMs + 9 * secondMs);
    await until(async () => (await inGap()).length > 0, 'Prometheus loads the blocks');
    assert.deepEqual(await inGap(), ['10']);
    await assertAllIsRight(2, 'queue_length');
    assert.deepEqual(unread, []);
    assert.doesNotMatch(readFileSync(join(scratch.directory, 'timbala.log'), 'utf8'), /"level":"error"/);
  });
});
