import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import fc from 'fast-check';
import { dayMs, gib, hourMs, mib, minuteMs } from '../../base/index.ts';
import type { PartEntry } from '../manifest/manifest-edit.ts';
import { alignedWindow, catalogWindow, catalogWindows } from '../windows.ts';
import { planMerge, type PlanOptions } from './plan.ts';
import { writesPerDay } from './test-large-node.ts';

const nowMs = Date.UTC(2026, 10, 24, 7, 30);
let lastId = 0;

function part(timeMs: number, level: number, sizeBytes = mib): PartEntry {
  const { startMs, endMs } = alignedWindow(timeMs, level);
  const counts = { seriesCount: 1, samplesCount: 1, sizeBytes, tombstoneSeq: 0 };
  return { id: ++lastId, level, startMs, endMs, minTimeMs: startMs, maxTimeMs: endMs - 1, ...counts };
}

function plan(parts: readonly PartEntry[], options: Partial<PlanOptions> = {}): number[] | undefined {
  return planMerge({ parts, nowMs, eager: false, mustRewrite: () => false, ...options })?.inputs.map(({ id }) => id);
}

/** Merges until the planner has nothing left to do. Returns the remaining parts and the number of merges. */
function mergeAll(
  parts: readonly PartEntry[],
  options: Partial<PlanOptions> = {},
): { left: PartEntry[]; merges: number } {
  const left = [...parts];
  for (let merges = 0; ; merges++) {
    assert.ok(merges < 1000, 'planning comes to an end');
    const decided = planMerge({
      parts: left,
      nowMs,

      eager: false,
      mustRewrite: () => false,
      ...options,
    });
    if (!decided) return { left, merges };
    const { inputs, window } = decided;
    const sizeBytes = inputs.reduce((sum, input) => sum + input.sizeBytes, 0);
    for (const input of inputs) left.splice(left.indexOf(input), 1);
    left.push({ ...part(window.startMs, window.level, sizeBytes) });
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
    const [merged, tiny] = [flushed(nowMs, 4000), flushed(nowMs, 10)];
    const alike = [900, 1000, 1000, 1100].map((samplesCount) => flushed(nowMs, samplesCount));
    assert.equal(plan([merged, tiny, ...alike.slice(1)]), undefined);
    assert.deepEqual(
      plan([merged, tiny, ...alike]),
      alike.map(({ id }) => id),
    );
  });

  test('with 30 million series at 15 s, a series is written at most 150 times a day', () => {
    const count = writesPerDay(30_000_000);
    assert.ok(count > 100 && count <= 150, `${count} times`);
  });

  test('the parts of a settled day become one part', () => {
    const yesterday = Math.floor(nowMs / dayMs) * dayMs - dayMs;
    const parts = Array.from({ length: 12 }, (_, i) => part(yesterday + i * 2 * hourMs, 0));
    const decided = planMerge({ parts, nowMs, eager: false, mustRewrite: () => false });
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

  test('no large part is rewritten for a small one, whatever their levels, also if a window has several', () => {
    const timeMs = nowMs - 100 * dayMs;
    const sized = fc.record({ level: fc.nat(3), sizeBytes: fc.nat(34).map((bits) => 2 ** bits) });
    fc.assert(
      fc.property(fc.array(sized, { maxLength: 40 }), (made) => {
        const parts = made.map(({ level, sizeBytes }) => part(timeMs, level, sizeBytes));
        const sizes = parts.filter(({ id }) => plan(parts)?.includes(id)).map(({ sizeBytes }) => sizeBytes);
        assert.ok(sizes.reduce((sum, size) => sum + size, 0) >= 1.1 * Math.max(0, ...sizes));
        const small = mergeAll(parts).left.filter(({ sizeBytes }) => sizeBytes < 16 * gib);
        assert.ok(small.length <= 14, `${small.length} parts stay: each should be ten times the next`);
      }),
      { seed: 1 },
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
    const decided = planMerge({ parts: today, nowMs, eager: true, mustRewrite: () => false });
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

  test('no merge exceeds its size limit, and planning comes to an end', () => {
    fc.assert(
      fc.property(
        fc.array(fc.tuple(fc.nat(80), fc.nat(3), fc.integer({ min: 1, max: 40 })), { maxLength: 60 }),
        fc.boolean(),
        (made, eager) => {
          const parts = made.map(([day, level, size]) => part(nowMs - day * dayMs, level, size * gib));
          const decided = planMerge({ parts, nowMs, eager, mustRewrite: () => false });
          if (decided) {
            const size = decided.inputs.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
            assert.ok(size <= 32 * gib);
            assert.ok(decided.inputs.every((input) => input.startMs >= decided.window.startMs));
            assert.ok(decided.inputs.every((input) => input.endMs <= decided.window.endMs));
          }
          mergeAll(parts, { eager });
        },
      ),
    );
  });
});
