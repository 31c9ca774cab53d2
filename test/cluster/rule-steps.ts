// Rules in a cluster whose members change their versions.
import assert from 'node:assert/strict';
import { until } from '../../src/server/test-node.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import type { Fault } from './faults.ts';
import type { FleetNode } from './fleet.ts';

/** Enough that each node is the first owner of some. */
const groupsCount = 6;

async function setRules({ url }: FleetNode): Promise<string> {
  const documents = Array.from({ length: groupsCount }, (_, index) => ({
    name: `rules/default/n/g${index}`,
    text: `{name: g${index}, interval: 2s, rules: [{record: clock${index}, expr: time()}]}`,
  }));
  const response = await fetch(`${url}/api/v1/documents`, { method: 'POST', body: JSON.stringify({ documents }) });
  return `${response.status} ${await response.text()}`;
}

const step = (name: string, index: number, happen: (node: FleetNode) => Promise<void>): Fault => ({
  name,
  afterMs: 0,
  happen: ({ fleet }) => happen(fleet.node(index)),
});

export const rulesRefused = (index: number): Fault =>
  step('rules beside older members', index, async (node) =>
    assert.match(await setRules(node), /^503 .*must first be upgraded/),
  );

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
