// Rules in a cluster of real processes, with a real Alertmanager. Each test continues the one before.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, suite, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { oneSample, until } from '../fixtures/server/node.ts';
import { post, timbala, urlOf, write } from '../backups/support.ts';
import { LocalCluster, type LocalNode } from '../support/local-cluster.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { startTimbala } from '../support/servers.ts';
import { startAlertmanager, type TestAlertmanager, withoutAlertmanager } from './alertmanager.ts';
import { movingGroups, watchingGroup, watchMove } from './edits/watch.ts';
import { groupsAt, quickGroup, Scratch, valuesAt } from './support.ts';

const scratch = new Scratch();
const odd = '{{ query "up" }} "</b>\\ ü';

suite('rules in five nodes', { skip: withoutAlertmanager }, () => {
  let alertmanager: TestAlertmanager;
  let cluster: LocalCluster;
  const anyUrl = (): string => cluster.running[0]?.url ?? '';
  const setLoad = (value: number): Promise<void> =>
    write(anyUrl(), oneSample({ __name__: 'load', host: odd, secret: 'x' }, Date.now(), value));
  const statuses = (): string => alertmanager.notified.map(({ status }) => status).join();
  const configure = (entry: object): string =>
    scratch.write('prometheus.yml', {
      global: { external_labels: { site: 'north' } },
      rule_files: ['rules.yml'],
      alerting: { alert_relabel_configs: [{ action: 'labeldrop', regex: 'secret' }], alertmanagers: [entry] },
    });

  async function evaluating(): Promise<LocalNode | undefined> {
    const name = (await groupsAt(anyUrl()))[0]?.node;
    return cluster.running.find(({ gossipAddress }) => gossipAddress === name);
  }

  /** The owner of rank 0. On a busy machine it is often late, and the newest slot is then that of another. */
  async function firstOwner(): Promise<LocalNode> {
    const countOf = async ({ url }: LocalNode): Promise<number> => {
      const text = await (await fetch(`${url}/metrics`)).text();
      const total = (name: string): number =>
        Number(new RegExp(`^timbala_rule_${name}_total\\S* (\\d+)`, 'm').exec(text)?.[1]);
      return total('slots') - total('slots_taken_over');
    };
    const earlier = await Promise.all(cluster.running.map(countOf));
    let found: LocalNode | undefined;
    await until(async () => {
      const counts = await Promise.all(cluster.running.map(countOf));
      found = cluster.running.find((_, index) => (counts[index] ?? 0) > (earlier[index] ?? 0));
      return found !== undefined;
    }, 'a node evaluates in its own turn');
    return found ?? assert.fail();
  }

  async function killEvaluating(): Promise<LocalNode> {
    await until(async () => (await evaluating()) !== undefined, 'a running node evaluates');
    const node = (await evaluating()) ?? assert.fail();
    await node.kill();
    return node;
  }

  before(async () => {
    alertmanager = await startAlertmanager(scratch);
    const rules = [
      { record: 'clock', expr: 'time()' },
      { alert: 'High', expr: 'load > 10', for: '2s', annotations: { summary: '{{ $labels.host }} has {{ $value }}' } },
    ];
    scratch.write('rules.yml', { groups: [quickGroup(rules)] });
    const file = configure({ ...alertmanager.entry, basic_auth: { username: 'timbala', password: 'not this one' } });
    cluster = await LocalCluster.start({
      directory: scratch.directory,
      nodesCount: 5,
      extraArguments: [`--config-file=${file}`],
    });
  });

  after(() => Promise.all([alertmanager.stop(), cluster.kill()]));

  test('a wrong password is shown as a problem, and the alert arrives when the file is mended', async () => {
    await setLoad(20);
    const pages = async (): Promise<string> =>
      JSON.stringify(await Promise.all(cluster.nodes.map(({ url }) => new PrometheusApi(url).get('status/node', {}))));
    await until(async () => /Sending to the Alertmanager https:.*401/.test(await pages()), 'the problem is shown');
    assert.doesNotMatch(
      (await pages()) + cluster.nodes.map((node) => node.process.logTail(1e6)).join(),
      /not this one/,
    );
    configure(alertmanager.entry);
    await until(() => statuses() !== '', 'Alertmanager notifies');
    const [{ labels, annotations } = assert.fail()] = alertmanager.notified;
    assert.deepEqual(
      [labels, annotations],
      [{ alertname: 'High', host: odd, site: 'north' }, { summary: `${odd} has 20` }],
    );
  });

  test('one notification for the incident and one for its end, although two evaluating nodes are killed', async () => {
    const since = await valuesAt(anyUrl(), 'ALERTS_FOR_STATE');
    const first = await firstOwner();
    await first.kill();
    await until(async () => (await evaluating()) !== undefined, 'another node evaluates');
    await sleep(4000);
    assert.deepEqual([statuses(), await valuesAt(anyUrl(), 'ALERTS_FOR_STATE')], ['firing', since]);
    await first.spawn();
    await first.ready();
    assert.equal((await firstOwner()).label, first.label);
    await first.kill();
    await setLoad(1);
    await until(() => statuses() !== 'firing', 'Alertmanager notifies');
    await sleep(4000);
    assert.equal(statuses(), 'firing,resolved');
    assert.equal(alertmanager.notified[1]?.annotations['summary'], `${odd} has 20`);
  });

  test('with two nodes away and during a delete, rules go on, and an alert that lacks its result stays', async () => {
    await setLoad(30);
    await until(() => statuses() === 'firing,resolved,firing', 'Alertmanager notifies');
    const second = await killEvaluating();
    await post(anyUrl(), '/api/v1/admin/tsdb/delete_series?match[]=load');
    const sinceSeconds = Date.now() / 1000 + 5;
    await until(
      async () => ((await valuesAt(anyUrl(), 'timestamp(ALERTS)'))[0] ?? 0) > sinceSeconds,
      'a third node evaluates',
    );
    assert.equal(statuses(), 'firing,resolved,firing');
    await second.spawn();
    await second.ready();
  });

  test('each slot has one result', async () => {
    const endMs = Date.now() - 2000;
    const stored = async () => (await new PrometheusApi(anyUrl()).raw('clock[1h]', endMs))[0]?.values ?? assert.fail();
    // On a busy machine an evaluation takes longer than the interval. The slots that it skips are recorded afterwards.
    await until(
      async () => (await stored()).every(([time], i, all) => time === (all[0]?.[0] ?? 0) + i),
      'no slot is left out',
    );
    const values = await stored();
    const first = values[0]?.[0] ?? 0;
    assert.ok(values.length > 15);
    assert.deepEqual(
      values,
      values.map((_, index) => [first + index, String(first + index)]),
    );
  });

  test('a node that was away gets the changes, and a backup has them', async () => {
    const run = (...words: string[]): Promise<string> => timbala([...words, `--http-addr=${anyUrl()}`]);
    await run(
      'config',
      'set',
      'rules/default/api/g',
      scratch.write('g.yml', quickGroup([{ record: 'later', expr: '7' }])),
    );
    const away = cluster.nodes.find(({ isRunning }) => !isRunning) ?? assert.fail();
    await away.spawn();
    await away.ready();
    await until(async () => (await groupsAt(away.url)).length === 2, 'it has both groups');
    const place = join(scratch.directory, 'backups');
    await timbala(['backup', `--to=${place}`, `--http-addr=${urlOf(cluster)}`]);
    const single = await startTimbala({ directory: join(scratch.directory, 'single') });
    after(() => single.kill());
    await timbala(['restore', `--from=${place}`, `--http-addr=${single.url}`]);
    // The files have stayed behind.
    const listed = (await run('config', 'list')).replaceAll(/, from --config-file.*/g, '');
    assert.equal(await timbala(['config', 'list', `--http-addr=${single.url}`]), listed);
    await until(
      async () => (await groupsAt(single.url)).filter(({ rules }) => rules[0]?.health === 'ok').length === 2,
      'it evaluates',
    );
  });

  test('series and alerts go on when their groups get other names, and so other owners', async () => {
    const sync = async (suffix: string): Promise<void> => {
      const groups = [...movingGroups.map((group) => ({ ...group, name: group.name + suffix })), watchingGroup];
      await timbala(['rules', 'sync', scratch.write('shop.yml', { groups }), `--http-addr=${anyUrl()}`]);
    };
    await sync('');
    await watchMove(anyUrl(), () => sync('-renamed'));
  });
});
