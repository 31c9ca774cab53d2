// Runs a command line of `timbala` in virtual time: the product parses it, and its entry point gets simulated ports.
import { errorMessage, TimbalaError } from '../../src/base/index.ts';
import { parseArguments } from '../../src/cli/arguments.ts';
import { runBackupCommand } from '../../src/cli/backup-commands.ts';
import { runBucketCommand } from '../../src/cli/bucket.ts';
import { runClusterCommand } from '../../src/cli/cluster.ts';
import { runLostCommand } from '../../src/cli/lost.ts';
import { runRuleCommand } from '../../src/cli/rules.ts';
import { connectRunning } from '../../src/client/index.ts';
import { PagesKernel } from '../../src/wasm/index.ts';
import { loadTestModules } from '../fixtures/wasm/modules.ts';
import { SimDisk } from '../../sim/disk.ts';
import { SimRandom } from '../../sim/random.ts';
import { ObjectsClient } from './places.ts';
import type { Surroundings } from './surroundings.ts';

export interface CommandOutcome {
  readonly status: 0 | 1 | 'interrupted';
  /** Both streams, with the error. */
  readonly output: string;
}

export interface CommandCall {
  readonly words: readonly string[];
  /** For the places. */
  readonly writer: unknown;
  /** The command is killed at its request with this number, to a node or to a place. */
  readonly killedAt?: number | undefined;
}

export async function runCommand(
  around: Surroundings,
  { words, writer, killedAt = Infinity }: CommandCall,
): Promise<CommandOutcome> {
  const killed = Promise.withResolvers<'interrupted'>();
  let requestsCount = 0;
  let output = '';
  const onRequest = (): Promise<void> | void => {
    if (++requestsCount < killedAt) return undefined;
    killed.resolve('interrupted');
    return new Promise(() => undefined);
  };
  const print = (text: string): void => void (output += text);
  const clock = around.clockOf(() => requestsCount < killedAt);
  const random = new SimRandom(around.world.random.uint32());
  const ports = { clock, random, print, tell: print, isTerminal: false, ask: undefined };
  const run = async (): Promise<void> => {
    const command = parseArguments(words, {});
    if (command.kind === 'cluster') return print(await runClusterCommand(command, print));
    if (command.kind === 'rules') return runRuleCommand(command, ports);
    if (command.kind === 'bucket') return runBucketCommand(command, ports);
    if (command.kind === 'lost')
      return runLostCommand(command, connectRunning(command.httpAddress, clock, random), ports);
    if (command.kind !== 'backups') throw new Error(`a life can't run ${words.join(' ')}`);
    return runBackupCommand(command, {
      ...ports,
      openObjects: new ObjectsClient({ places: around.places, clock, writer, onRequest }).open,
      connect: (address) => connectRunning(address, clock, random),
      openScratch: async () => ({ disk: new SimDisk(), kernel: new PagesKernel(loadTestModules().pages) }),
    });
  };
  around.web.beforeCommandRequest = onRequest;
  const ended = run().then(
    () => 0 as const,
    (error: unknown) => {
      // A crash of the command, or a mistake of this test, is no refusal.
      if (!(error instanceof TimbalaError) || error.code === 'OPTION_UNKNOWN') throw error;
      print(errorMessage(error));
      return 1 as const;
    },
  );
  const status = await around.until(Promise.race([ended, killed.promise]), `timbala ${words.join(' ')}`);
  around.show(`$ timbala ${words.join(' ')}\n${output.trimEnd()}\n(status ${status}, ${requestsCount} requests)`);
  return { status, output };
}
