// One short day (README.md). Other tests run beside it, so it is patient. That makes only a day with a difference longer.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { testSeed } from '../support/seeds.ts';

test('on an ordinary day, a node and a cluster answer and alert as Prometheus does', async (t) => {
  const words = [join(import.meta.dirname, 'main.ts'), String(testSeed), '--patience=3m'];
  // Query threads have a low priority, and would yield to every other test. Linux shares the CPU among sessions first.
  const trial = spawn(process.execPath, words, { detached: true });
  t.after(() => trial.kill());
  const [output, errors, [status]] = await Promise.all([text(trial.stdout), text(trial.stderr), once(trial, 'close')]);
  assert.equal(status, 0, output + errors);
  if (output.startsWith('SKIPPED')) t.skip(output.trim());
});
