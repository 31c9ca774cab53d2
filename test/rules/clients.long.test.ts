// The clients of Mimir's API against a whole node. None of them runs here: the requests, and what each needs in an answer, are those of
// their sources. Grafana: pkg/services/ngalert/api and the alerting pages. mimirtool: pkg/mimirtool. Alloy: mimir.rules.kubernetes.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { parse } from 'yaml';
import * as z from 'zod';
import { minuteMs } from '../../src/base/index.ts';
import { startTestNode, type TestNode, until } from '../fixtures/server/node.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { groupsAt, promtool, Scratch, withoutPromtool } from './support.ts';

const scratch = new Scratch();
let running: TestNode;
before(async () => {
  scratch.write('rules/shop.yml', { groups: [{ name: 'filed', rules: [{ record: 'filed', expr: '1' }] }] });
  running = await startTestNode(undefined, { 'config-file': scratch.write('node.yml', { rule_files: ['rules/*'] }) });
  await running.node.ready;
  await until(async () => (await groupsAt(running.url)).length === 1, 'the file is in force');
});
after(() => running.node.close());

interface Answer {
  readonly status: number;
  readonly type: string;
  readonly text: string;
}

/** None of the clients names the type of a body. */
async function send(method: string, target: string, body?: string, headers = {}): Promise<Answer> {
  const bytes = body === undefined ? null : Buffer.from(body);
  const answer = await fetch(running.url + target, { method, headers, body: bytes });
  return { status: answer.status, type: answer.headers.get('content-type') ?? '', text: await answer.text() };
}

/** Go leaves more characters of a path as they are than JavaScript does. */
const pathOf = (names: readonly string[]): string =>
  names
    .map((name) => `/${encodeURIComponent(name).replaceAll(/%(?:24|26|2B|3A|3D|40)/g, decodeURIComponent)}`)
    .join('');

/** `names`: the namespace and the group, as far as the request has them. */
function grafana(method: string, names: readonly string[], body?: string): Promise<Answer> {
  const query = new URLSearchParams({ subtype: 'mimir' });
  for (const [i, name] of names.entries()) if (/[/\\]/.test(name)) query.set(i === 0 ? 'namespace' : 'group', name);
  return send(method, `/config/v1/rules${pathOf(names)}?${query}`, body);
}

/** Alloy sends the same. mimirtool insists on a tenant, also where there are none. */
const mimirtool = (method: string, names: readonly string[], body?: string): Promise<Answer> =>
  send(method, `/prometheus/config/v1/rules${pathOf(names)}`, body, { 'x-scope-orgid': 'default' });

const read = (text: string): Record<string, unknown> => parse(text, { merge: true, maxAliasCount: -1 });

/** A group with only these keys. */
const groupWith = (keys: string): z.ZodType =>
  z.partialRecord(z.enum(`name interval query_offset limit rules ${keys}`.split(' ')), z.unknown());

/** Grafana fails at another type, and at a key that it does not know. */
async function shownInGrafana(...names: string[]): Promise<unknown> {
  const { status, type, text } = await grafana('GET', names);
  assert.deepEqual([status, type.includes('yaml')], [200, true], text);
  const group = groupWith('evaluation_delay source_tenants');
  return (names.length === 2 ? group : z.record(z.string(), z.array(group))).parse(read(text));
}

/** As Go prints it. */
const groupText = (name: string, more = ''): string => `name: ${JSON.stringify(name)}
interval: 1m
rules:
    - alert: Down
      expr: |-
        up
          == 0
      for: 5m
      keep_firing_for: 1m30s
      labels:
        page: "true"
      annotations:
        summary: '{{ $labels.job }} is down'
${more}`;

test('Grafana finds that it may edit rules', async () => {
  const { data } = JSON.parse((await send('GET', '/api/v1/status/buildinfo')).text);
  assert.equal(data.features.ruler_config_api, 'true');
  // It takes a 404 without these words for a ruler that is turned off.
  const probe = await grafana('GET', ['test', 'test']);
  const namespace = await grafana('GET', ['test']);
  assert.match(`${probe.status} ${probe.text}`, /^404 .*group does not exist/);
  assert.match(`${namespace.status} ${namespace.text}`, /^404 .*no rule groups found/);
});

test('Grafana saves, shows and deletes groups, whatever their names', async () => {
  for (const name of ['plain', 'team/a b+c', String.raw`c:\ü&x=%2F;?#`, 'long'.repeat(63)]) {
    for (const group of [name, 'second']) {
      const { status, type, text } = await grafana('POST', [name], groupText(group));
      assert.deepEqual([status, type.includes('json'), JSON.parse(text).status], [202, true, 'success'], text);
    }
    assert.deepEqual(await shownInGrafana(name, name), read(groupText(name)));
    assert.equal((await grafana('DELETE', [name, name])).status, 202);
    assert.deepEqual(await shownInGrafana(name), { [name]: [read(groupText('second'))] });
    assert.equal((await grafana('DELETE', [name])).status, 202);
    assert.equal((await grafana('GET', [name])).status, 404);
  }
});

test('Grafana shows the groups of files, and is told where to change them', async () => {
  assert.deepEqual(await shownInGrafana('rules/shop.yml', 'filed'), {
    name: 'filed',
    rules: [{ record: 'filed', expr: '1' }],
  });
  const { status, text } = await grafana('POST', ['rules/shop.yml'], groupText('filed'));
  assert.match(`${status} ${text}`, /^409 .*comes from --config-file/);
});

test('a parameter that says something else than the path deletes nothing', async () => {
  await grafana('POST', ['kept'], groupText('g'));
  for (const target of ['kept?group=other', 'kept/g?namespace=other', 'kept/g?group=g&group=h', 'kept?dry_run=1']) {
    const { status, text } = await send('DELETE', `/config/v1/rules/${target}&subtype=mimir`);
    assert.match(`${status} ${text}`, /^400 .*parameter.*nothing was changed/);
  }
  assert.equal((await grafana('DELETE', ['kept', 'g'])).status, 202);
});

test('Grafana gets the labels of a group in its rules, and saving them changes no rule', async () => {
  const labels = { site: '$& north\n\n  - and: south\n', team: 'all' };
  const rules = [
    { record: 'a', expr: '1' },
    { alert: 'B', expr: 'a', labels: { team: 'own' }, annotations: { text: 'x\nlabels:\n  - y\n' } },
    { alert: 'C', expr: 'a', annotations: { labels: 'z' } },
  ];
  const groups = [
    { name: 'empty', labels, rules: [] },
    { name: 'g', labels, rules },
  ];
  for (const group of groups) await mimirtool('POST', ['labelled'], JSON.stringify(group));
  assert.deepEqual(read((await mimirtool('GET', ['labelled'])).text), { labelled: groups });
  const expected = { name: 'g', rules: rules.map((rule) => ({ ...rule, labels: { ...labels, ...rule.labels } })) };
  const all = (await shownInGrafana()) as Record<string, unknown>;
  assert.deepEqual(all['labelled'], [{ name: 'empty', rules: [] }, expected]);
  const evaluated = async (): Promise<unknown> =>
    (await groupsAt(running.url, { file: 'labelled' }))[0]?.rules.map((rule) => rule.labels);
  const wanted = expected.rules.map((rule) => rule.labels);
  assert.deepEqual(await evaluated(), wanted);
  const saved = await grafana('POST', ['labelled'], JSON.stringify(await shownInGrafana('labelled', 'g')));
  assert.deepEqual([saved.status, await evaluated()], [202, wanted]);
});

test('Grafana finds the state of a group by the filters of Mimir, and pages through all', async () => {
  for (const namespace of ['x/1', 'x/2']) for (const name of 'gh') await grafana('POST', [namespace], groupText(name));
  const found = async (parameters: object): Promise<string[]> =>
    (await groupsAt(running.url, parameters)).map(({ file, name }) => `${file} ${name}`);
  // After a change it waits until this agrees with the group, which it then looks for by its name alone.
  const check = { file: 'x/2', rule_group: 'g', limit_alerts: '0', exclude_alerts: 'true' };
  assert.deepEqual(await found(check), ['x/2 g']);
  assert.deepEqual(await found({ ...check, rule_name: 'Other' }), []);
  assert.deepEqual(await found({ ...check, 'file[]': 'x/1' }), ['x/1 g']);
  await grafana('DELETE', ['x/2', 'g']);
  assert.deepEqual(await found(check), []);
  const paged: string[] = [];
  for (let token: string | undefined = ''; token !== undefined;) {
    const path: string = `/api/v1/rules?group_limit=2&group_next_token=${token}`;
    const { data } = JSON.parse((await send('GET', path)).text);
    paged.push(...data.groups.map(({ file, name }: Record<string, string>) => `${file} ${name}`));
    token = data.groupNextToken;
  }
  assert.deepEqual(paged, await found({}));
});

test('a sync of mimirtool or Alloy reads back what it wrote, and only the usual keys are stored', async () => {
  const namespace = `alloy/monitoring/${'kube-prometheus-stack-'.repeat(4)}rules/0f3c5e7a-9b1d-4f60-82a4-c6e8f0b2d4e6`;
  const settings = [
    '',
    'evaluation_delay: 2m\n',
    'query_offset: 0s\nlimit: 9\n',
    'query_offset: 1h\nevaluation_delay: 1h\n',
  ];
  const texts = settings.map((more, i) => groupText(`g${i}`, more));
  assert.equal((await mimirtool('GET', [namespace, 'g0'])).status, 404);
  const answers = await Promise.all(texts.map((text) => mimirtool('POST', [namespace], text)));
  assert.deepEqual(new Set(answers.map(({ status }) => status)), new Set([202]));
  assert.deepEqual(read((await mimirtool('GET', [])).text)[namespace], texts.map(read));
  for (const [i, text] of texts.entries()) {
    const name = `rules/default/${encodeURIComponent(namespace)}/g${i}`;
    const stored = (await new PrometheusApi(running.url).get<{ text: string }>('documents', { name })).data?.text ?? '';
    groupWith('labels').parse(read(stored));
    assert.equal(read(stored)['query_offset'], [undefined, '2m', '0s', '1h'][i]);
    // A restore stores that text again.
    const again = await send('POST', '/api/v1/documents', JSON.stringify({ documents: [{ name, text: stored }] }));
    assert.deepEqual(JSON.parse(again.text).data, { added: [], changed: [], removed: [] });
    assert.deepEqual(read((await mimirtool('GET', [namespace, `g${i}`])).text), read(text));
    assert.equal((await mimirtool('DELETE', [namespace, `g${i}`])).status, 202);
  }
  assert.equal(read((await mimirtool('GET', [])).text)[namespace], undefined);
});

test('a group is evaluated for the time that evaluation_delay says', async () => {
  const more = { evaluation_delay: '10m', source_tenants: [], align_evaluation_time_on_interval: false };
  const group = { name: 'g', interval: '1s', ...more, rules: [{ record: 'delayed', expr: '1' }] };
  assert.equal((await mimirtool('POST', ['delayed'], JSON.stringify(group))).status, 202);
  const isAt = async (agoMs: number): Promise<boolean> => {
    const { data } = await new PrometheusApi(running.url).query({ query: 'delayed', timeMs: Date.now() - agoMs });
    return data?.resultType === 'vector' && data.result.length > 0;
  };
  await until(() => isAt(10 * minuteMs), 'there is a result for ten minutes ago');
  assert.equal(await isAt(0), false);
});

test('what a node would not do as Mimir does is refused, with a remedy', async () => {
  for (const [more, expected] of [
    [
      'source_tenants:\n    - other\n',
      /line 14: .*source_tenants: a group reads only the series of its own tenant; remove/,
    ],
    ['align_evaluation_time_on_interval: true\n', /line 14: .*none can be aligned; remove/],
    ['evaluation_delay: 1m\nquery_offset: 0s\n', /line 14: .*evaluation_delay: .*different value; remove one/],
  ] as const) {
    const { status, text } = await mimirtool('POST', ['refused'], groupText('g', more));
    assert.equal(status, 400);
    assert.match(text, expected);
  }
  assert.equal((await mimirtool('GET', ['refused'])).status, 404);
});

test("Go's parser of YAML reads every text back as it was sent", { skip: withoutPromtool }, async () => {
  const texts = [
    '\tone\ntwo',
    '\n\tone',
    ' \n',
    ' one\n two\n',
    'a\u2028b',
    'a\x85b',
    'a\x7f\x90\ufeff\uffffb',
    '<<',
    'null',
  ];
  const annotations = Object.fromEntries(
    [...texts.entries()].flatMap(([i, text]) => [
      [`a${i}`, text],
      [text, 'name'],
    ]),
  );
  const rule = { alert: 'A', expr: '\tvector(1)\n', annotations };
  const group = {
    name: 'g',
    labels: { site: 'north' },
    rules: [rule, { ...rule, alert: 'B', labels: { site: 'south' } }],
  };
  const escaped = (content: unknown): string =>
    JSON.stringify(content).replaceAll(/[^ -~]/g, (found) => `\\u${found.charCodeAt(0).toString(16).padStart(4, '0')}`);
  const expected = Object.entries({ A: 'north', B: 'south' }).map(([alertname, site]) => ({
    eval_time: '0m',
    alertname,
    exp_alerts: [{ exp_labels: { site }, exp_annotations: annotations }],
  }));
  // The list of this namespace is a rule file, which promtool reads with the parser of the clients.
  assert.equal((await mimirtool('POST', ['groups'], escaped(group))).status, 202);
  const unitTest = scratch.write(
    'test.yml',
    escaped({ rule_files: ['read.yml'], tests: [{ alert_rule_test: expected }] }),
  );
  for (const client of [mimirtool, grafana]) {
    scratch.write('read.yml', (await client('GET', ['groups'])).text);
    const { isSuccess, output } = await promtool('test', 'rules', unitTest);
    assert.ok(isSuccess, output);
  }
  await mimirtool('POST', ['a\u2028\x90b'], groupText('g'));
  assert.match((await mimirtool('GET', [])).text, /^"a\\u2028\\u0090b":$/m);
});
