// Tests how the evaluation of a fragment shares its thread with other work. test/promql/push-down.long.test.ts tests the results.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TimbalaError } from '../../base/index.ts';
import { companionOf, Labels } from '../../model/index.ts';
import { engineKernels } from '../../wasm/index.ts';
import { PromqlEngine } from '../engine.ts';
import { MemoryQueryable } from '../memory-queryable.ts';
import { LimitedQueryControl } from '../query-control.ts';
import type { FragmentRequest, Queryable } from '../queryable.ts';
import { evaluateFragment, type FragmentOptions } from './evaluate-fragment.ts';
import { playedFragments, shareOf } from '../../../test/fixtures/promql/share.ts';
import { loadTestModules } from '../../../test/fixtures/wasm/modules.ts';

const seriesCount = 20;
const timeMs = 1_000_000;
const everything = { fromMs: 0, toMs: 2 * timeMs };

function storage(): MemoryQueryable {
  const queryable = new MemoryQueryable();
  for (let i = 0; i < seriesCount; i++) {
    queryable.append(Labels.of({ __name__: 'm', i: `${i}` }), Float64Array.of(timeMs), Float64Array.of(i));
  }
  return queryable;
}

/** The request that a node sends to others. */
async function requestOf(text: string): Promise<FragmentRequest> {
  let asked: FragmentRequest | undefined;
  const queryable: Queryable = Object.assign(storage(), {
    fragments: playedFragments((request) => void (asked = request)),
  });
  await new PromqlEngine().instantQuery({ text, timeMs }, queryable, new LimitedQueryControl());
  assert(asked, text);
  return asked;
}

for (const text of ['sum(m)', 'topk(2, m)', 'bottomk by (i) (1, m)', 'topk(0, m)']) {
  test(`${text} lets other work use the thread after every series, and stops when it is cancelled`, async () => {
    const { encoded } = await requestOf(text);
    let pausesCount = 0;
    const pause = async (): Promise<void> => {
      pausesCount++;
      await new Promise((resolve) => setImmediate(resolve));
    };
    await evaluateFragment(encoded, everything, shareOf(storage()), new LimitedQueryControl(), { pause });
    assert.equal(pausesCount, seriesCount);

    const limits = new LimitedQueryControl();
    const control = {
      check: () => {
        if (pausesCount >= 3) throw new TimbalaError('READ_CANCELLED', 'enough');
      },
      addSamples: (count: number) => limits.addSamples(count),
      addBytes: (count: number) => limits.addBytes(count),
    };
    pausesCount = 0;
    const ended = evaluateFragment(encoded, everything, shareOf(storage()), control, { pause });
    await assert.rejects(ended, { code: 'READ_CANCELLED' });
    assert.equal(pausesCount, 3);
  });
}

test('fragments that take turns do not share the sums of the kernel', async (t) => {
  const kernels = engineKernels(loadTestModules());
  const fillRows = t.mock.method(kernels.rows, 'fillRows');
  const requests = await Promise.all(['sum by (i) (m)', 'sum(m)', 'sum(-m)'].map(requestOf));
  const answersWith = (options: FragmentOptions): Promise<Uint8Array[]> =>
    Promise.all(
      requests.map(({ encoded }) =>
        evaluateFragment(encoded, everything, shareOf(storage()), new LimitedQueryControl(), options),
      ),
    );
  assert.deepEqual(await answersWith({ kernels, pause: () => Promise.resolve() }), await answersWith({}));
  assert.deepEqual(new Set(fillRows.mock.calls.map(({ arguments: [, , use] }) => use)), new Set(['sums', 'rows']));
});

test('start timestamps do not change aggregations for other nodes', async () => {
  const queryable = storage();
  const labels = companionOf(Labels.of({ __name__: 'm', i: '0' }), 'start');
  queryable.append(labels, Float64Array.of(timeMs), Float64Array.of(1));
  const { encoded } = await requestOf('sum(abs(m))');
  const answerOf = (from: MemoryQueryable): Promise<Uint8Array> =>
    evaluateFragment(encoded, everything, shareOf(from), new LimitedQueryControl());
  assert.deepEqual(await answerOf(queryable), await answerOf(storage()));
});
