// What Activity shows of the queries in a pool with scripted workers, and how an operator cancels one.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gib } from '../../base/index.ts';
import { queriesActiveMax } from '../common/bounds.ts';
import { planMemory } from '../common/memory-plan.ts';
import { QueryProgress } from './progress.ts';
import { bodyText, newPool, request, settle } from '../../../test/fixtures/server/scripted-pool.ts';

test('running and waiting queries are listed with their progress and user', async () => {
  const { pool, workers, clock } = newPool();
  const headers = { 'user-agent': 'Grafana/12.0', 'x-dashboard-uid': 'shop' };
  const running = pool.answer(request(undefined, 'query=up%7Ba%3D%22b%22%7D&start=5&step=1m', headers), 'query_range');
  const waiting = pool.answer(request(undefined, 'match[]=a&match[]=b'), 'series');
  await settle();
  const { call } = workers.all[0]?.calls[0] ?? assert.fail('no call');
  await clock.advance(250);
  const progress = new QueryProgress(call.progress);
  progress.start(clock.nowMs());
  progress.countRead(40);
  progress.countRead(2);
  progress.publish();
  await clock.advance(1500);
  const { activeCount, waitingCount, queries } = pool.watched.active();
  assert.deepEqual([activeCount, waitingCount], [1, 1]);
  const [{ id = '', ...first } = {}, second] = queries;
  assert.match(id, /^\w+-1$/);
  assert.deepEqual(first, {
    state: 'running',
    endpoint: 'query_range',
    params: { query: 'up{a="b"}', start: '5', step: '1m' },
    startTime: '1970-01-01T00:00:01.000Z',
    execQueueTime: 0.25,
    waitTime: { concurrency: 0, memory: 0, worker: 0.25 },
    evalTotalTime: 1.5,
    samplesRead: 42,
    httpRequest: { clientIP: '127.0.0.1', headers: { 'User-Agent': 'Grafana/12.0', 'X-Dashboard-Uid': 'shop' } },
  });
  assert.deepEqual([second?.state, second?.params], ['waiting', { 'match[]': ['a', 'b'] }]);
  for (const { answer } of workers.all[0]?.calls ?? []) answer({});
  await Promise.all([running, waiting]);
  assert.deepEqual(pool.watched.active(), { activeCount: 0, waitingCount: 0, queries: [] });
  // The second query never reached a worker, so it says nothing about its expression.
  const { queries: top } = pool.watched.top();
  assert.deepEqual(
    top.map(({ endpoint, count, errors, evalTotalTime }) => [endpoint, count, errors, evalTotalTime]),
    [['query_range', 1, 0, 1.5]],
  );
});

test('Activity says what a query waits for, and its worker is told what it has waited for', async () => {
  const { pool, workers, clock } = newPool({ ...planMemory(16 * gib, 2), queriesActiveMax: 1, queryWorkersMax: 1 });
  for (const _ of [1, 2, 3]) void pool.answer(request(), 'query');
  const waitsOf = async (passedMs: number) => {
    await clock.advance(0);
    await clock.advance(passedMs);
    const { waitingFor, waitTime } = pool.watched.active().queries.at(-1) ?? assert.fail('no query');
    return { waitingFor, ...waitTime };
  };
  assert.deepEqual(await waitsOf(1000), { waitingFor: 'concurrency', concurrency: 1, memory: 0, worker: 0 });
  const { calls } = workers.all[0] ?? assert.fail('no worker');
  calls[0]?.answer({});
  await settle();
  // This retry has the reservation, so the next one waits for it.
  calls[1]?.refuse();
  assert.deepEqual(await waitsOf(500), { waitingFor: 'worker', concurrency: 1, memory: 0, worker: 0.5 });
  const [last, retried] = [3, 2].map((id) => calls.findLast(({ call }) => call.id === id));
  last?.refuse();
  assert.deepEqual(await waitsOf(2000), { waitingFor: 'memory', concurrency: 1, memory: 2.5, worker: 0 });
  retried?.answer({});
  assert.deepEqual(await waitsOf(250), { waitingFor: 'worker', concurrency: 1, memory: 2.5, worker: 0.25 });
  assert.deepEqual(calls.at(-1)?.call.waitedMs, { concurrency: 1000, memory: 2500, worker: 0 });
});

test('if an operator cancels a query, its client learns so, whether it ran or waited', async () => {
  const { pool, workers } = newPool();
  const running = Array.from({ length: queriesActiveMax }, () => pool.answer(request(), 'query'));
  const waiting = pool.answer(request(), 'query');
  await settle();
  const ids = pool.watched.active().queries.map(({ id }) => id);
  const by = { clientIP: '127.0.0.1', headers: {} };
  assert.equal(pool.watched.end(ids.at(-1) ?? '', by), true);
  assert.match(
    await bodyText(await waiting),
    /"errorType":"canceled","error":"QUERY_ENDED: somebody has canceled this query/,
  );
  assert.equal(pool.watched.end(ids.at(-1) ?? '', by), false);

  const calls = workers.all.flatMap((worker) => worker.calls);
  const find = (id = ''): (typeof calls)[number] =>
    calls.find(({ call }) => id.endsWith(`-${call.id}`)) ?? assert.fail(`no call of ${id}`);
  const ended = find(ids[0]);
  assert.equal(pool.watched.end(ids[0] ?? '', by), true);
  assert.equal(new QueryProgress(ended.call.progress).isCancelled, true);
  assert.equal(pool.watched.active().queries[0]?.state, 'ending');
  ended.answer({ status: 499, error: { type: 'canceled', message: 'query was canceled in expression evaluation' } });
  const answer = await running[0];
  assert.equal(answer?.status, 499);
  assert.match(answer ? await bodyText(answer) : '', /QUERY_ENDED/);

  // Too late: the query has its answer already.
  assert.equal(pool.watched.end(ids[1] ?? '', by), true);
  find(ids[1]).answer({});
  assert.equal((await running[1])?.status, 200);
  for (const { answer: reply } of calls) reply({});
  await Promise.all(running);
});
