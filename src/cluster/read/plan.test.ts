import { windowMs } from '../../base/index.ts';
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { partitionsIn } from './bitmaps.ts';
import type { HeardMarks, PlanInput } from './plan-input.ts';
import { planEverything, PlanMemory, planRead, planWithin, segmentsOf } from './plan.ts';

const none: HeardMarks = new Map();
const marksOf = (windowStartMs: number | undefined, partition: number, confirmed: string[] = []): HeardMarks =>
  new Map([
    [
      windowStartMs,
      {
        lists: Uint16Array.from({ length: partition + 1 }, (_, at) => (at === partition ? 2 : 0)),
        owners: [[], [], confirmed],
      },
    ],
  ]);

const owners = ['a', 'b', 'c'];

function input(heard: Record<string, HeardMarks>, change: Partial<PlanInput> = {}): PlanInput {
  return {
    fromMs: 0,
    toMs: 3 * windowMs - 1,
    partitionsCount: 2,
    heard: new Map(Object.entries(heard)),
    owners: () => owners,
    token: (name) => `${name}/1`,
    rank: () => 0,
    maySpare: false,
    unsparable: new Set(),
    avoided: new Set(),
    ...change,
  };
}

/** "node: partition@from-to" with times in windows. */
function planned(of: PlanInput, plan = planRead(of)): string[] {
  return [...plan.sources].flatMap(([name, segments]) =>
    segments.flatMap(({ fromMs, toMs, partitions }) =>
      [...partitionsIn(partitions)].map(
        (partition) => `${name}: ${partition}@${fromMs / windowMs}-${(toMs + 1) / windowMs}`,
      ),
    ),
  );
}

test('without marks one owner serves everything', () => {
  assert.deepEqual(planned(input({ a: none, b: none, c: none })), ['a: 0@0-3', 'a: 1@0-3']);
  assert.deepEqual(planned(input({ a: none, b: none }, { rank: (name) => (name === 'b' ? 0 : 1) })), [
    'b: 0@0-3',
    'b: 1@0-3',
  ]);
});

test('a marked cell is read from an owner and from the nodes with a mark, only in its window', () => {
  const plan = planned(input({ a: none, b: none, d: marksOf(windowMs, 1) }));
  assert.deepEqual(plan, ['a: 0@0-1', 'a: 1@0-1', 'a: 0@1-2', 'a: 1@1-2', 'a: 0@2-3', 'a: 1@2-3', 'd: 1@1-2']);
});

test('an owner that the mark lists serves the cell alone', () => {
  const plan = planned(input({ a: none, b: none, d: marksOf(windowMs, 1, ['b/1']) }));
  assert.ok(plan.includes('b: 1@1-2'));
  assert.ok(!plan.some((source) => source.startsWith('d')));
});

test('a list under another store of that name does not count', () => {
  const plan = planned(input({ a: none, d: marksOf(windowMs, 1, ['a/0']) }));
  assert.ok(plan.includes('d: 1@1-2'));
});

test("an owner's own mark does not keep it from serving alone, another's does", () => {
  assert.deepEqual(planned(input({ a: marksOf(undefined, 0), b: none })), ['a: 0@0-3', 'a: 1@0-3']);
  const both = planned(input({ a: marksOf(undefined, 0), b: marksOf(undefined, 0) }));
  assert.deepEqual(both, ['a: 0@0-3', 'a: 1@0-3', 'b: 0@0-3']);
});

test('one node with a mark may be skipped, but none that may have the only copy', () => {
  const heard = { a: none, d: marksOf(undefined, 0), e: marksOf(undefined, 0) };
  assert.equal(planned(input(heard)).filter((source) => source.includes(': 0')).length, 3);
  const sparing = planned(input(heard, { maySpare: true }));
  assert.deepEqual(sparing, ['a: 0@0-3', 'a: 1@0-3', 'e: 0@0-3']);
  const both = planned(input(heard, { maySpare: true, unsparable: new Set(['d', 'e']) }));
  assert.equal(both.length, 4);
  // A single one who marks may be the only one heard that has it.
  assert.equal(planned(input({ a: none, d: marksOf(undefined, 0) }, { maySpare: true })).length, 3);
});

test('a node that failed recently is read only if others do not suffice', () => {
  const of = (heard: Record<string, HeardMarks>, avoided: string[], change: Partial<PlanInput> = {}): string =>
    planned(input(heard, { partitionsCount: 1, avoided: new Set(avoided), ...change }))
      .map((source) => source.charAt(0))
      .join('');
  const everyone = { a: none, b: none, c: none };
  assert.equal(of(everyone, ['a']), 'b');
  assert.equal(of(everyone, ['a', 'b', 'c']), 'a');
  assert.equal(of({ ...everyone, d: marksOf(undefined, 0) }, ['a']), 'bd');
  // Alone `a` could serve: rather two that are sound, but not another one that is not.
  assert.equal(of({ ...everyone, d: marksOf(undefined, 0, ['a/1']) }, ['a']), 'bd');
  assert.equal(of({ ...everyone, d: marksOf(undefined, 0, ['a/1']) }, ['a', 'd']), 'a');
  const marked = { a: none, d: marksOf(undefined, 0), e: marksOf(undefined, 0) };
  assert.equal(of(marked, ['e'], { maySpare: true }), 'ad');
  assert.equal(of(marked, ['e'], { maySpare: true, unsparable: new Set(['e']) }), 'ae');
  assert.equal(of(marked, ['e']), 'ade');
});

test('segments cover the range without gap or overlap', () => {
  const heard = new Map([
    ['a', marksOf(windowMs, 0)],
    ['b', marksOf(4 * windowMs, 0)],
  ]);
  for (const [fromMs, toMs] of [
    [0, 6 * windowMs],
    [windowMs + 5, windowMs + 5],
    [1, 2 * windowMs - 1],
  ] as const) {
    for (const vouchedFromMs of [undefined, fromMs - 1, fromMs, fromMs + 1, windowMs + 5, toMs, toMs + 1]) {
      const segments = segmentsOf({ fromMs, toMs, heard, vouchedFromMs });
      assert.equal(segments.at(-1)?.toMs, toMs);
      for (const [index, segment] of segments.entries()) {
        assert.equal(segment.fromMs, (segments[index - 1]?.toMs ?? fromMs - 1) + 1);
        assert.ok(segment.fromMs <= segment.toMs);
        const isVouched = (timeMs: number): boolean => timeMs >= (vouchedFromMs ?? Infinity);
        const ignoresMarks = segment.windowStarts.length === 0;
        assert.deepEqual([isVouched(segment.fromMs), isVouched(segment.toMs)], [ignoresMarks, ignoresMarks]);
      }
    }
  }
});

test('partitions without a heard owner are counted', () => {
  const { ownerlessCount } = planRead(input({ d: none }));
  assert.equal(ownerlessCount, 2);
});

test('everything from everyone asks every heard node for every partition', () => {
  const { sources } = planEverything(input({ a: none, d: none }));
  assert.deepEqual([...sources.keys()], ['a', 'd']);
  for (const [segment] of sources.values())
    assert.deepEqual([...partitionsIn(segment?.partitions ?? new Uint8Array(0))].slice(0, 2), [0, 1]);
});

test('one memory gives what planning anew gives, and follows the marks', () => {
  const memory = new PlanMemory();
  const marks = marksOf(windowMs, 1);
  const before = input({ a: none, b: none, d: marks });
  assert.deepEqual(planRead(before, memory), planRead(before));
  const [first] = planRead(before, memory).sources.get('d') ?? [];
  const [again] = planRead(before, memory).sources.get('d') ?? [];
  assert.equal(again?.partitions, first?.partitions);
  for (const after of [
    input({ a: none, b: none, d: marksOf(windowMs, 0) }),
    input({ a: none, d: marks }),
    input({ a: marks, b: none, d: marks }, { maySpare: true }),
    input({ a: marks, b: none, d: marks }, { maySpare: true, unsparable: new Set(['d']) }),
    input({ a: marks, b: none, d: marks }, { maySpare: true, avoided: new Set(['a']) }),
  ]) {
    assert.deepEqual(planRead(after, memory), planRead(after));
  }
});

test('the last owner of a partition is skipped, whatever its name', () => {
  const heard = { a: marksOf(undefined, 0), b: marksOf(undefined, 0), c: marksOf(undefined, 0) };
  const of = (order: string[]): string[] => [
    ...planRead(input(heard, { partitionsCount: 1, maySpare: true, owners: () => order })).sources.keys(),
  ];
  assert.deepEqual(of(['b', 'a', 'c']), ['a', 'b']);
  assert.deepEqual(of(['b', 'c', 'a']), ['b', 'c']);
});

test('a read of some partitions asks nobody for others', () => {
  const of = input({ a: none, b: none }, { owners: (partition) => (partition === 0 ? ['a'] : ['b']) });
  assert.deepEqual(planned(of), ['a: 0@0-3', 'b: 1@0-3']);
  assert.deepEqual(planned(of, planWithin(planRead(of), Uint8Array.of(2))), ['b: 1@0-3']);
});
