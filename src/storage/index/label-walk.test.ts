import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { LabelWalk } from './label-walk.ts';

const unreadable = 7;
/** Pairs have different lengths, so that the shared ones move. */
const bytesOfPair = (id: number): number[] => Array<number>(1 + 23 * id).fill(id);

function walkWith(written: number[] = []): (row: readonly number[]) => number[] {
  const walk = new LabelWalk((id, target) => {
    written.push(id);
    target.bytes(Uint8Array.from(bytesOfPair(id)));
    if (id === unreadable) throw new Error('unreadable');
  });
  return (row) => [...walk.bytesOf(Uint32Array.of(unreadable, ...row, unreadable), 1, 1 + row.length)];
}

test('a series gets the bytes of its pairs, also after one that could not be read', async () => {
  await fc.assert(
    fc.property(fc.array(fc.array(fc.constantFrom(0, 0, 1, 1, 2, 4, unreadable), { maxLength: 5 })), (rows) => {
      const bytesOf = walkWith();
      for (const row of rows) {
        if (row.includes(unreadable)) assert.throws(() => bytesOf(row), /unreadable/);
        else assert.deepEqual(bytesOf(row), row.flatMap(bytesOfPair));
      }
    }),
  );
});

test('only the pairs that differ from the series before are looked up', () => {
  const written: number[] = [];
  const bytesOf = walkWith(written);
  bytesOf([0, 1, 3, 4, 6]);
  written.length = 0;
  assert.deepEqual(bytesOf([0, 2, 3, 5, 6]), [0, 2, 3, 5, 6].flatMap(bytesOfPair));
  assert.deepEqual(written, [2, 5]);
});
