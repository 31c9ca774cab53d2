import assert from 'node:assert/strict';
import { test } from 'node:test';
import { noChoices } from '../../test/fixtures/import/sources.ts';
import { Labels } from '../model/index.ts';
import { areaOf } from './area.ts';
import { type LabelChoices, originOf, SeriesLabeller } from './stored-labels.ts';

const pairsIn = (text: string) =>
  Array.from(text.matchAll(/(\S+?)=(\S*)/g), ([, name = '', value = '']) => [name, value] as const);

type Given = Partial<Omit<LabelChoices, 'labels'>> & { readonly flags?: string; readonly isDerived?: boolean };

/** Labels are written as `a=b c=d`. */
function stored(series: string, block: string, { flags = '', isDerived, ...choices }: Given = {}): string {
  const origin = originOf({ ...noChoices, ...choices, labels: pairsIn(flags) }, pairsIn(block), isDerived);
  const labeller = new SeriesLabeller(origin);
  const labels = labeller.of(Labels.of(pairsIn(series)));
  const isInArea = areaOf(origin).every((matcher) => matcher.matchesLabels(labels));
  assert.ok(isInArea || !labeller.isInArea || origin.external.length === 0, 'a piece has only series of its area');
  return labels
    .entries()
    .map((pair) => pair.join('='))
    .join(' ');
}

test("external labels stay, except for Mimir's and Cortex's own, and --label adds what is missing", () => {
  assert.equal(stored('', '__cluster__=a __org_id__=b __compactor_shard_id__=1_of_2'), '__cluster__=a');
  assert.equal(stored('zone=own', 'site=eu', { flags: 'site=us zone=a env=prod' }), 'env=prod site=eu zone=own');
  assert.equal(stored('site=own', 'site=eu'), 'exported_site=own site=eu');
  assert.equal(stored('site=own', 'site=eu', { flags: 'site=' }), 'site=own');
});

test("a block's replica label moves, unless the node knows it or --label gives it a value", () => {
  assert.equal(stored('', 'replica=a', { flags: '__replica__=old' }), '__replica__=a');
  assert.equal(stored('', 'receive_replica=r replica=a'), '__replica__=r/a');
  assert.equal(stored('', 'replica=a', { replicaLabels: ['replica'] }), 'replica=a');
  assert.equal(stored('', 'replica=a', { flags: 'replica=b' }), 'replica=a');
  assert.equal(stored('', 'prometheus_replica=main-shard-1-0'), 'prometheus_replica=main-shard-1-0');
  assert.equal(stored('', 'prometheus_replica=main-0', { flags: 'prometheus_replica=' }), '__replica__=main-0');
  assert.equal(stored('', 'server=a', { flags: 'server=', replicaLabels: ['server'] }), '__replica__=a');
});

test("a series' own label never moves, and two values of a hidden label are joined", () => {
  assert.equal(stored('replica=db-1', 'replica=a'), '__replica__=a replica=db-1');
  assert.equal(stored('replica=a', 'replica=receive-0', { replicaLabels: ['replica'] }), 'replica=a/receive-0');
  assert.equal(stored('__replica__=a', 'receive_replica=receive-0'), '__replica__=a/receive-0');
  assert.equal(
    stored('prometheus_replica=edge-0', 'prometheus_replica=hub-1'),
    '__replica__=hub-1 prometheus_replica=edge-0',
  );
});

test('bounds are spelt as in Prometheus 3 only with the flag', () => {
  assert.equal(stored('le=1', ''), 'le=1');
  const spelt = ['le=1', 'le=+Inf', 'le=1000000', 'quantile=0', 'quantile=high', 'size=1'];
  assert.deepEqual(
    spelt.map((series) => stored(series, '', { normalizesBounds: true })),
    ['le=1.0', 'le=+Inf', 'le=1e+06', 'quantile=0.0', 'quantile=high', 'size=1'],
  );
});

test('the downsampled series of all servers are one copy, and shards stay apart', () => {
  const given = { isDerived: true, replicaLabels: ['server'], flags: '__replica__=old' };
  assert.equal(stored('server=a', 'replica=b site=eu', given), '__replica__=downsampled site=eu');
  assert.equal(
    stored('', 'prometheus_replica=main-shard-1-0', given),
    '__replica__=downsampled prometheus_replica=main-shard-1-',
  );
});
