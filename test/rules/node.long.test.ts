// Rules on a whole node, over HTTP: from files and from the API, with histograms, mistakes, a restart and log-in.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test, type TestContext } from 'node:test';
import { parse } from 'yaml';
import { SimDisk } from '../../sim/disk.ts';
import type { ShownGroup } from '../../src/api/index.ts';
import { dayMs, hourMs, minuteMs, SeededRandom } from '../../src/base/index.ts';
import { countingHistograms } from '../fixtures/model/histograms.ts';
import { oneSample, postWrite, startTestNode, type TestNode, until, writeBody } from '../fixtures/server/node.ts';
import { bytesField } from '../fixtures/wasm/wire-requests.ts';
import { encodeHistogramMessage, encodeLabelFields, wrapSnappy } from '../../src/wire/index.ts';
import { post, timbala } from '../backups/support.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { groupsAt, quickGroup, Scratch, valuesAt } from './support.ts';

const scratch = new Scratch();

async function start(t: TestContext, options = {}, disk = new SimDisk(), clockOffsetMs = 0): Promise<TestNode> {
  const started = await startTestNode(disk, options, undefined, clockOffsetMs);
  t.after(() => started.node.close());
  await started.node.ready;
  return started;
}

const ruler = (url: string, method: string, path: string, group?: unknown, headers = {}): Promise<Response> =>
  fetch(`${url}/prometheus/config/v1/rules${path}`, {
    method,
    headers,
    body: typeof group === 'object' ? JSON.stringify(group) : ((group as string) ?? null),
  });
const reaches = (url: string, query: string, ...expected: number[]): Promise<void> =>
  until(async () => (await valuesAt(url, query)).join() === expected.join(), `${query} is ${expected.join()}`);

test('files are read again when they change, and a mistake leaves the old rules running', async (t) => {
  const config = scratch.write('a/prometheus.yml', 'scrape_configs: []\nrule_files: [rules/*.yml]\n');
  const write = (name: string, ...rules: object[]): string =>
    scratch.write(`a/rules/${name}.yml`, { groups: [quickGroup(rules)] });
  write('one', { record: 'one', expr: '1' }, { record: 'gone', expr: '1' });
  const { url, log } = await start(t, { 'config-file': config });
  await reaches(url, 'one + gone', 2);
  write('two', { record: 'two', expr: 'one +' });
  await until(() => log.lines.some(({ event }) => event === 'config-not-read'), 'the mistake is logged');
  assert.match(JSON.stringify(log.lines), /rules\/two\.yml, line \d+: .*two/);
  assert.match(await (await fetch(`${url}/metrics`)).text(), /^timbala_config_valid 0$/m);
  await reaches(url, `timestamp(one) > bool ${Date.now() / 1000}`, 1);
  await assert.rejects(startTestNode(undefined, { 'config-file': config }), /RULES_INVALID: .*two\.yml, line/);
  write('two', { record: 'two', expr: 'one + 1' });
  write('one', { record: 'one', expr: '5' });
  await reaches(url, 'two', 6);
  await reaches(url, 'gone');
  assert.deepEqual(
    (await groupsAt(url)).map(({ file }) => file),
    ['rules/one.yml', 'rules/two.yml'],
  );
  const refusal = await ruler(url, 'DELETE', '/rules%2Fone.yml');
  assert.deepEqual([refusal.status, /DOCUMENT_FROM_FILE/.test(await refusal.text())], [409, true]);
});

test("Mimir's API keeps names and texts as they are", async (t) => {
  const { url } = await start(t);
  const namespace = 'a/b "c"';
  const name = '<ü>: %2F #';
  const group = {
    name,
    interval: '1m',
    rules: [{ alert: 'A', expr: 'up == 0\n', annotations: { text: ' one\n\n  two: {{ $value }}\n\n' } }],
  };
  const path = `/${encodeURIComponent(namespace)}`;
  const read = async (at: string): Promise<unknown> => parse(await (await ruler(url, 'GET', at)).text());
  assert.deepEqual(await read(''), {});
  for (const each of [group, { ...group, name: 'z' }]) assert.equal((await ruler(url, 'POST', path, each)).status, 202);
  assert.deepEqual(await read(`${path}/${encodeURIComponent(name)}`), group);
  assert.deepEqual(await read(''), { [namespace]: [group, { ...group, name: 'z' }] });
  for (const wrong of ['', '[', { name: 'z', rules: [{ record: 'a', expr: '(' }] }, { ...group, intervall: '1m' }]) {
    assert.equal((await ruler(url, 'POST', path, wrong)).status, 400);
  }
  assert.match(await (await ruler(url, 'POST', path, '#'.repeat(2 ** 20 + 1))).text(), /too large|TOO_LARGE/);
  const statuses: number[] = [];
  for (const at of [`${path}/z`, `${path}/z`, path, path]) statuses.push((await ruler(url, 'DELETE', at)).status);
  assert.deepEqual([statuses, await groupsAt(url)], [[202, 404, 202, 404], []]);
});

test('/api/v1/rules filters and pages as in Prometheus', async (t) => {
  const { url } = await start(t);
  await ruler(
    url,
    'POST',
    '/a',
    quickGroup([
      { record: 'r', expr: '1' },
      { alert: 'A', expr: 'r', labels: { team: 'x' } },
    ]),
  );
  await ruler(url, 'POST', '/b', quickGroup([{ alert: 'B', expr: 'vector(1) + on() {__name__=~"r|ALERTS"}' }]));
  await until(async () => (await groupsAt(url))[1]?.rules[0]?.health === 'err', 'the second group fails');
  const api = new PrometheusApi(url);
  const names = async (parameters: Record<string, string>): Promise<string> =>
    (await groupsAt(url, parameters)).flatMap(({ rules }) => rules.map(({ name }) => name)).join('');
  const filters = [
    {},
    { type: 'alert' },
    { type: 'record' },
    { 'file[]': 'b' },
    { 'rule_name[]': 'A' },
    { 'match[]': '{team="x"}' },
    { group_limit: '1' },
  ];
  assert.deepEqual(await Promise.all(filters.map((each) => names(each as never))), [
    'rAB',
    'AB',
    'r',
    'B',
    'A',
    'A',
    'rA',
  ]);
  const { data } = await api.get<{ groups: ShownGroup[]; groupNextToken: string }>('rules', { group_limit: '1' });
  assert.equal(await names({ group_limit: '1', group_next_token: data?.groupNextToken ?? '' }), 'B');
  const alerts = (await api.get<{ alerts: { labels: object; state: string }[] }>('alerts', {})).data?.alerts;
  assert.deepEqual(
    alerts?.map(({ labels, state }) => [labels, state]),
    [[{ alertname: 'A', team: 'x' }, 'firing']],
  );
  assert.match(
    await (await fetch(`${url}/metrics`)).text(),
    /^timbala_rule_evaluation_failures_total\{rule_namespace="b",rule_group="g"\} [1-9]/m,
  );
});

test('a rule records histograms, and their series ends with the rule', async (t) => {
  const { url } = await start(t);
  const histogram = countingHistograms(new SeededRandom(1), 3, 50).at(-1) ?? assert.fail();
  const message = bytesField(4, encodeHistogramMessage(histogram, Date.now() - minuteMs));
  const series = ['a', 'b'].map((host) =>
    bytesField(
      1,
      Buffer.concat([
        encodeLabelFields([
          ['__name__', 'latency'],
          ['host', host],
        ]),
        message,
      ]),
    ),
  );
  await postWrite(url, wrapSnappy(Buffer.concat(series)));
  await ruler(url, 'POST', '/n', quickGroup([{ record: 'all', expr: 'sum(latency)' }]));
  await reaches(url, 'histogram_count(all)', 2 * histogram.count);
  await reaches(url, 'histogram_quantile(0.9, all) == bool histogram_quantile(0.9, sum(latency))', 1);
  await ruler(url, 'DELETE', '/n');
  await reaches(url, 'histogram_count(all)');
});

test('after a restart the rules are there, `for` goes on, and the missed slots are filled', async (t) => {
  const first = await start(t);
  await ruler(
    first.url,
    'POST',
    '/n',
    quickGroup([
      { record: 'clock', expr: 'time()' },
      { alert: 'A', expr: 'vector(1)', for: '1h' },
    ]),
  );
  await until(async () => (await valuesAt(first.url, 'ALERTS_FOR_STATE')).length > 0, 'the alert is pending');
  const [since = 0] = await valuesAt(first.url, 'ALERTS_FOR_STATE');
  await first.node.close();
  await until(() => Date.now() / 1000 > since + 3, 'some slots have passed');
  const { url } = await start(t, {}, first.disk);
  await reaches(url, `timestamp(ALERTS_FOR_STATE) > bool ${since + 4}`, 1);

  assert.deepEqual(await valuesAt(url, 'max_over_time(ALERTS_FOR_STATE[1m])'), [since]);
  assert.deepEqual(
    await valuesAt(url, 'max_over_time(clock[1m]) - min_over_time(clock[1m]) + 1 - count_over_time(clock[1m])'),
    [0],
  );
});

test('after a restart, the results for single servers of a pair go on, and end one by one', async (t) => {
  const options = { 'replica-labels': 'prometheus_replica' };
  const first = await start(t, options);
  const report = (url: string, server: string, value: number): Promise<Response> =>
    postWrite(url, writeBody([oneSample({ __name__: 'up', prometheus_replica: server }, Date.now(), value)]));
  const expr = 'up{prometheus_replica=~".+"} == 0';
  for (const server of ['a', 'b']) await report(first.url, server, 0);
  await ruler(
    first.url,
    'POST',
    '/n',
    quickGroup([
      { record: 'down', expr },
      { alert: 'A', expr, for: '1h' },
    ]),
  );
  const since = 'ALERTS_FOR_STATE{prometheus_replica="a"}';
  await reaches(first.url, 'count(ALERTS{prometheus_replica=~".+"})', 2);
  await reaches(first.url, 'min(timbala_rule_evaluated)', 2);
  const before = await valuesAt(first.url, since);
  await first.node.close();
  const { url } = await start(t, options, first.disk);
  await report(url, 'b', 1);
  await reaches(url, 'count({__name__=~"down|ALERTS", prometheus_replica=~".+"})', 2);

  assert.deepEqual(await valuesAt(url, since), before);
});

test('with a clock that is far ahead, the results of present and removed rules make no sample expire', async (t) => {
  const nowMs = Date.now();
  const offsetMs = 400 * dayMs;
  const first = await start(t, { retention: '30d' });
  await postWrite(first.url, writeBody([oneSample({ __name__: 'old' }, nowMs - dayMs, 1)]));
  await first.node.close();
  const { url } = await start(t, { retention: '30d' }, first.disk, offsetMs);
  const isKept = async (): Promise<boolean> => {
    for (const path of ['flush', 'compact']) await post(url, `/internal/${path}`);
    return (await valuesAt(url, 'last_over_time(old[2d])')).length > 0;
  };
  for (const record of ['removed', 'present']) {
    await ruler(
      url,
      'POST',
      '/n',
      quickGroup([
        { record, expr: '1' },
        { alert: 'A', expr: 'vector(1)' },
      ]),
    );
    await reaches(url, `${record} offset -400d`, 1);
  }
  assert.equal(await isKept(), true);
  await postWrite(url, writeBody([oneSample({ __name__: 'sent' }, nowMs + offsetMs, 1)]));
  await until(async () => !(await isKept()), "a sender's sample makes it expire");
});

test('a change needs the role rules or admin, and --http-admin=off refuses it', async (t) => {
  const tokens = ['read', 'write', 'rules', 'admin'].map((role) => ({
    name: role,
    sha256: createHash('sha256').update(role).digest('hex'),
    roles: [role],
  }));
  const { url } = await start(t, { 'web-config-file': scratch.write('web.yml', { timbala: { tokens } }) });
  const group = { name: 'g', rules: [] };
  const statuses = await Promise.all(
    tokens.map(async ({ name }) => (await ruler(url, 'POST', '/n', group, { authorization: `Bearer ${name}` })).status),
  );
  assert.deepEqual(statuses, [403, 403, 202, 202]);
  assert.match(
    await (await ruler((await start(t, { 'http-admin': 'off' })).url, 'POST', '/n', group)).text(),
    /http-admin/,
  );
});

test('commands: sync, config, and a backfill that can be repeated and replaced', async (t) => {
  const { url } = await start(t);
  const run = (words: string, status = 0): Promise<string> =>
    timbala([...words.split(' '), `--http-addr=${url}`], status);
  const file = (factor: number): string =>
    scratch.write('object.yml', {
      apiVersion: 'monitoring.coreos.com/v1',
      kind: 'PrometheusRule',
      metadata: { name: 'sums', namespace: 'shop' },
      spec: { groups: [{ name: 'g', rules: [{ record: 'total', expr: `${factor} * sum(sales)` }] }] },
    });
  const startMs = Math.floor(Date.now() / hourMs - 48) * hourMs;
  const samples = Array.from({ length: 62 }, (_, minute) =>
    oneSample({ __name__: 'sales' }, startMs + (minute - 1) * minuteMs, 1),
  );
  await postWrite(url, writeBody(samples));
  const name = 'rules/default/shop%2Fsums/g';
  assert.equal(await run(`rules sync ${file(1)} --dry-run`), `would be added  ${name}\n`);
  assert.equal(await run(`rules sync ${file(1)}`), `added  ${name}\n`);
  assert.match(await run(`rules sync ${scratch.write('empty.yml', '')} --prune`, 1), /is empty/);
  assert.match(await run(`config get ${name}`), /expr: 1 \* sum\(sales\)/);
  const fill = `rules backfill total --start=${new Date(startMs).toISOString()} --end=${new Date(startMs + hourMs - 1).toISOString()}`;
  assert.match(await run(fill), /total: stored 60 samples/);
  assert.equal(await run(`rules sync ${file(0.5)}`), `changed  ${name}\n`);
  assert.match(await run(fill), /total: stored 0 samples/);
  assert.match(await run(`${fill} --replace`, 1), /deletes about 60 samples[^]*add --yes/);
  assert.deepEqual(await valuesAt(url, 'sum_over_time(total[3d])'), [60]);
  await run(`${fill} --replace --yes`);
  assert.deepEqual(await valuesAt(url, 'sum_over_time(total[3d])'), [30]);
  assert.match(await run(`config set global ${scratch.write('global.yml', 'evaluation_interval: soon')}`, 1), /line 1/);
  await run(`config set global ${scratch.write('global.yml', 'evaluation_interval: 15s')}`);
  assert.equal((await groupsAt(url))[0]?.interval, 15);
  await run(`config remove ${name}`);
  assert.equal(await run('config list'), 'global  version 1\n');
});
