// Evaluation of other nodes' fragments, as in the replica worker.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimClock } from '../../../sim/clock.ts';
import { secondMs, TimbalaError } from '../../base/index.ts';
import { type FragmentRequest, LimitedQueryControl, PromqlEngine, type Queryable } from '../../promql/index.ts';
import { playedFragments, shareOf } from '../../../test/fixtures/promql/share.ts';
import { MemoryQueryable } from '../../promql/memory-queryable.ts';
import { fragmentEvaluator } from './fragment-evaluator.ts';

async function requestOf(text: string): Promise<FragmentRequest> {
  let asked: FragmentRequest | undefined;
  const queryable: Queryable = Object.assign(new MemoryQueryable(), {
    fragments: playedFragments((request) => void (asked = request)),
  });
  await new PromqlEngine().instantQuery({ text, timeMs: 1000 }, queryable, new LimitedQueryControl());
  assert(asked);
  return asked;
}

test('a fragment ends when it is cancelled, and when its time is over', async () => {
  const clock = new SimClock(0);
  const { encoded } = await requestOf('sum(m)');
  const range = { fromMs: -secondMs * 3600, toMs: 1000 };
  const evaluate = (check: () => void): Promise<unknown> =>
    fragmentEvaluator(clock)(
      encoded,
      range,
      shareOf(new MemoryQueryable()),
      { check, addBytes: () => undefined },
      10 * secondMs,
    );
  await evaluate(() => undefined);
  const left = (): void => {
    throw new TimbalaError('READ_CANCELLED', 'nobody waits');
  };
  await assert.rejects(evaluate(left), { code: 'READ_CANCELLED' });
  const slow = (): void => void clock.advance(11 * secondMs);
  await assert.rejects(evaluate(slow), { code: 'QUERY_TIMEOUT' });
});
