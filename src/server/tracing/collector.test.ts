// What becomes of traces after each kind of answer of a collector, in virtual time.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimClock } from '../../../sim/clock.ts';
import { minuteMs, secondMs, Trace } from '../../base/index.ts';
import { SystemRandom } from '../../node/index.ts';
import type { HttpClient, HttpClientAnswer } from '../../ports/index.ts';
import { TestLog } from '../../../test/fixtures/server/node.ts';
import { Collector } from './collector.ts';

/** Collects `tracesCount` traces, and lets ten minutes pass. After the `answers`, the collector accepts everything. */
async function sendTo(answers: readonly (Partial<HttpClientAnswer> | Error)[], tracesCount = 1) {
  const clock = new SimClock(0);
  const log = new TestLog();
  const attempts: { atMs: number; body: string }[] = [];
  const client: HttpClient = {
    lookUp: async () => [],
    async post(_url, _type, body) {
      const answer = answers[attempts.length];
      attempts.push({ atMs: clock.nowMs(), body: String(body) });
      if (answer instanceof Error) throw answer;
      return { status: 200, headers: {}, body: '', ...answer };
    },
  };
  const source = { version: '1', node: () => 'a' };
  const collector = new Collector('http://me:hidden@localhost', source, {
    client,
    clock,
    log,
    random: new SystemRandom(),
    files: { variable: () => undefined },
  });
  const context = { traceId: 'a'.repeat(32), parentId: '', isSampled: true };
  const trace = new Trace(() => 0, 'GET /', context.traceId, 'b'.repeat(16));
  trace.root.begin('evaluate').end();
  for (let i = 0; i < tracesCount; i++) collector.collect({ context, startedMs: 0, trace });
  for (let ms = 0; ms < 10 * minuteMs; ms += secondMs) await clock.advance(secondMs);
  const logged = JSON.stringify(log.lines);
  assert.doesNotMatch(logged, /hidden/);
  return { attempts, logged };
}

test('the same spans are sent again while the collector is busy or away', async () => {
  const { attempts, logged } = await sendTo([...[429, 502, 503, 504].map((status) => ({ status })), new Error('away')]);
  assert.equal(attempts.length, 6);
  assert.equal(new Set(attempts.map(({ body }) => body)).size, 1);
  assert.equal(logged, '[]');
});

test('the next attempt waits for Retry-After, in seconds or as a date', async () => {
  for (const header of ['89', new Date(90 * secondMs).toUTCString()]) {
    const { attempts } = await sendTo([{ status: 503, headers: { 'retry-after': header } }]);
    assert.deepEqual(
      attempts.map(({ atMs }) => Math.round(atMs / (10 * secondMs))),
      [0, 9],
      header,
    );
  }
});

test('traces are dropped and logged after a final refusal, and after minutes of attempts', async () => {
  for (const status of [400, 401, 500]) {
    const { attempts, logged } = await sendTo([{ status }], 2);
    assert.equal(attempts.length, 1);
    assert.match(logged, new RegExp(`traces-not-sent.*"droppedCount":2.*responded with ${status}`));
  }
  const { attempts, logged } = await sendTo(Array.from({ length: 100 }, () => ({ status: 503 })));
  assert.ok(attempts.length > 5 && attempts.length < 30, `${attempts.length} attempts`);
  assert.match(logged, /"droppedCount":1.*responded with 503/);
});

test('spans that an accepting collector rejects are logged, and not sent again', async () => {
  const { attempts, logged } = await sendTo([
    { body: '{"partialSuccess":{"rejectedSpans":"2","errorMessage":"old"}}' },
  ]);
  assert.equal(attempts.length, 1);
  assert.match(logged, /"rejectedSpansCount":2.*old/);
  for (const body of ['{"partialSuccess":{}}', '{}', 'OK']) assert.equal((await sendTo([{ body }])).logged, '[]');
});

test('traces that find no room are logged', async () => {
  assert.match((await sendTo([], 1001)).logged, /"droppedCount":1.*are waiting/);
});
