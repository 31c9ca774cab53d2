// The pool with scripted workers: queries that are many, slow or cancelled, and workers that die.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs, gib, hourMs, minuteMs } from '../../base/index.ts';
import type { ClusterReads } from '../../distributed/index.ts';
import { planMemory } from '../common/memory-plan.ts';
import { queryStuckMs, queryTimeoutMs } from '../../scheduler/index.ts';
import { queriesActiveMax } from '../common/bounds.ts';
import { QueryProgress } from './progress.ts';
import type { QueryCall } from './protocol.ts';
import { bodyText, newPool, request, settle } from '../../../test/fixtures/server/scripted-pool.ts';

test('an answer of one chunk frees its slot at once', async () => {
  const { pool, workers } = newPool();
  const answer = pool.answer(request(), 'query');
  await settle();
  assert.equal(pool.scheduler.activeCount, 1);
  workers.all[0]?.calls[0]?.answer({ headers: { 'content-encoding': 'gzip' } });
  const { status, headers, body } = await answer;
  assert.equal(status, 200);
  assert.equal(headers['content-encoding'], 'gzip');
  assert.ok(body instanceof Uint8Array);
  assert.equal(pool.scheduler.activeCount, 0);
});

test('an answer of several chunks is pulled chunk by chunk, and keeps no slot meanwhile', async () => {
  const { pool, workers } = newPool();
  const answering = pool.answer(request(), 'query');
  await settle();
  const [worker] = workers.all;
  worker?.chunks.push('second', 'third');
  worker?.calls[0]?.answer({ isLast: false });
  const answer = await answering;
  assert.equal(pool.scheduler.activeCount, 0);
  assert.equal(await bodyText(answer), 'firstsecondthird');
  assert.deepEqual(worker?.dropped, []);
});

test('if a client disconnects in the middle of an answer, the worker discards the rest', async () => {
  const { pool, workers } = newPool();
  const answering = pool.answer(request(), 'query');
  await settle();
  const [worker] = workers.all;
  worker?.chunks.push('second', 'third', 'fourth');
  worker?.calls[0]?.answer({ isLast: false });
  const { body } = await answering;
  for await (const part of body as AsyncIterable<Uint8Array>) {
    assert.ok(part.length > 0);
    break;
  }
  await settle();
  assert.deepEqual(worker?.dropped, [worker?.calls[0]?.call.id]);
  assert.equal(pool.scheduler.activeCount, 0);
});

test('if a client disconnects before the answer, its query is cancelled through shared memory', async () => {
  const { pool, workers } = newPool();
  let leave = (): void => {};
  void pool.answer(
    request((callback) => {
      leave = callback;
    }),
    'query',
  );
  await settle();
  const progress = new QueryProgress(workers.all[0]?.calls[0]?.call.progress);
  assert.equal(progress.isCancelled, false);
  leave();
  assert.equal(progress.isCancelled, true);
});

test('queries over the limit wait in order, and one whose client disconnects leaves the queue', async () => {
  const { pool, workers } = newPool();
  const running = Array.from({ length: queriesActiveMax }, () => pool.answer(request(), 'query'));
  await settle();
  let leave = (): void => {};
  const leaving = pool.answer(
    request((callback) => {
      leave = callback;
    }),
    'query',
  );
  const waiting = pool.answer(request(), 'query');
  await settle();
  assert.deepEqual([pool.scheduler.activeCount, pool.scheduler.waitingCount], [queriesActiveMax, 2]);
  leave();
  assert.equal((await leaving).status, 499);
  const calls = workers.all.flatMap((worker) => worker.calls);
  assert.equal(calls.length, queriesActiveMax);
  calls[0]?.answer({});
  await running[0];
  await settle();
  assert.deepEqual([pool.scheduler.activeCount, pool.scheduler.waitingCount], [queriesActiveMax, 0]);
  for (const worker of workers.all) for (const { answer } of worker.calls) answer({});
  assert.equal((await waiting).status, 200);
  await Promise.all(running);
  assert.equal(pool.scheduler.activeCount, 0);
});

/** A query that takes so long makes a further worker start. */
const longMs = 200;

test('rules wait neither for a slot nor for a worker that clients keep busy, and no client gets theirs', async () => {
  const { pool, workers, clock } = newPool();
  const evaluate = (): Promise<unknown> => pool.evaluate([{ text: '1', timeMs: 0 }]);
  await evaluate();
  assert.equal(workers.all.length, 1);
  const answers: Promise<unknown>[] = [];
  while (answers.length <= queriesActiveMax) {
    answers.push(pool.answer(request(), 'query'));
    await settle();
    await clock.advance(longMs);
  }
  await Promise.all(Array.from({ length: queriesActiveMax }, evaluate));
  const answerAll = (): void => workers.all.forEach(({ calls }) => calls.forEach(({ answer }) => answer({})));
  answerAll();
  await settle();
  answerAll();
  await Promise.all(answers);
  assert.deepEqual(
    [workers.all.map(({ rulesCount }) => rulesCount), workers.all[2]?.calls, pool.scheduler.activeCount],
    [[1, 0, queriesActiveMax], [], 0],
  );
});

test('rules do not wait for a worker of their own that a long flush keeps from opening', async () => {
  const { pool, workers, clock } = newPool(planMemory(gib, 2, true));
  const flush = Promise.withResolvers<void>();
  workers.whenOpened = flush.promise;
  void pool.answer(request(), 'query');
  await settle();
  const evaluatedWithin = async (durationMs: number): Promise<number[]> => {
    void pool.evaluate([{ text: '1', timeMs: 0 }]);
    await settle();
    await clock.advance(durationMs);
    await settle();
    return workers.all.map(({ rulesCount }) => rulesCount);
  };
  assert.deepEqual(await evaluatedWithin(3000), [1, 0]);
  assert.deepEqual(await evaluatedWithin(1), [2, 0]);
  flush.resolve();
  assert.deepEqual(await evaluatedWithin(1), [2, 1]);
});

for (const memoryBytes of [gib / 2, gib, 4 * gib]) {
  test(`with ${memoryBytes / gib} GiB, rules that run until their timeout hold up no other rule and no query`, async () => {
    const { pool, workers } = newPool(planMemory(memoryBytes, 2, true));
    for (let i = 0; i < 12; i++) void pool.evaluate([{ text: `heavy ${i}`, timeMs: 0 }], 'shop');
    while (!workers.all.some(({ heavyCount }) => heavyCount > 0)) await settle();
    assert.deepEqual(await pool.evaluate([{ text: 'three seconds', timeMs: 0 }], 'shop'), [{ error: 'done' }]);
    assert.deepEqual(await pool.evaluate([{ text: '1', timeMs: 0 }], 'search'), [{ error: '1' }]);
    void pool.answer(request(), 'query');
    await settle();
    assert.deepEqual(
      workers.all.map(({ heavyCount, calls }) => `${heavyCount} long rules, ${calls.length} queries`),
      ['0 long rules, 1 queries', '1 long rules, 0 queries'],
    );
  });
}

test('short queries and a rule at the same time start no further worker', async () => {
  const { pool, workers, clock } = newPool();
  const answers = [1, 2, 3].map(() => pool.answer(request(), 'query'));
  await settle();
  const rule = pool.evaluate([{ text: '1', timeMs: 0 }]);
  await clock.advance(longMs - 1);
  for (const { answer } of workers.all[0]?.calls ?? []) answer({});
  await Promise.all([...answers, rule]);
  await clock.advance(minuteMs);
  assert.equal(workers.all.length, 1);
});

test('if the first worker stays busy, a second one starts and gets the next query', async () => {
  const { pool, workers, clock } = newPool();
  const answers = [pool.answer(request(), 'query')];
  await settle();
  assert.equal(workers.all.length, 1);
  answers.push(pool.answer(request(), 'query'));
  await settle();
  await clock.advance(longMs);
  await settle();
  assert.equal(workers.all.length, 2);
  answers.push(pool.answer(request(), 'query'));
  await settle();
  assert.deepEqual(
    workers.all.map(({ calls }) => calls.length),
    [2, 1],
  );
  for (const worker of workers.all) for (const { answer } of worker.calls) answer({});
  await Promise.all(answers);
});

test('a query that gets too little memory in a further worker begins again in the first', async () => {
  const { pool, workers, clock } = newPool(planMemory(4 * gib, 16));
  for (const _ of [1, 2]) void pool.answer(request(), 'query');
  await settle();
  await clock.advance(longMs);
  const answer = pool.answer(request(), 'query');
  await settle();
  workers.all[1]?.calls[0]?.refuse();
  await settle();
  assert.deepEqual(
    workers.all.map(({ calls }) => calls.map(({ call }) => call.memoryLimit)),
    [['free', 'free', 'reserved'], ['share']],
  );
  workers.all[0]?.calls[2]?.answer({});
  assert.equal((await answer).status, 200);
  assert.equal(pool.scheduler.activeCount, 2);
});

test('a rule that gets too little memory is repeated', async () => {
  assert.equal((await newPool().pool.evaluate([{ text: 'large', timeMs: 0 }])).length, 1);
  await assert.rejects(newPool().pool.evaluate([{ text: 'huge', timeMs: 0 }]), {
    message: 'RULES_UNAVAILABLE: no memory',
  });
});

test('only a further worker that is idle is lent, and it gets no query and does not end meanwhile', async () => {
  const { pool, workers, clock } = newPool(planMemory(4 * gib, 2, true), {} as ClusterReads);
  const ask = async (): Promise<number[]> => {
    void pool.answer(request(), 'query');
    await settle();
    return workers.all.map(({ calls }) => calls.length);
  };
  const lend = async () => {
    const ticket = pool.scheduler.submit({ kind: 'read', replicaBusyMs: 100 });
    const decision = await ticket.decision;
    return decision.kind === 'start' && decision.worker !== undefined ? ticket : void ticket.end();
  };
  await settle();
  assert.equal(await lend(), undefined);
  await settle();
  const lent = (await lend()) ?? assert.fail('the first attempt has started no worker');
  assert.equal(await lend(), undefined);
  await clock.advance(2 * hourMs);
  assert.deepEqual(
    [await ask(), await ask()],
    [
      [1, 0],
      [2, 0],
    ],
  );
  lent.end();
  assert.deepEqual(await ask(), [2, 1]);
  assert.equal(await lend(), undefined);
});

/** A pool that has just needed its second worker. */
async function withTwoWorkers(memory?: Parameters<typeof newPool>[0]) {
  const made = newPool(memory);
  const { pool, workers, clock } = made;
  const endedIndexes: number[] = [];
  const askTwo = async (durationMs = longMs): Promise<void> => {
    for (const _ of [1, 2]) void pool.answer(request(), 'query');
    await settle();
    await clock.advance(durationMs);
    await settle();
    for (const worker of workers.all) for (const { answer } of worker.calls) answer({});
    await settle();
  };
  await askTwo();
  for (const [index, { handle }] of workers.all.entries()) void handle.ended.then(() => endedIndexes.push(index));
  assert.equal(workers.all.length, 2);
  return { ...made, askTwo, endedIndexes };
}

test('with ample memory a further worker stays for an hour, and it ends as soon as memory is short', async () => {
  const ample = await withTwoWorkers();
  await ample.clock.advance(59 * minuteMs);
  assert.deepEqual(ample.endedIndexes, []);
  await ample.clock.advance(2 * minuteMs);
  assert.deepEqual(ample.endedIndexes, [1]);
  const { clock, usage, endedIndexes } = await withTwoWorkers();
  await clock.advance(20 * minuteMs);
  usage.residentBytes = 13 * gib;
  await clock.advance(10_000);
  assert.deepEqual(endedIndexes, [1]);
});

test('on a small node, a further worker ends after five minutes with only short queries, and the first one stays', async () => {
  const { pool, workers, log, clock, usage, askTwo, endedIndexes } = await withTwoWorkers(planMemory(gib, 2));
  usage.residentBytes = gib / 8;
  await clock.advance(4 * minuteMs);
  await askTwo();
  await clock.advance(4 * minuteMs);
  await askTwo(1);
  assert.equal(endedIndexes.length, 0);
  await clock.advance(minuteMs);
  await settle();
  assert.deepEqual(endedIndexes, [1]);
  await clock.advance(dayMs);
  assert.deepEqual(endedIndexes, [1]);
  assert.deepEqual([pool.respawnsCount, log.lines], [0, []]);
  await askTwo();
  assert.equal(workers.all.length, 3);
});

test('a worker that still waits for the compactor gets no calls while another one is open', async () => {
  const { pool, workers, clock } = newPool();
  await settle();
  const opened = Promise.withResolvers<void>();
  workers.whenOpened = opened.promise;
  const ask = async (): Promise<number[]> => {
    answers.push(pool.answer(request(), 'query'));
    await settle();
    await clock.advance(longMs);
    return workers.all.map(({ calls }) => calls.length);
  };
  const answers: Promise<unknown>[] = [];
  assert.deepEqual([await ask(), await ask(), await ask()], [[1], [2, 0], [3, 0]]);
  opened.resolve();
  await settle();
  assert.deepEqual(await ask(), [3, 1]);
  for (const worker of workers.all) for (const { answer } of worker.calls) answer({});
  await Promise.all(answers);
});

const noHeap = Object.assign(new Error('heap'), { code: 'ERR_WORKER_OUT_OF_MEMORY' });

function markComputing(called: { readonly call: QueryCall } | undefined): void {
  new QueryProgress(called?.call.progress).isComputing = true;
}

test('if a worker runs out of memory, the query that it computed gets 422, and the others run in the next worker', async () => {
  const { pool, workers, log, clock } = newPool();
  const innocent = pool.answer(request(), 'query');
  const guilty = pool.answer(request(), 'query');
  await settle();
  markComputing(workers.all[0]?.calls[1]);
  workers.all[0]?.end(noHeap);
  const answer = await guilty;
  assert.equal(answer.status, 422);
  assert.match(await bodyText(answer), /QUERY_TOO_MUCH_MEMORY: a query took all memory of its worker/);
  assert.equal(log.lines[0]?.event, 'query-worker-died');
  const later = pool.answer(request(), 'query');
  await settle();
  await clock.advance(1000);
  await settle();
  assert.equal(pool.respawnsCount, 1);
  assert.equal(workers.all[1]?.calls.length, 2);
  for (const { answer: reply } of workers.all[1]?.calls ?? []) reply({});
  assert.deepEqual([(await innocent).status, (await later).status], [200, 200]);
  assert.equal(pool.scheduler.activeCount, 0);
});

test('a query under which three workers have died gets 503, and is not blamed', async () => {
  const { pool, workers, clock } = newPool();
  const answering = pool.answer(request(), 'query');
  for (let i = 0; i < 3; i++) {
    await settle();
    workers.all[i]?.end(noHeap);
    await settle();
    await clock.advance(1000);
  }
  assert.match(await bodyText(await answering), /"errorType":"unavailable","error":"QUERY_WORKER_DIED: other queries/);
});

test('a query ends at its own timeout, in the queue and behind another one in its worker', async () => {
  const { pool, workers, clock } = newPool();
  const impatient = (): ReturnType<typeof pool.answer> =>
    pool.answer({ ...request(), queryText: 'timeout=2s' }, 'query');
  const behindOther = impatient();
  const running = Array.from({ length: queriesActiveMax }, () => pool.answer(request(), 'query'));
  await settle();
  const queued = impatient();
  await settle();
  await clock.advance(2000);
  for (const answer of [await behindOther, await queued])
    assert.match(await bodyText(answer), /query timed out in query queue/);
  const [worker] = workers.all;
  assert.ok(new QueryProgress(worker?.calls[0]?.call.progress).isCancelled);
  worker?.calls[0]?.answer({ isLast: false });
  await settle();
  assert.deepEqual(worker?.dropped, [worker?.calls[0]?.call.id]);
  for (const { calls } of workers.all) for (const { answer } of calls) answer({});
  await Promise.all(running);
  assert.equal(pool.scheduler.activeCount, 0);
});

test('a query that waits for too long is answered with 503', async () => {
  const { pool, workers, clock } = newPool();
  const running = Array.from({ length: queriesActiveMax }, () => pool.answer(request(), 'query'));
  await settle();
  const waiting = pool.answer(request(), 'query');
  await settle();
  await clock.advance(queryTimeoutMs);
  const answer = await waiting;
  assert.equal(answer.status, 503);
  assert.match(await bodyText(answer), /"errorType":"timeout","error":"query timed out in query queue"/);
  assert.equal(pool.scheduler.waitingCount, 0);
  for (const worker of workers.all) for (const { answer: reply } of worker.calls) reply({});
  await Promise.all(running);
  await settle();
  assert.equal(pool.scheduler.activeCount, 0);
});

test('a worker that is stuck in a query is replaced after the time limit', async () => {
  const { pool, workers, log, clock } = newPool();
  const answering = pool.answer(request(), 'query');
  await settle();
  await clock.advance(queryTimeoutMs + queryStuckMs);
  const answer = await answering;
  assert.equal(answer.status, 503);
  assert.match(await bodyText(answer), /"errorType":"timeout"/);
  assert.equal(log.lines[0]?.event, 'query-worker-stuck');
  await clock.advance(1000);
  assert.equal(workers.all.length, 2);
});

test('if a worker dies for another reason, its query gets 503 and the reason', async () => {
  const { pool, workers } = newPool();
  const answering = pool.answer(request(), 'query');
  await settle();
  markComputing(workers.all[0]?.calls[0]);
  workers.all[0]?.end(new Error('a trap'));
  const answer = await answering;
  assert.equal(answer.status, 503);
  assert.match(await bodyText(answer), /"errorType":"unavailable","error":"QUERY_WORKER_DIED: a trap"/);
  await pool.close();
});
