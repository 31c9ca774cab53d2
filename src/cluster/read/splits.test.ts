import type { ReadSegment } from '../../model/index.ts';
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { dayMs, hourMs } from '../../base/index.ts';
import { splitsOf } from './splits.ts';

const timesCount = 8;
const partitionsCount = 8;

/** "time/partition" of all that segments hold, as often as they do. */
function cellsOf(segments: readonly ReadSegment[]): string[] {
  return segments.flatMap(({ fromMs, toMs, partitions }) =>
    Array.from({ length: toMs - fromMs + 1 }, (_, i) => fromMs + i).flatMap((time) =>
      Array.from({ length: partitionsCount }, (_, partition) => partition)
        .filter((partition) => (((partitions[0] ?? 0) >> partition) & 1) === 1)
        .map((partition) => `${time}/${partition}`),
    ),
  );
}

const segment = fc
  .tuple(fc.nat(timesCount), fc.nat(timesCount), fc.integer({ min: 1, max: 255 }))
  .map(([a, b, bits]): ReadSegment => ({
    fromMs: Math.min(a, b),
    toMs: Math.max(a, b),
    partitions: Uint8Array.of(bits),
  }));

test('all of a plan is in some share, what is shared is read by the asking node too, and its own share is left out', async () => {
  await fc.assert(
    fc.property(fc.array(segment, { maxLength: 3 }), fc.array(segment, { maxLength: 3 }), (own, theirs) => {
      const shares = splitsOf(
        new Map([
          ['self', own],
          ['other', theirs],
        ]),
        'self',
        own,
        dayMs,
      );
      assert(shares.every(({ from, segments }) => from === 'other' && segments.length > 0));
      const of = (overlapsOwn: boolean): string[] =>
        shares.filter((share) => share.overlapsOwn === overlapsOwn).flatMap(({ segments }) => cellsOf(segments));
      assert.deepEqual([...new Set([...of(true), ...of(false)])].sort(), [...new Set(cellsOf(theirs))].sort());
      const ownCells = new Set(cellsOf(own));
      assert(of(true).every((cell) => ownCells.has(cell)));
    }),
  );
});

test('where segments begin and end alike nothing is asked for twice', () => {
  const cut = (bits: readonly [number, number]): ReadSegment[] => [
    { fromMs: 0, toMs: 3, partitions: Uint8Array.of(bits[0]) },
    { fromMs: 4, toMs: 7, partitions: Uint8Array.of(bits[1]) },
  ];
  const own = cut([0b0111, 0b0001]);
  const shares = splitsOf(
    new Map([
      ['self', own],
      ['other', cut([0b1100, 0b0001])],
    ]),
    'self',
    own,
    dayMs,
  );
  assert.deepEqual(shares, [
    { from: 'other', segments: [{ fromMs: 0, toMs: 3, partitions: Uint8Array.of(0b1000) }], overlapsOwn: false },
    {
      from: 'other',
      segments: [
        { fromMs: 0, toMs: 3, partitions: Uint8Array.of(0b0100) },
        { fromMs: 4, toMs: 7, partitions: Uint8Array.of(0b0001) },
      ],
      overlapsOwn: true,
    },
  ]);
});

test('a short read asks each node once, and waits for the own share only if they have a cell in common', async () => {
  await fc.assert(
    fc.property(
      fc.array(segment, { maxLength: 3 }),
      fc.array(segment, { minLength: 1, maxLength: 3 }),
      (own, segments) => {
        const overlapsOwn = cellsOf(segments).some((cell) => cellsOf(own).includes(cell));
        const shares = splitsOf(new Map([['other', segments]]), 'self', own, hourMs);
        assert.deepEqual(shares, [{ from: 'other', segments, overlapsOwn }]);
      },
    ),
  );
});
