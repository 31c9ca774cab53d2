import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import * as fc from 'fast-check';
import { dayMs, gib, hourMs, mib, minuteMs } from '../../base/index.ts';
import { encodeLabels, Labels } from '../../model/index.ts';
import type { PartEntry } from '../manifest/manifest-edit.ts';
import { cutsRange, hullOfRanges, type LabelRange } from '../part/index.ts';
import { alignedWindow, catalogWindow, catalogWindows } from '../windows.ts';
import { type MergePlan, planMerges, type PlanOptions, sizeOf } from './plan.ts';
import { LargeNode } from '../../../test/fixtures/storage/large-node.ts';

const nowMs = Date.UTC(2026, 10, 24, 7, 30);
let lastId = 0;

function part(timeMs: number, level: number, sizeBytes = mib): PartEntry {
  const { startMs, endMs } = alignedWindow(timeMs, level);
  const counts = { seriesCount: 1, samplesCount: 1, sizeBytes, tombstoneSeq: 0 };
  return { id: ++lastId, level, startMs, endMs, minTimeMs: startMs, maxTimeMs: endMs - 1, ...counts };
}

const ranges = new WeakMap<PartEntry, LabelRange>();
const rangeOf = (of: PartEntry): LabelRange => ranges.get(of) ?? {};
const bound = (name: string): Uint8Array => encodeLabels(Labels.of({ __name__: name }));

/** A part for each range that these bounds make. */
function cut(whole: PartEntry, bounds: readonly Uint8Array[], hull: LabelRange = {}): PartEntry[] {
  return [...bounds, hull.through].map((through, index) => {
    const own = { ...whole, id: ++lastId, sizeBytes: Math.floor(whole.sizeBytes / (bounds.length + 1)) };
    ranges.set(own, { after: bounds[index - 1] ?? hull.after, through });
    return own;
  });
}

function plans(parts: readonly PartEntry[], options: Partial<PlanOptions> = {}): MergePlan[] {
  return planMerges({ parts, rangeOf, nowMs, eager: false, mustRewrite: () => false, bytesMax: 32 * gib, ...options });
}

/** The inputs of the first merge. */
function plan(parts: readonly PartEntry[], options: Partial<PlanOptions> = {}): number[] | undefined {
  return plans(parts, options)[0]?.inputs.map(({ id }) => id);
}

/** Merges until the planner has nothing left to do, with cuts at all bounds that it offers. Returns the remaining parts. */
function mergeAll(parts: readonly PartEntry[], options: Partial<PlanOptions> = {}): { left: PartEntry[] } {
  const left = [...parts];
  for (let merges = 0; ; merges++) {
    assert.ok(merges < 1000, 'planning comes to an end');
    const decided = plans(left, options);
    if (decided.length === 0) return { left };
    for (const { inputs, window, bounds } of decided) {
      assert.ok(sizeOf(inputs) <= (options.bytesMax ?? 32 * gib));
      assert.ok(
        inputs.every((input) => left.includes(input)),
        'merges share no input',
      );
      assert.ok(inputs.every(({ startMs, endMs }) => startMs >= window.startMs && endMs <= window.endMs));
      for (const input of inputs) left.splice(left.indexOf(input), 1);
      const hull = inputs.map(rangeOf).reduce(hullOfRanges);
      const cuts = bounds.filter((each) => cutsRange(each, hull));
      left.push(...cut(part(window.startMs, window.level, sizeOf(inputs)), cuts, hull));
    }
  }
}

/** What a generation that ends at `maxTimeMs` leaves in the window of that time. */
function flushed(maxTimeMs: number, samplesCount = 1000): PartEntry {
  return { ...part(maxTimeMs, 0, samplesCount), maxTimeMs, samplesCount };
}

suite('merge planning', () => {
  test('a window is merged when it has ended and is flushed', () => {
    const { endMs } = alignedWindow(nowMs, 0);
    const parts = [flushed(endMs - hourMs), flushed(endMs - 20 * minuteMs), flushed(endMs - 1, 300)];
    const ids = parts.map(({ id }) => id);
    const afterMs = endMs + 10 * minuteMs;
    assert.equal(plan(parts, { nowMs: afterMs }), undefined, 'the head may have more of it');
    assert.equal(plan([...parts, flushed(endMs + 1)], { nowMs: afterMs }), undefined, 'senders may have more of it');
    assert.equal(plan([...parts, flushed(afterMs)], { nowMs: endMs - 1 }), undefined, 'the clock of a sender is ahead');
    assert.deepEqual(plan([...parts, flushed(afterMs)], { nowMs: afterMs }), ids);
    assert.deepEqual(plan(parts, { nowMs: endMs + 2 * hourMs }), ids, 'nothing was sent since');
  });

  test('before that, only four generations of like size are merged', () => {
    const merged = flushed(nowMs, 4000);
    const tiny = flushed(nowMs, 10);
    const alike = [900, 1000, 1000, 1100].map((samplesCount) => flushed(nowMs, samplesCount));
    assert.equal(plan([merged, tiny, ...alike.slice(1)]), undefined);
    assert.deepEqual(
      plan([merged, tiny, ...alike]),
      alike.map(({ id }) => id),
    );
  });

  test('with 30 million series at 15 s, a series is written at most 150 times a day', () => {
    const count = new LargeNode(30_000_000).run(4).writesPerDay;
    assert.ok(count > 100 && count <= 150, `${count} times`);
  });

  test('the parts of a settled day become one part', () => {
    const yesterday = Math.floor(nowMs / dayMs) * dayMs - dayMs;
    const parts = Array.from({ length: 12 }, (_, i) => part(yesterday + i * 2 * hourMs, 0));
    const [decided] = plans(parts);
    assert.deepEqual(decided?.window, alignedWindow(yesterday, 1));
    assert.equal(decided?.inputs.length, 12);
    assert.equal(plan(parts, { nowMs: yesterday + dayMs + hourMs }), undefined, 'not before it has settled');
  });

  test('the parts of a year become one part for each catalog window', () => {
    const parts: PartEntry[] = [];
    const { startMs } = alignedWindow(nowMs - 365 * dayMs, 0);
    for (let timeMs = startMs; timeMs < nowMs; timeMs += 2 * hourMs) parts.push(part(timeMs, 0));
    const { left } = mergeAll(parts);
    const windows = [...catalogWindows(startMs, nowMs - 1, nowMs)];
    assert.equal(left.length, windows.length);
  });

  test('a small late part stays beside the main part until the late parts reach a tenth of it', () => {
    const timeMs = nowMs - 2 * dayMs;
    const main = part(timeMs, catalogWindow(timeMs, nowMs).level, 1000 * mib);
    const late = (sizeBytes: number): PartEntry => part(timeMs, main.level, sizeBytes);
    assert.equal(plan([main, late(mib)]), undefined);
    const few = [late(mib), late(mib), late(mib), late(mib)];
    assert.deepEqual(
      plan([main, ...few])?.toSorted(),
      few.map(({ id }) => id).toSorted(),
      'late parts among themselves',
    );
    const large = late(200 * mib);
    assert.deepEqual(plan([main, large])?.toSorted(), [main.id, large.id].toSorted());
    const small = late(mib);
    assert.deepEqual(plan([main, small], { eager: true })?.toSorted(), [main.id, small.id].toSorted());
  });

  test('no large part is rewritten for a small one, whatever their levels, also if a window has several', async () => {
    const timeMs = nowMs - 100 * dayMs;
    const sized = fc.record({ level: fc.nat(3), sizeBytes: fc.nat(34).map((bits) => 2 ** bits) });
    await fc.assert(
      fc.property(fc.array(sized, { maxLength: 40 }), (made) => {
        const parts = made.map(({ level, sizeBytes }) => part(timeMs, level, sizeBytes));
        const sizes = parts.filter(({ id }) => plan(parts)?.includes(id)).map(({ sizeBytes }) => sizeBytes);
        assert.ok(sizes.reduce((sum, size) => sum + size, 0) >= 1.1 * Math.max(0, ...sizes));
        const small = mergeAll(parts).left.filter(({ sizeBytes }) => sizeBytes < 16 * gib);
        assert.ok(small.length <= 14, `${small.length} parts stay: each should be ten times the next`);
      }),
    );
  });

  test('new windows are merged before old ones', () => {
    const [old, recent] = [400, 100].map((days) => [part(nowMs - days * dayMs, 3), part(nowMs - days * dayMs, 3)]);
    assert.deepEqual(
      plan([...(old ?? []), ...(recent ?? [])]),
      recent?.map(({ id }) => id),
    );
  });

  test('an eager plan also merges the parts of the present day, and later parts join them when the day is over', () => {
    const today = [part(nowMs - 5 * hourMs, 0), part(nowMs - 3 * hourMs, 0)];
    assert.equal(plan(today), undefined);
    const [decided] = plans(today, { eager: true });
    assert.deepEqual(decided?.window, alignedWindow(nowMs, 1));
    const merged = part(nowMs, 1, 2 * mib);
    const later = part(nowMs, 0);
    assert.equal(plan([merged, later]), undefined);
    assert.deepEqual(plan([merged, later], { nowMs: nowMs + 2 * dayMs })?.toSorted(), [merged.id, later.id].toSorted());
  });

  test('a single part is not rewritten, unless it holds deleted samples', () => {
    const lone = part(nowMs - 100 * dayMs, 0);
    assert.equal(plan([lone]), undefined);
    assert.equal(plan([lone], { eager: true }), undefined);
    assert.deepEqual(plan([lone], { mustRewrite: () => true }), [lone.id]);
  });

  test('no merge exceeds its size limit, and planning comes to an end, whatever ranges the parts have', async () => {
    const bounds = fc.subarray(['b', 'c', 'd', 'e'].map(bound));
    await fc.assert(
      fc.property(
        fc.array(fc.tuple(fc.nat(80), fc.nat(3), fc.integer({ min: 1, max: 40 }), bounds), { maxLength: 60 }),
        fc.boolean(),
        fc.integer({ min: 2, max: 20 }),
        (made, eager, layersMax) => {
          const parts = made.flatMap(([day, level, size, at]) => cut(part(nowMs - day * dayMs, level, size * gib), at));
          mergeAll(parts, { eager, layersMax });
        },
      ),
    );
  });
});

suite('planning of ranges', () => {
  const bounds = ['b', 'c', 'd'].map(bound);
  const yesterday = Math.floor(nowMs / dayMs) * dayMs - dayMs;
  const windows = (sizeBytes: number): PartEntry[] =>
    Array.from({ length: 12 }, (_, i) => cut(part(yesterday + i * 2 * hourMs, 0, sizeBytes), bounds)).flat();

  test('ranges are not merged into one part again, and do not count as generations', () => {
    assert.equal(plan(cut(part(yesterday, 1), bounds), { eager: true }), undefined);
    assert.equal(plan([...cut(flushed(nowMs), bounds), flushed(nowMs)]), undefined);
  });

  test('a small late part rewrites no range', () => {
    assert.equal(plan([...cut(part(yesterday, 1, 100 * mib), bounds), part(yesterday, 1, 9 * mib)]), undefined);
  });

  test('a window is offered the bounds of the one before, unless that is longer than a day', () => {
    const today = [part(nowMs - 5 * hourMs, 0), part(nowMs - 5 * hourMs, 0)];
    assert.deepEqual(plans([...today, ...cut(part(yesterday, 1), bounds)])[0]?.bounds, bounds);
    assert.deepEqual(plans([...today, ...cut(part(nowMs - 100 * dayMs, 3), bounds)])[0]?.bounds, []);
  });

  test('each range of a day is a merge of its own', () => {
    const counts = plans(windows(gib)).map(({ inputs }) => inputs.length);
    assert.deepEqual(counts, [12, 12, 12, 12]);
  });

  test('a late part that ties the ranges into too large a merge is first cut like them', () => {
    const late = part(yesterday, 0);
    assert.equal(plan([...windows(gib), late])?.length, 49);
    const parts = [...windows(8 * gib), late];
    assert.deepEqual(plans(parts), [
      { inputs: [late], window: alignedWindow(yesterday, 1), bounds, keepsBounds: true },
    ]);
    assert.equal(mergeAll(parts).left.length, 4);
  });

  test('30 million series keep their eight ranges, and longer windows are cut further by their size', () => {
    const node = new LargeNode(30_000_000).run(9.2);
    const countOf = (level: number): number => node.parts.filter((each) => each.level === level).length;
    assert.deepEqual([countOf(1), countOf(2)], [8, 16]);
    assert.ok(node.parts.every(({ sizeBytes }) => sizeBytes <= 32 * gib));
    assert.ok(node.mergeBytesMost <= 64 * gib, 'no merge has had all ranges of eight days');
  });
});
