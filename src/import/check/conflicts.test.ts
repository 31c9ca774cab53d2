import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Labels } from '../../model/index.ts';
import { ReplicaLabels } from '../../promql/index.ts';
import { parseSelector } from '../../promql/parse/index.ts';
import { conflictsOf, relativesOf } from './conflicts.ts';

const hidden = ReplicaLabels.withPods();
const instance = 'resource-0123456789abcdef';

const pairs: readonly (readonly [ours: object, theirs: object, conflicts: string])[] = [
  [{}, {}, ''],
  [{ site: 'eu' }, { site: 'us' }, ''],
  [{ site: 'eu' }, { env: 'prod' }, ''],
  [{}, { site: 'eu' }, 'labels node {site="eu"}'],
  [{ site: 'eu' }, {}, 'labels import {site="eu"}'],
  [{ le: '1' }, { le: '1.0' }, 'spelling node {le="1.0"}'],
  [{ le: '1' }, { le: '10.0' }, ''],
  [{ quantile: '1' }, { quantile: '1.0', site: 'eu' }, 'labels node {site="eu"}; spelling node {quantile="1.0"}'],
  [{}, { replica: 'a' }, 'replica node {replica="a"}'],
  [{ __ha_replica__: 'a' }, { __ha_replica__: 'b' }, 'replica node {__ha_replica__="b"}'],
  [{ prometheus_replica: 'main-' }, { prometheus_replica: 'main-shard-1-' }, ''],
  [{}, { instance }, `otlp node {instance="${instance}"}`],
  [{}, { instance: 'web-1' }, ''],
  [{ instance }, {}, `otlp import {instance="${instance}"}`],
  [{ instance: 'a' }, { instance: 'a', __temporality__: 'delta' }, 'otlp node {__temporality__="delta"}'],
];

test('one series in two forms is a conflict, which the selector of its relatives finds, and another value of a label is none', () => {
  for (const [ours, theirs, expected] of pairs) {
    const [example, stored] = [ours, theirs].map((own) => Labels.of({ __name__: 'load', job: 'shop', ...own })) as [
      Labels,
      Labels,
    ];
    const found = conflictsOf(example, stored, hidden).map(
      ({ kind, side, differing }) => `${kind} ${side} ${differing}`,
    );
    assert.equal(found.join('; '), expected, `${example} beside ${stored}`);
    if (expected !== '')
      assert.ok(parseSelector(relativesOf(example, hidden)).every((each) => each.matchesLabels(stored)));
  }
});
