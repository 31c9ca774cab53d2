// Rules in a cluster whose members come, go and change their versions.
import assert from 'node:assert/strict';
import { until } from '../fixtures/server/node.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import type { Fault } from './faults.ts';
import type { FleetNode } from './fleet.ts';

/** Enough that each node is the first owner of some. */
const groupsCount = 6;

const recordingRules = (index: number): string => `{record: clock${index}, expr: time()}`;

export async function setRules(
  { url }: FleetNode,
  namespace = 'n',
  rulesOf = recordingRules,
  interval = '2s',
): Promise<string> {
  const documents = Array.from({ length: groupsCount }, (_, index) => ({
    name: `rules/default/${namespace}/g${index}`,
    text: `{name: g${index}, interval: ${interval}, rules: [${rulesOf(index)}]}`,
  }));
  const response = await fetch(`${url}/api/v1/documents`, { method: 'POST', body: JSON.stringify({ documents }) });
  return `${response.status} ${await response.text()}`;
}

const step = (name: string, index: number, happen: (node: FleetNode) => Promise<void>): Fault => ({
  name,
  afterMs: 0,
  happen: ({ fleet }) => happen(fleet.node(index)),
});

export const rulesSet = (index: number): Fault =>
  step('rules are set', index, async (node) => assert.match(await setRules(node), /^200 /));

/** Every slot until now gets its result, whichever nodes have gone back. */
export const rulesEvaluated = (index: number): Fault =>
  step('rules have missed no slot', index, async ({ url }) => {
    const lastSeconds = Date.now() / 1000 - 30;
    await until(async () => {
      const found = await new PrometheusApi(url).raw('{__name__=~"clock."}[1h]', Date.now());
      const isWhole = (times: readonly number[]): boolean =>
        (times[0] ?? Infinity) < lastSeconds - 10 &&
        (times.at(-1) ?? 0) > lastSeconds &&
        times.every((time, i) => time === (times[0] ?? 0) + 2 * i);
      return found.filter(({ values }) => isWhole(values.map(([time]) => time))).length === groupsCount;
    }, 'each group has a result for each slot');
  });

/** The `activeAt` of each alert that fires, by its name. */
async function firingAt({ url }: FleetNode): Promise<Record<string, string>> {
  type Shown = { labels: { alertname: string }; state: string; activeAt: string };
  const { data } = await new PrometheusApi(url).get<{ alerts: Shown[] }>('alerts', {});
  const firing = data?.alerts.filter(({ state }) => state === 'firing') ?? [];
  return Object.fromEntries(firing.map(({ labels, activeAt }) => [labels.alertname, activeAt]));
}

/** `begin` makes alerts fire: in each group one that lasts, and one that is only kept. `goOn` demands that they are unchanged. */
export function lastingAlerts(): { begin(index: number): Fault; goOn(index: number): Fault } {
  let first: Record<string, string> = {};
  let fromSeconds = 0;
  const allFiring = async (node: FleetNode): Promise<Record<string, string>> => {
    let found = {};
    await until(async () => Object.keys((found = await firingAt(node))).length === 2 * groupsCount, 'all alerts fire');
    return found;
  };
  return {
    begin: (index) =>
      step('alerts begin to fire', index, async (node) => {
        // Rules are evaluated for 30 s ago.
        fromSeconds = Math.round(Date.now() / 1000) - 15;
        const brief = `vector(time()) < ${fromSeconds}`;
        const rulesOf = (group: number): string =>
          `{alert: Lasting${group}, expr: vector(1), for: 2s}, {alert: Kept${group}, expr: ${brief}, keep_firing_for: 1h}`;
        assert.match(await setRules(node, 'alerts', rulesOf, '5s'), /^200 /);
        // Until then, owners that have begun with different slots may still disagree.
        await until(() => Date.now() / 1000 - 30 > fromSeconds, 'the brief condition has ended');
        first = await allFiring(node);
      }),
    goOn: (index) =>
      step('the alerts fire since the same time', index, async (node) => {
        const api = new PrometheusApi(node.url);
        const lastSeconds = Date.now() / 1000 - 30;
        const stored = (): ReturnType<typeof api.raw> => api.raw('ALERTS_FOR_STATE[1h]', Date.now());
        await until(async () => {
          const current = (await stored()).filter(({ values }) => (values.at(-1)?.[0] ?? 0) > lastSeconds);
          return current.length === 2 * groupsCount;
        }, 'each alert has been evaluated again');
        for (const { metric, values } of await stored()) {
          const name = metric['alertname'] ?? '';
          const sinceSeconds = new Set(values.filter(([time]) => time > fromSeconds).map(([, value]) => Number(value)));
          assert.deepEqual([...sinceSeconds], [Date.parse(first[name] ?? '') / 1000], name);
        }
        assert.deepEqual(await allFiring(node), first);
      }),
  };
}
