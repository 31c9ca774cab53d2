// A real node with files of the Prometheus Operator, some of whose authors mean harm. test/day/operator.ts has the cluster.
import assert from 'node:assert/strict';
import { globSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { test } from 'node:test';
import type { ProblemsPage, ShownJob, TargetsPage } from '../../src/api/index.ts';
import { oneSample, postWrite, writeBody } from '../fixtures/server/node.ts';
import { dataAt, eventually, scratchFolder, serve, textType } from '../scrape/support.ts';
import { startTimbala } from '../support/servers.ts';
import { generatedYaml, mountConfig, mountVolume, ruleFileName } from './support.ts';

const problemsAt = async (url: string): Promise<string> =>
  (await dataAt<ProblemsPage>(url, 'status/problems')).problems.map(({ what }) => what).join('\n');

test('generated jobs and rules run, stay within their bounds, and outlast a start without their file', async (t) => {
  const directory = scratchFolder();
  const folder = join(directory, 'operator');
  const keyFile = join(directory, 'key');
  const requests = new Set<string>();
  let alertLabels: unknown;
  const address = await serve(t, (request, response) => {
    requests.add(`${request.url} ${JSON.stringify(request.headers)}`);
    if (request.method === 'POST')
      void json(request).then((alerts) => (alertLabels = (alerts as { labels: object }[])[0]?.labels));
    response.writeHead(200, textType).end('m 1\nescaping{__tenant__="bank"} 1\n');
  });
  const fixed = { static_configs: [{ targets: [address] }] };
  const job = (name: string, more = {}) => ({
    job_name: `probe/shop/${name}`,
    metrics_path: `/${name}`,
    ...fixed,
    ...more,
  });
  // The name only appears when the step runs.
  const toBank = [{ target_label: '__tenant__$1', replacement: 'bank' }];
  writeFileSync(keyFile, 'hush');
  mountConfig(
    folder,
    generatedYaml({
      global: {
        scrape_interval: '100ms',
        evaluation_interval: '1s',
        rule_query_offset: '0s',
        external_labels: { prometheus: 'p', replica: '$(POD_NAME)' },
      },
      rule_files: ['/etc/prometheus/rules/any/*.yaml'],
      scrape_configs: [
        job('good'),
        job('clash'),
        job('late', { bearer_token_file: '/etc/prometheus/secrets/a/token' }),
        job('thief', { bearer_token_file: keyFile }),
        job('consul', { consul_sd_configs: [{ server: address }] }),
        job('proxy', { static_configs: [{ targets: ['behind.invalid'] }], proxy_from_environment: true }),
        job('tenant', { relabel_configs: toBank }),
        job('series', { metric_relabel_configs: toBank, honor_labels: true }),
        job('cloud', { ec2_sd_configs: [] }),
      ],
      storage: { tsdb: { retention: { time: '10d' } } },
      timbala: { limits: { series: 1 } },
      remote_write: [{ url: `http://${address}` }],
      alerting: { alertmanagers: [fixed] },
    }),
  );
  const rules = [
    { alert: 'Seen', expr: 'count(m) > 0' },
    { record: 'escaping', expr: 'vector(1)', labels: { __tenant__: 'bank' } },
  ];
  mountVolume(join(folder, 'rules'), { [ruleFileName('shop-a')]: generatedYaml({ groups: [{ name: 'g', rules }] }) });
  const start = async (prometheus_operator: string | null) => {
    const config = JSON.stringify({
      timbala: { prometheus_operator },
      scrape_configs: [job('clash', { metrics_path: '/own' })],
    });
    const environment = { CONSUL_HTTP_TOKEN: 'hush', HTTP_PROXY: `http://user:hush@${address}`, NO_PROXY: 'none' };
    const started = await startTimbala({ directory, config, environment, extraArguments: ['--scrape=on'] });
    t.after(() => started.kill());
    return started;
  };
  const asked = (): string => [...requests].join('\n');

  let node = await start(folder);
  await eventually(() => assert.deepEqual(alertLabels, { alertname: 'Seen', prometheus: 'p' }));
  mountVolume(join(folder, 'secrets/a'), { token: 'mounted' });
  for (const wanted of [/late .*Bearer mounted/, /behind.invalid\/proxy/, /v1\/catalog/, /\/series/])
    await eventually(() => assert.match(asked(), wanted));
  await eventually(async () => {
    const [thief] = (await dataAt<TargetsPage>(node.url, 'targets?scrapePool=probe/shop/thief')).activeTargets;
    assert.match(`${thief?.scrapeInterval} ${thief?.lastError}`, /^1s .*is forbidden/);
  });
  assert.doesNotMatch(asked(), /hush|proxy-authorization|\/thief|\/tenant|\/clash/);
  const up = { __name__: 'up', instance: address, job: 'probe/shop/good' };
  assert.deepEqual(await dataAt(node.url, 'series?match[]=up{job="probe/shop/good"}'), [up]);
  assert.match(await (await fetch(`${node.url}/federate?match[]=m`)).text(), /prometheus="p"/);
  const metrics = await (await fetch(`${node.url}/metrics`)).text();
  assert.match(metrics, /timbala_operator_object_rejected\{kind="Probe",object="shop\/cloud"\} 1/);
  assert.doesNotMatch(JSON.stringify(await dataAt(node.url, 'status/limits')), /"tenant":"bank"/);
  assert.match((await dataAt<{ storageRetention: string }>(node.url, 'status/runtimeinfo')).storageRetention, /y$/);
  const jobs = await dataAt<ShownJob[]>(node.url, 'status/jobs');
  assert.deepEqual(
    jobs.flatMap(({ name, isRejected }) => (isRejected ? name : [])),
    ['Probe shop/thief', 'Probe shop/cloud'],
  );
  const problems = await problemsAt(node.url);
  for (const wanted of [/Probe shop\/cloud is left out/, /shop\/tenant .*can't set __tenant__/, /has remoteWrite/])
    assert.match(problems, wanted);
  assert.doesNotMatch(problems, /twice/);
  await postWrite(node.url, writeBody([oneSample({ ...up, prometheus: 'p', replica: 'first' }, Date.now(), 1)]));
  await eventually(async () => assert.match(await problemsAt(node.url), /sums count them twice/));
  assert.ok((await fetch(`${node.url}/api/v1/admin/tsdb/snapshot`, { method: 'POST' })).ok);
  const modes = () => globSync(join(directory, '**/generated-config')).map((path) => statSync(path).mode & 0o777);
  assert.deepEqual(modes(), [0o600]);

  await node.kill();
  for (const name of ['config', 'rules']) mountVolume(join(folder, name), {});
  requests.clear();
  node = await start(folder);
  await eventually(() => assert.match(asked(), /\/good/));
  assert.match(await problemsAt(node.url), /Operator can't be used: .*prometheus.yaml.gz can't be read/);
  assert.equal((await dataAt<unknown[]>(node.url, 'documents')).length, 1);
  assert.match(JSON.stringify(await dataAt(node.url, 'alertmanagers')), /api\/v2/);

  await node.stop();
  node = await start(null);
  await eventually(async () => assert.deepEqual([await dataAt(node.url, 'documents'), modes()], [[], []]));
});

test('a large file of the node itself is parsed by a worker, with its lines, and the files that it names are watched', async (t) => {
  const directory = scratchFolder();
  const file = join(directory, 'large.yml');
  const more = join(directory, 'more.yml');
  const jobs = Array.from({ length: 300 }, (_, index) => ({ job_name: `${index}`.padEnd(250, 'x') }));
  writeFileSync(file, generatedYaml({ scrape_configs: jobs, scrape_config_files: [more], global: { wrong: 1 } }));
  writeFileSync(more, 'scrape_configs: []');
  const node = await startTimbala({ directory, extraArguments: ['--scrape=on', `--config-file=${file}`] });
  t.after(() => node.kill());
  assert.match(await problemsAt(node.url), /large.yml, line 305: global.wrong/);
  assert.match(await (await fetch(`${node.url}/metrics`)).text(), /thread="config"/);
  writeFileSync(more, 'scrape_configs: [{job_name: a, scheme: ftp}]');
  await eventually(async () => assert.match(await problemsAt(node.url), /more.yml, line 1: job a: scheme/));
  writeFileSync(more, 'scrape_configs: [{job_name: a}]');
  await eventually(async () => assert.equal((await dataAt<ShownJob[]>(node.url, 'status/jobs')).length, 301));
});
