// A real node under the smallest limit of memory takes more new series than that holds, is killed, and answers dashboards: it
// stays below the limit, and nothing is lost. `npm run bench -- memory` is the same with millions.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mib } from '../../src/base/index.ts';
import { Flood } from '../../bench/load/flood.ts';
import { measureMemory } from '../../bench/memory.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';

test('a node stays below its limit of memory, and loses nothing', async () => {
  const directory = temporaryDirectory('memory');
  try {
    const figures = await measureMemory({
      directory,
      limit: '384MiB',
      flood: new Flood(60_000),
      shopsCount: 2000,
      settleMs: 0,
    });
    const { floodBytes, startBytes, dashboardsBytes, lostSeriesCount, problems } = figures;
    const highestMib = Math.max(floodBytes, startBytes, dashboardsBytes) / mib;
    assert.ok(highestMib < 384, `${highestMib} MiB`);
    assert.equal(lostSeriesCount, 0);
    assert.deepEqual(problems, []);
  } finally {
    removeDirectory(directory);
  }
});
