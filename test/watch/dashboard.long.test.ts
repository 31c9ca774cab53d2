// The dashboard and the alerts of deploy/ on a cluster of real processes, with the metrics that its nodes store of themselves.
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { minuteMs, secondMs } from '../../src/base/index.ts';
import { oneSample, postWrite, writeBody } from '../fixtures/server/node.ts';
import { encodeWriteRequest, wrapSnappy } from '../../src/wire/index.ts';
import { groupsAt, Scratch, valuesAt } from '../rules/support.ts';
import { LocalCluster } from '../support/local-cluster.ts';
import { freeAddress } from '../support/ports.ts';
import { PrometheusApi, type VectorEntry } from '../support/prometheus-api.ts';
import { repositoryRoot } from '../support/servers.ts';
import { alertMetrics, alerts, alertsPath, dashboard } from './shipped.ts';

const queries = dashboard.panels.flatMap(({ title, targets = [] }) =>
  targets.map(({ expr, legendFormat }) => ({
    title,
    legendFormat,
    query: expr.replaceAll('$instance', '.+').replaceAll('$__rate_interval', '5m'),
  })),
);

let cluster: LocalCluster | undefined;
let api: PrometheusApi;
after(() => cluster?.kill());
const scratch = new Scratch();

before(async () => {
  const config = scratch.write('timbala.yml', {
    global: { evaluation_interval: '5s' },
    rule_files: [alertsPath],
    scrape_configs: [{ job_name: 'absent', static_configs: [{ targets: [await freeAddress()] }] }],
    timbala: { backup: { url: join(scratch.directory, 'backups') } },
  });
  const extraArguments = [`--config-file=${config}`, '--scrape=on'];
  cluster = await LocalCluster.start({ directory: scratch.directory, nodesCount: 3, extraArguments });
  api = new PrometheusApi(cluster.nodes[0]?.url ?? '');
});

async function vectorOf(query: string, timeMs: number): Promise<readonly VectorEntry[]> {
  const { data, error } = await api.query({ query, timeMs });
  if (data?.resultType !== 'vector') assert.fail(`${query}: ${error}`);
  return data.result.toSorted((a, b) => JSON.stringify(a.metric).localeCompare(JSON.stringify(b.metric)));
}

/** Writes and asks until `missing` names nothing: rates need two scrapes. */
async function untilNone(missing: () => Promise<readonly string[]>): Promise<void> {
  for (const endMs = performance.now() + 5 * minuteMs; ; await sleep(3 * secondMs)) {
    await (await postWrite(api.url, writeBody([oneSample({ __name__: 'load' }, Date.now(), 1)]))).text();
    const left = await missing();
    if (left.length === 0) return;
    assert.ok(performance.now() < endMs, left.join('\n'));
  }
}

test('every query of the dashboard returns series, with the labels of its legend', async () => {
  assert.ok(queries.length > 30);
  await untilNone(async () => {
    const missing: string[] = [];
    for (const { title, query, legendFormat } of queries) {
      const names = [...legendFormat.matchAll(/\{\{(\w+)\}\}/g)].map(([, name = '']) => name);
      const found = await vectorOf(query, Date.now());
      const isShown = found.some(({ metric, value }) => value[1] !== 'NaN' && names.every((name) => name in metric));
      if (!isShown) missing.push(`${title}: ${query}`);
    }
    return missing;
  });
});

test('the healthy cluster has the highest tolerance, and evaluates its alerts: only the watchdog fires', async () => {
  await untilNone(async () => {
    const rules = (await groupsAt(api.url)).flatMap((group) => group.rules);
    const unwell = rules.flatMap(({ name, health }) => (health === 'ok' ? [] : `${name} is ${health}`));
    const firing = (await vectorOf('ALERTS{alertstate="firing"}', Date.now())).map(({ metric }) => metric['alertname']);
    const found = [rules.length, ...(await valuesAt(api.url, 'timbala_cluster_tolerance')), ...firing].join();
    return found === `${alerts.length},2,2,2,TimbalaWatchdog` ? unwell : [found];
  });
});

test('every metric of the alerts exists', async () => {
  const exposed = await (await fetch(`${api.url}/metrics`)).text();
  // This cluster has no web file, certificate, bucket, receiver, Alertmanager or Operator. Another member may have evaluated all rules.
  const files = globSync(
    join(
      repositoryRoot,
      'src/server/{access/health,status/certificates,bucket/metrics,rules/metrics,operator/service,forward/*}.ts',
    ),
  );
  const sources = files.map((file) => readFileSync(file, 'utf8')).join('');
  const unknown = [...alertMetrics].filter(
    (name) => !exposed.includes(`TYPE ${name} `) && !sources.includes(`'${name}'`),
  );
  assert.deepEqual(unknown, []);
});

test('the dashboard shows the same if a Prometheus sends the metrics too', async () => {
  const timeMs = Date.now() - 2 * secondMs;
  const answers = (): Promise<unknown> => Promise.all(queries.map(({ query }) => vectorOf(query, timeMs)));
  const stored = (): ReturnType<PrometheusApi['raw']> => api.raw('{job="timbala",prometheus=""}[1h]', timeMs);
  // Again if a late scrape has arrived in between.
  for (let isSettled = false, round = 0; !isSettled; round++) {
    const original = await stored();
    const once = await answers();
    const copy = original.map(({ metric, values }) => ({
      labels: Object.entries({ ...metric, prometheus: `p${round}` }).flat(),
      timestampsMs: values.map(([seconds]) => Math.round(seconds * secondMs)),
      values: Float64Array.from(values, ([, value]) => Number(value)),
    }));
    assert.ok((await postWrite(api.url, wrapSnappy(encodeWriteRequest(copy)))).ok);
    const twice = await answers();
    isSettled = JSON.stringify(await stored()) === JSON.stringify(original);
    if (isSettled) assert.deepEqual(twice, once);
  }
});
