// The arguments and the help of `timbala lost`.
import {
  commandHelp,
  CommandOptions,
  type Environment,
  type HelpCommand,
  httpAddressOf,
  httpAddressOption,
  type OptionTable,
} from './command-options.ts';

export interface LostCommand {
  readonly kind: 'lost';
  readonly action: 'list' | 'give-up';
  readonly httpAddress: string;
  readonly isConfirmed: boolean;
}

const usage = 'timbala lost list|give-up [options]';
const about =
  "list shows the data files that a running node or its cluster can't read: they are damaged, or the bucket has lost their objects.\n" +
  'give-up removes them for good, which ends the warnings. Try timbala restore first. See docs/operating/bucket.md.';
const table: OptionTable = { yes: ['', 'removes the files without asking'], 'http-addr': httpAddressOption };

/** Throws COMMAND_INVALID. */
export function parseLostCommand(argv: readonly string[], environment: Environment): LostCommand | HelpCommand {
  const given = new CommandOptions(argv, table, usage);
  const [action] = given.words;
  if (given.isHelpWanted || action === 'help') return { kind: 'help', text: commandHelp(usage, about, table) };
  if (given.words.length !== 1 || (action !== 'list' && action !== 'give-up'))
    throw given.refuse(`lost ${given.words.join(' ')}`.trim());
  const httpAddress = httpAddressOf(given, environment);
  return { kind: 'lost', action, httpAddress, isConfirmed: given.has('yes') };
}
