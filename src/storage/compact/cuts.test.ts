import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gib, hourMs, runWithoutPause } from '../../base/index.ts';
import { decodeLabels, encodeLabels, Labels } from '../../model/index.ts';
import { mergeParts, type Part } from '../part/index.ts';
import { partOf } from '../../../test/fixtures/storage/parts.ts';
import { chooseCuts, probeParts, type RangeLimits } from './cuts.ts';

const labelsOf = (series: number): Labels =>
  Labels.of({ __name__: `m${100 + Math.floor(series / 10)}`, series: `${series % 10}` });

/** A part with every `step`th of the series from `first` on, below `end`. */
function holding(first: number, end: number, step = 1): Part {
  const numbers = Array.from({ length: Math.ceil((end - first) / step) }, (_, index) => first + index * step);
  return partOf(
    numbers.map((series) => ({ labels: labelsOf(series), samples: [[0, 1n]] })),
    { startMs: 0, endMs: 2 * hourMs },
  );
}

function cutsOf(parts: readonly Part[], limits: Partial<RangeLimits>, offered: readonly number[] = []): Uint8Array[] {
  const probes = runWithoutPause(probeParts(parts, { rangeSeriesMax: 1000, rangeBytesMax: gib, ...limits }));
  return chooseCuts(
    probes,
    offered.map((series) => encodeLabels(labelsOf(series))),
  );
}

/** The number of series that each range gets. */
function sizesOf(parts: readonly Part[], cuts: readonly Uint8Array[]): number[] {
  return [...cuts, undefined].map((through, index) => {
    const source = mergeParts(parts, { labelRange: { after: cuts[index - 1], through } });
    let count = 0;
    while (source.next()) count++;
    return count;
  });
}

test('a series counts once, however the inputs share the series', () => {
  const inputs = {
    'all have the same': [holding(0, 3600), holding(0, 3600), holding(0, 3600)],
    'each has others': [holding(0, 3600, 3), holding(1, 3600, 3), holding(2, 3600, 3)],
    'they come and go': [holding(0, 2000), holding(1000, 3000), holding(2500, 3600)],
  };
  for (const [what, parts] of Object.entries(inputs)) {
    const sizes = sizesOf(parts, cutsOf(parts, {}));
    const total = sizes.reduce((sum, size) => sum + size, 0);
    assert.deepEqual([sizes.length, total], [4, 3600], what);
    assert.ok(
      sizes.every((size) => size > 850 && size < 950),
      `${what}: ${sizes}`,
    );
  }
});

test('a merge within the limits is not cut, and the bytes of all inputs count', () => {
  const first = holding(0, 900);
  const second = holding(0, 900);
  assert.equal(cutsOf([first, second], {}).length, 0);
  assert.equal(cutsOf([first, second], { rangeBytesMax: 0.8 * first.sizeBytes }).length, 2);
});

test('offered bounds stay; a range that has grown is split, and those that have shrunk are joined', () => {
  const parts = [holding(0, 3600)];
  const sizesWith = (...offered: number[]): number[] => sizesOf(parts, cutsOf(parts, {}, offered));
  assert.deepEqual(sizesWith(699, 1399, 2099, 2799), [700, 700, 700, 700, 800]);
  assert.deepEqual(sizesWith(99, 199, 399, 1199, 1999, 2799), [400, 800, 800, 800, 800]);
  const [first, second = 0, third = 0, ...others] = sizesWith(699, 2099, 2799);
  assert.deepEqual([first, second + third, ...others], [700, 1400, 700, 800]);
  assert.deepEqual(cutsOf([holding(0, 400)], {}, [199]), []);
});

test('a cut keeps the series of a metric together where it can', () => {
  const cuts = cutsOf([holding(0, 3600)], {});
  assert.deepEqual(
    cuts.map((cut) => decodeLabels(cut).get('series') ?? ''),
    ['', '', ''],
  );
});
