// Prometheus's own PromQL test scripts, run on our engine over samples in memory.
import { test } from 'node:test';
import { MemoryQueryable } from '../../src/promql/memory-queryable.ts';
import { skipReason } from '../support/promql-scripts.ts';
import type { ScriptStorage } from './runner.ts';
import { checkScript, scriptFiles } from './scripts.ts';

function memoryStorage(): ScriptStorage {
  const queryable = new MemoryQueryable();
  return {
    queryable,
    load: async (series) => {
      for (const { labels, timestampsMs, values, histograms, starts } of series) {
        queryable.append(labels, timestampsMs, values, histograms, starts);
      }
    },
    clear: async () => queryable.clear(),
  };
}

if (scriptFiles.length === 0) test('promqltest scripts', { skip: skipReason }, () => {});
for (const file of scriptFiles) test(`promqltest ${file}`, (context) => checkScript(file, memoryStorage(), context));
