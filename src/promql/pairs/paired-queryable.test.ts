import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Labels, ListFacts, Matcher, withFacts } from '../../model/index.ts';
import { PromqlEngine } from '../engine.ts';
import { BoundedMap, type PairKind } from '../known-selectors.ts';
import { MemoryQueryable } from '../memory-queryable.ts';
import { LimitedQueryControl } from '../query-control.ts';
import type { Queryable } from '../queryable.ts';
import { PairedQueryable } from './paired-queryable.ts';
import { ReplicaLabels } from './replica-labels.ts';

const intervalMs = 15_000;
const scrapesCount = 240;
const control = new LimitedQueryControl();
const engine = new PromqlEngine();

/** Two servers scrape two jobs, with b half a second later. A single server without the label scrapes a third job. */
function storage(): MemoryQueryable {
  const queryable = new MemoryQueryable();
  const add = (labels: Readonly<Record<string, string>>, offsetMs: number, awayFrom = 0, awayTo = 0): void => {
    const steps = Array.from({ length: scrapesCount }, (_, i) => i).filter((i) => i < awayFrom || i >= awayTo);
    const timesMs = Float64Array.from(steps, (i) => i * intervalMs + offsetMs);
    queryable.append(
      Labels.of({ __name__: 'hits_total', ...labels }),
      timesMs,
      timesMs.map((timeMs) => timeMs / 100),
    );
  };
  for (const job of ['x', 'y']) {
    add({ job, __replica__: 'a' }, 0, 100, 130);
    add({ job, __replica__: 'b' }, 500);
  }
  add({ job: 'z' }, 0);
  return queryable;
}

const paired = (inner: Queryable = storage(), known = new BoundedMap<PairKind>()): PairedQueryable =>
  new PairedQueryable(inner, new ReplicaLabels(), known);

async function valuesOf(text: string, queryable: Queryable, timeMs = 120 * intervalMs): Promise<string[]> {
  const { value } = await engine.instantQuery({ text, timeMs }, queryable, control);
  assert.equal(value.kind, 'vector');
  return value.kind === 'vector' ? value.labels.map((labels, i) => `${labels} ${value.values[i]}`) : [];
}

test('queries see one series for all servers, even while one is down', async () => {
  const queryable = paired();
  assert.deepEqual(
    await valuesOf('round(rate(hits_total[5m]))', queryable),
    ['x', 'y', 'z'].map((job) => `{job="${job}"} 10`),
  );
  assert.deepEqual(await valuesOf('round(sum(rate(hits_total[5m])))', queryable), ['{} 30']);
  assert.deepEqual(await valuesOf('count_over_time(hits_total{job="x"}[10m])', queryable, 60 * intervalMs), [
    '{job="x"} 40',
  ]);
});

test('a selector that names the label sees the servers', async () => {
  const found = await valuesOf('count by (__replica__) (hits_total{__replica__=~".+"})', paired(), 60 * intervalMs);
  assert.deepEqual(found, ['{__replica__="a"} 2', '{__replica__="b"} 2']);
});

test('the info metrics of both servers are one, also for the series of a server', async () => {
  const inner = storage();
  for (const replica of ['a', 'b']) {
    const labels = Labels.of({ __name__: 'target_info', job: 'x', version: '1', __replica__: replica });
    // At the same time, so that of two separate series neither would be the newest.
    inner.append(labels, Float64Array.of(0, 600_000), Float64Array.of(1, 1));
  }
  const info = 'info(count by (job) (hits_total{job="x"}))';
  assert.deepEqual(await valuesOf(info, paired(inner), 600_000), ['{job="x", version="1"} 1']);
  const ofServer = 'info(hits_total{__replica__="b"}) * 0';
  assert.deepEqual(await valuesOf(ofServer, paired(inner), 600_000), [
    '{__replica__="b", job="x", version="1"} 0',
    '{__replica__="b", job="y"} 0',
  ]);
});

test('a selector that has found pairs needs only one request in the next query', async () => {
  const inner = storage();
  let selectsCount = 0;
  const counted: Queryable = Object.assign(Object.create(inner), {
    select: (...asked: Parameters<Queryable['select']>) => {
      selectsCount++;
      return inner.select(...asked);
    },
  });
  const known = new BoundedMap<PairKind>();
  for (const expected of [2, 3, 4]) {
    await valuesOf('hits_total', paired(counted, known));
    assert.equal(selectsCount, expected);
  }
});

test('lists of series and label names lack the label, unless a selector names it', async () => {
  const queryable = paired();
  const range = { startMs: 0, endMs: scrapesCount * intervalMs };
  const all = [[new Matcher('__name__', '=', 'hits_total')]];
  const named = [[new Matcher('__replica__', '=', 'a')]];
  const series = async (limit?: number, selectors = all): Promise<string[]> =>
    (await queryable.series({ selectors, ...range, limit }, control)).map((labels) => labels.get('job'));
  assert.deepEqual(await series(), ['x', 'y', 'z']);
  assert.deepEqual(await series(2), ['x', 'y', 'z'], 'copies do not use the limit up');
  assert.deepEqual(await series(undefined, named), ['x', 'y']);
  assert.deepEqual(await queryable.labelNames({ selectors: all, ...range }, control), ['__name__', 'job']);
  const names = await queryable.labelNames({ selectors: named, ...range }, control);
  assert.deepEqual(names, ['__name__', '__replica__', 'job']);
  assert.deepEqual(await queryable.labelValues('__replica__', { selectors: [], ...range }, control), ['a', 'b']);
});

test('a list that storage keeps is united once for each set of replica labels', async (context) => {
  const request = { selectors: [[new Matcher('__name__', '=', 'hits_total')]], startMs: 0, endMs: intervalMs };
  const inner = storage();
  const kept = await inner.series(request, control);
  const facts = new ListFacts();
  inner.series = async () => withFacts(kept, facts);
  const uniting = context.mock.method(ReplicaLabels.prototype, 'shownOf');
  const list = (names: string[]) =>
    new PairedQueryable(inner, new ReplicaLabels(names), new BoundedMap()).series(request, control);
  // A caller owns its list.
  assert.equal((await list([])).splice(0).length, 3);
  assert.equal((await list([])).length, 3);
  assert.equal(uniting.mock.callCount(), 1);
  assert.equal((await list(['job'])).length, 1);
});
