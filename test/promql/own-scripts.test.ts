// Scripts of our own, in the format of Prometheus's (test/promql/own): syntax that Prometheus knows, but hides behind feature flags or
// tests little. Most were also run on Prometheus 3.16, with these flags.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { PromqlEngine } from '../../src/promql/index.ts';
import { MemoryQueryable } from '../../src/promql/memory-queryable.ts';
import { runScript } from './runner.ts';

const folder = new URL('own/', import.meta.url);

for (const file of readdirSync(folder)) {
  for (const delayedNameRemoval of [false, true]) {
    test(`${file}${delayedNameRemoval ? ', names removed at the end' : ''}`, async () => {
      const queryable = new MemoryQueryable();
      const outcomes = await runScript(
        readFileSync(new URL(file, folder), 'utf8'),
        new PromqlEngine({ delayedNameRemoval }),
        {
          queryable,
          load: async (series) => {
            for (const { labels, timestampsMs, values, histograms, starts } of series) {
              queryable.append(labels, timestampsMs, values, histograms, starts);
            }
          },
          clear: async () => queryable.clear(),
        },
      );
      const failed = outcomes.filter(({ problem }) => problem !== undefined);
      assert.deepEqual(
        failed.map(({ line, text, problem }) => `${file}:${line} ${text}: ${problem}`),
        [],
      );
      assert.ok(outcomes.length > 3);
    });
  }
}
