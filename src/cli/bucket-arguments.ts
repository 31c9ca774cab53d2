// The arguments and the help of `timbala bucket`.
import {
  commandHelp,
  CommandOptions,
  type Environment,
  type HelpCommand,
  httpAddressOf,
  httpAddressOption,
  type OptionTable,
} from './command-options.ts';

export interface BucketCommand {
  readonly kind: 'bucket';
  /** The store to remove. Undefined: list them. */
  readonly store: string | undefined;
  readonly httpAddress: string;
  readonly isConfirmed: boolean;
}

const usage = 'timbala bucket list|remove ID [options]';
const about =
  'Each data directory keeps its old samples in the bucket under its own id. list shows the ids. remove deletes the objects of\n' +
  'a lost data directory, except those that others need. The node at --http-addr does the work, with its own keys.';
const table: OptionTable = { yes: ['', 'removes without asking'], 'http-addr': httpAddressOption };

/** Throws COMMAND_INVALID. */
export function parseBucketCommand(argv: readonly string[], environment: Environment): BucketCommand | HelpCommand {
  const given = new CommandOptions(argv, table, usage);
  const [action, store] = given.words;
  if (given.isHelpWanted || action === 'help') return { kind: 'help', text: commandHelp(usage, about, table) };
  const wordsCount = action === 'list' ? 1 : action === 'remove' ? 2 : undefined;
  if (given.words.length !== wordsCount) throw given.refuse(`bucket ${given.words.join(' ')}`.trim());
  const httpAddress = httpAddressOf(given, environment);
  return { kind: 'bucket', store, httpAddress, isConfirmed: given.has('yes') };
}
