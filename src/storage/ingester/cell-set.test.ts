import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { partitionsCount, windowMs } from '../../base/index.ts';
import { CellSet } from './cell-set.ts';

const windowMax = Math.floor(Number.MAX_SAFE_INTEGER / windowMs);
/** Some of these windows have cells that are equal in their low 32 bits. */
const windows = fc.constantFrom(-windowMax - 1, -65_536, -1, 0, 1, 32_768, 65_536, windowMax - 65_536, windowMax);
const cells = fc
  .tuple(windows, fc.constantFrom(0, 1, 32_768, 65_535))
  .map(([window, partition]) => window * partitionsCount + partition);

test('the set has exactly the cells that were added, each once, in windows of any time', async () => {
  await fc.assert(
    fc.property(fc.array(fc.array(cells)), (batches) => {
      const set = new CellSet();
      for (const batch of batches) set.add(Float64Array.from(batch));
      assert.deepEqual(set.toArray().sort(), Float64Array.from(new Set(batches.flat())).sort());
    }),
  );
});
