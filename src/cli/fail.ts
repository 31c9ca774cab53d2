// How the program ends after an error.
import { errorMessage } from '../base/index.ts';
import { type NodeConfig, withSettingNotes } from '../server/index.ts';

/** Prints the error to stderr and ends the process. */
export function fail(error: unknown, status: number, variableOptions: NodeConfig['variableOptions'] = []): never {
  process.stderr.write(`${withSettingNotes(errorMessage(error), { variableOptions })}\n`);
  process.exit(status);
}
