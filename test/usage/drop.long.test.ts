// The rule that the Cardinality page prints, applied to a real node.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { parse, stringify } from 'yaml';
import { KubernetesSite, rulesLayout } from '../../bench/load/kubernetes-site.ts';
import type { UsagePage } from '../../src/api/index.ts';
import { dayMs, hourMs } from '../../src/base/index.ts';
import { Matcher } from '../../src/model/index.ts';
import { type DroppedMetric, limitsWithDrop, relabelText, yamlText } from '../../ui/pages/cardinality/drop-rules.ts';
import { kubePrometheusGroups, kubePrometheusRules } from '../day/ordinary-load.ts';
import { oneSample, postWrite, writeBody } from '../fixtures/server/node.ts';
import { Scratch } from '../rules/support.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { type ServerOptions, startTimbala } from '../support/servers.ts';
import { Client, webConfig } from '../tenants/support.ts';
import { sendUntilAccepted } from '../view/targets.ts';
import { Calendar } from './calendar.ts';

const scratch = new Scratch();
const limitsText = (metrics: readonly DroppedMetric[], areTenantsOn: boolean): string =>
  yamlText({ timbala: { limits: limitsWithDrop({}, metrics, areTenantsOn) } });

async function start(t: TestContext, name: string, options: Omit<ServerOptions, 'directory'>): Promise<string> {
  const node = await startTimbala({ directory: join(scratch.directory, name), ...options });
  t.after(() => node.kill());
  return node.url;
}

test('names stay text, and the rule drops them for their tenant only', async (t) => {
  const dropped = ['a.b', 'x|y', "it's", 'say "\\n"', '(a+', 'line\nbreak\u2028\u0085', '[z]: #{1}', '温度$'];
  const kept = ['axb', 'x', 'aa', 'z'];
  const rows = dropped.map((metric) => ({ tenant: 'shop', metric }));
  const extraArguments = [`--web-config-file=${scratch.write('web.yml', webConfig)}`];
  const url = await start(t, 'names', { config: limitsText(rows, true), extraArguments });
  for (const [tenant, expected] of Object.entries({ shop: kept, search: [...dropped, ...kept] })) {
    const client = new Client(url, tenant as 'shop');
    for (const __name__ of [...dropped, ...kept]) await client.write({ __name__ }, 1);
    const { data } = (await (await client.fetch('/api/v1/label/__name__/values')).json()) as { data: string[] };
    assert.deepEqual(data.sort(), expected.toSorted());
  }
  const [{ regex }] = (
    parse(relabelText('metric_relabel_configs', rows, true)) as { metric_relabel_configs: [{ regex: string }] }
  ).metric_relabel_configs;
  assert.deepEqual(
    [...dropped, ...kept].filter((name) => new Matcher('__name__', '=~', regex).matches(name)),
    dropped,
  );
});

test(
  'the rules of kube-prometheus give the same results without the unread metrics',
  { skip: kubePrometheusRules.skip },
  async (t) => {
    const calendar = new Calendar(scratch.directory);
    const groups = Object.values(kubePrometheusGroups()).flat();
    scratch.write('rules.yml', { groups: [] });
    const config = stringify({ rule_files: [join(scratch.directory, 'rules.yml')] });
    const url = await start(t, 'observed', { config, environment: calendar.environmentOf('observed') });
    const fill = async (urls: readonly string[], startMs: number): Promise<number> => {
      const site = new KubernetesSite(1, rulesLayout(0.03), startMs);
      const unused = writeBody([oneSample({ __name__: 'go_goroutines', job: 'kubelet' }, startMs, 1)]);
      for (const body of [unused, ...site.advance(40).map((each) => new Uint8Array(each.body))])
        for (const each of urls) await sendUntilAccepted(() => postWrite(each, body));
      return site.timeMs;
    };
    await fill([url], calendar.nowMs - hourMs);
    await fetch(`${url}/internal/flush`, { method: 'POST' });
    const client = new Client(url);
    do await client.get('status/usage').then(() => calendar.next());
    while (calendar.day < 36);
    await fill([url], calendar.nowMs - hourMs);
    scratch.write('rules.yml', { groups: groups.map((group) => ({ ...group, interval: '100d' })) });
    await fetch(`${url}/-/reload`, { method: 'POST' });
    const { metrics } = await client.data<UsagePage>('status/usage', { unread_days: 30, limit: 1000 });
    t.diagnostic(`unread: ${metrics.map(({ metric }) => metric).join(' ')}`);
    assert.ok(metrics.some(({ metric }) => metric === 'go_goroutines'));

    const urls = [await start(t, 'whole', {}), await start(t, 'lean', { config: limitsText(metrics, false) })];
    const timeMs = await fill(urls, Date.now() - dayMs);
    const resultsOf = (query: string) =>
      Promise.all(urls.map(async (each) => (await new PrometheusApi(each).query({ query, timeMs })).data?.result));
    assert.deepEqual(
      (await resultsOf('last_over_time(go_goroutines[1d])')).map((result) => result?.length),
      [1, 0],
    );
    let foundCount = 0;
    for (const { expr, record, labels } of groups.flatMap(
      ({ rules }) => rules as { expr: string; record?: string; labels?: object }[],
    )) {
      const [whole = [], lean] = (await resultsOf(expr)) as { metric: object; value: [number, string] }[][];
      const sorted = (result = whole): string[] =>
        result.map(({ metric, value }) => JSON.stringify([metric, Number(value[1]).toPrecision(10)])).sort();
      assert.deepEqual(sorted(lean ?? assert.fail(expr)), sorted(), expr);
      if (whole.length > 0) foundCount++;
      // Later rules read what earlier ones have recorded.
      const recorded = whole.map(({ metric, value }) =>
        oneSample({ ...metric, ...labels, __name__: record ?? '' }, timeMs, Number(value[1])),
      );
      for (const each of record && whole.length > 0 ? urls : []) await postWrite(each, writeBody(recorded));
    }
    assert.ok(foundCount >= 20, `only ${foundCount} rules find series`);
  },
);
