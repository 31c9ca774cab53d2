// Runs one of Prometheus's test scripts, on either kind of storage.
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { present } from '../../src/base/index.ts';
import { PromqlEngine } from '../../src/promql/index.ts';
import { engineKernels } from '../../src/wasm/index.ts';
import { loadTestModules } from '../fixtures/wasm/modules.ts';
import { promqlScripts } from '../support/promql-scripts.ts';
import { runScript, type ScriptStorage } from './runner.ts';

/** Empty if the scripts are missing. */
export const scriptFiles = [...promqlScripts.keys()];

// The scripts are written for Prometheus's test engine, which removes metric names at the end of a query.
const engine = new PromqlEngine({
  delayedNameRemoval: true,
  kernels: engineKernels(loadTestModules()),
});

/** Every case of the script must hold. */
export async function checkScript(file: string, storage: ScriptStorage, context: TestContext): Promise<void> {
  const outcomes = await runScript(present(promqlScripts.get(file), file), engine, storage);
  context.diagnostic(`${outcomes.length} cases`);
  const failures = outcomes.filter(({ problem }) => problem !== undefined);
  assert.deepEqual(
    failures.map(({ line, text, problem }) => `${file}:${line} ${text}: ${problem}`),
    [],
  );
}
