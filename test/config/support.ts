// Whole nodes in this thread, and commands against them, for the tests of the configuration and of restored settings.
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { SimDisk } from '../../sim/disk.ts';
import { dayMs, errorMessage } from '../../src/base/index.ts';
import { parseArguments } from '../../src/cli/arguments.ts';
import { runBackupCommand } from '../../src/cli/backup-commands.ts';
import { runRuleCommand } from '../../src/cli/rules.ts';
import { connectRunning } from '../../src/client/index.ts';
import { openObjectStore, SystemClock, SystemRandom } from '../../src/node/index.ts';
import { oneSample, postWrite, startTestNode, type TestNode, writeBody } from '../fixtures/server/node.ts';
import { PagesKernel } from '../../src/wasm/index.ts';
import { loadTestModules } from '../fixtures/wasm/modules.ts';
import { valuesAt } from '../rules/support.ts';

export async function start(t: TestContext, options = {}, disk = new SimDisk()): Promise<TestNode> {
  const started = await startTestNode(disk, options);
  t.after(() => started.node.close());
  await started.node.ready;
  return started;
}

/** One sample for each age. */
export async function writeAged({ url }: TestNode, metric: string, ...agesDays: number[]): Promise<void> {
  const samples = agesDays.map((days) => oneSample({ __name__: metric }, Date.now() - days * dayMs, 1));
  assert.equal((await postWrite(url, writeBody(samples))).status, 204);
}

export const countOf = async ({ url }: TestNode, metric: string): Promise<number> =>
  (await valuesAt(url, `count_over_time(${metric}[1y])`))[0] ?? 0;

/** Both streams of a command, and then its error. */
export async function run(line: string, node?: TestNode): Promise<string> {
  let output = '';
  const print = (text: string): void => void (output += text);
  const clock = new SystemClock();
  const random = new SystemRandom();
  const ports = { clock, random, print, tell: print, isTerminal: false, ask: undefined };
  try {
    const command = parseArguments(line.split(' '), { TIMBALA_HTTP_ADDR: node?.url });
    if (command.kind === 'rules') await runRuleCommand(command, ports);
    else if (command.kind === 'backups') {
      await runBackupCommand(command, {
        ...ports,
        openObjects: openObjectStore,
        connect: (address) => connectRunning(address, clock, random),
        openScratch: async () => ({ disk: new SimDisk(), kernel: new PagesKernel(loadTestModules().pages) }),
      });
    } else assert.fail(line);
  } catch (error) {
    print(`failed: ${errorMessage(error)}`);
  }
  return output;
}
