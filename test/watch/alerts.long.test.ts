// Each alert of deploy/alerts.yml fires when it should and not otherwise, the same for one copy of the metrics and for two, and links to
// what to do.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { minuteMs } from '../../src/base/index.ts';
import { parseDurationMs } from '../../src/server/index.ts';
import { timbala } from '../backups/support.ts';
import { promtool, Scratch, withoutPromtool } from '../rules/support.ts';
import { repositoryRoot } from '../support/servers.ts';
import { alertCases, instance, type Series } from './alert-cases.ts';
import { alerts, alertsPath, type ShippedAlert } from './shipped.ts';

const watchdog = 'TimbalaWatchdog';
const own = `job="timbala",instance="${instance}"`;
const scraped = `job="monitoring/timbala",instance="${instance}",prometheus="p"`;
const externalUrl = 'https://metrics.example/timbala';
const scratch = new Scratch();

function inputOf(series: Series, copies: readonly string[], minutesCount: number): object[] {
  return Object.entries(series).flatMap(([selector, values]) =>
    copies.map((labels) => ({
      series: selector.includes('{') ? selector.replace('{', `{${labels},`) : `${selector}{${labels}}`,
      values: /^-?[\d.]+$/.test(values) ? `${values}x${minutesCount}` : values,
    })),
  );
}

/** Returns the path of a file in promtool's format. It has only this rule, because some tests take hours of evaluations. */
function unitTestOf(rule: ShippedAlert): string {
  const { alert, annotations } = rule;
  const { labels, bad, good } = alertCases[alert] ?? { labels: {}, bad: {}, good: {} };
  const pendingCount = (parseDurationMs(rule.for ?? '0m') ?? assert.fail(alert)) / minuteMs;
  const minutesCount = pendingCount + 10;
  const summary = annotations.summary.replaceAll(
    /\{\{ \$labels\.(\w+) \}\}/g,
    (_, name: string) => labels[name] ?? assert.fail(`${alert} has no label ${name}`),
  );
  const runbook_url = annotations.runbook_url.replace('{{ $externalURL }}', externalUrl);
  const firing = { exp_labels: { ...labels, ...rule.labels }, exp_annotations: { summary, runbook_url } };
  const at = (minute: number, ...expected: object[]): object => ({
    eval_time: `${minute}m`,
    alertname: alert,
    exp_alerts: expected,
  });
  const tests = [[own], [own, scraped]].flatMap((copies) => {
    const of = (series: Series, ...checks: object[]): object => ({
      name: `${series === bad ? 'bad' : 'good'}, ${copies.length} copies`,
      interval: '1m',
      external_url: externalUrl,
      input_series: inputOf(series, copies, minutesCount),
      alert_rule_test: checks,
    });
    const fires = at(minutesCount, firing);
    return alert === watchdog ? [of(bad, fires)] : [of(bad, at(0), fires), of(good, at(minutesCount))];
  });
  const rules = scratch.write(`${alert}.yml`, { groups: [{ name: 'g', rules: [rule] }] });
  return scratch.write(`${alert}-test.yml`, { rule_files: [rules], tests });
}

const unitTests = alerts.map(unitTestOf);

test('every alert has its case', () => {
  assert.deepEqual(alerts.map(({ alert }) => alert).sort(), [watchdog, ...Object.keys(alertCases)].sort());
});

test('every alert fires in Timbala', async () => {
  await timbala(['rules', 'check', alertsPath]);
  assert.equal((await timbala(['rules', 'test', ...unitTests])).match(/SUCCESS/g)?.length, alerts.length);
});

test('every alert fires in promtool', { skip: withoutPromtool }, async () => {
  for (const words of [
    ['check', 'rules', '--lint-fatal', alertsPath],
    ['test', 'rules', ...unitTests],
  ]) {
    const { isSuccess, output } = await promtool(...words);
    assert.ok(isSuccess, output);
  }
});

test('every alert links to its own section, and no section is left over', () => {
  const page = 'docs/operating/alerts.md';
  const sections = [...readFileSync(join(repositoryRoot, page), 'utf8').matchAll(/^### (\w+)\n\n[^#\n]/gm)];
  assert.deepEqual(
    alerts.map(({ alert, annotations }) => [alert, annotations.runbook_url]),
    sections.map(([, title = '']) => [title, `{{ $externalURL }}/${page}#${title.toLowerCase()}`]),
  );
});
