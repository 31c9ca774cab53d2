import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { dayMs, hourMs } from '../base/index.ts';
import {
  horizonTiming,
  type KeepEntry,
  nextRetention,
  noHorizonMs,
  noSelectorRetention,
  type SelectorRetention,
} from './selector-retention.ts';

const startMs = Date.UTC(2026, 0, 1);
const keep = (selector: string, days: number): KeepEntry => ({ selector, keepMs: days * dayMs });

function step(
  before: SelectorRetention,
  entries: readonly KeepEntry[],
  presentMs: number,
  elapsedMs = hourMs,
): SelectorRetention {
  return nextRetention(before, { documentVersion: 1, entries }, { ...horizonTiming, presentMs, elapsedMs }) ?? before;
}

test('whatever entries and clocks do, only samples are removed that were hidden all through the last day of running time', async () => {
  const change = fc.record({
    days: fc.array(fc.constantFrom(0, 1, 2, 30), { minLength: 2, maxLength: 2 }),
    aheadMs: fc.constantFrom(0, 0, 0, 400 * dayMs, -3 * dayMs),
    hours: fc.integer({ min: 1, max: 60 }),
  });
  let removalsCount = 0;
  await fc.assert(
    fc.property(fc.array(change, { maxLength: 8 }), (changes) => {
      const history = [noSelectorRetention];
      for (const { days, aheadMs, hours } of changes) {
        const entries = days.flatMap((count, index) => (count === 0 ? [] : keep(`${index}`, count)));
        for (let hour = 0; hour < hours; hour++) {
          const before = history.at(-1) ?? noSelectorRetention;
          const next = step(before, entries, startMs + history.length * hourMs + aheadMs);
          for (const { selector, removedBeforeMs, hiddenBeforeMs } of next.entries) {
            const of = ({ entries: all }: SelectorRetention) => all.find((each) => each.selector === selector);
            assert.ok(removedBeforeMs <= hiddenBeforeMs);
            if (removedBeforeMs <= (of(before)?.removedBeforeMs ?? noHorizonMs)) continue;
            removalsCount++;
            assert.ok(history.slice(-24).every((each) => (of(each)?.hiddenBeforeMs ?? noHorizonMs) >= removedBeforeMs));
          }
          history.push(next);
        }
      }
    }),
  );
  assert.ok(removalsCount > 0);
});

test('a time without steps is no rest, and a newer document outranks any number of steps', () => {
  const entries = [keep('a', 30)];
  const first = step(noSelectorRetention, entries, startMs);
  assert.equal(step(first, entries, startMs + 60_000, 60_000), first);
  const late = step(first, entries, startMs + 9 * dayMs, 9 * dayMs);
  assert.deepEqual([late.entries[0]?.removedBeforeMs, late.restedMs], [noHorizonMs, 2 * hourMs]);
  const undone = nextRetention(
    first,
    { documentVersion: 2, entries: [] },
    { ...horizonTiming, presentMs: startMs, elapsedMs: 0 },
  );
  assert.ok(undone && undone.version > late.version + 1_000_000);
  assert.equal(undone.relaxedCount, 0, 'nothing was removed, so nothing must be compared');
});

test('entries that are held hide, but their rest does not go on', () => {
  const entries = [keep('a', 30)];
  let retention = noSelectorRetention;
  for (let hour = 0; hour < 100; hour++) {
    const clock = { ...horizonTiming, presentMs: startMs + hour * hourMs, elapsedMs: hourMs };
    retention = nextRetention(retention, { documentVersion: 1, entries, isHeld: hour >= 20 }, clock) ?? retention;
  }
  assert.deepEqual([retention.restedMs, retention.entries[0]?.removedBeforeMs], [19 * hourMs, noHorizonMs]);
  assert.ok((retention.entries[0]?.hiddenBeforeMs ?? 0) > startMs - 27 * dayMs);
});
