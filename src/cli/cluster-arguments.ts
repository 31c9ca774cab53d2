// The arguments and the help of `timbala cluster`.
import { TimbalaError } from '../base/index.ts';
import { parseDurationMs } from '../server/index.ts';
import type { Environment } from '../client/variables.ts';
import {
  commandHelp,
  CommandOptions,
  guessAt,
  type HelpCommand,
  httpAddressOption,
  isHelpOption,
  type OptionTable,
} from './command-options.ts';

/** A request of an operator to a running node. */
export interface ClusterCommand {
  readonly kind: 'cluster';
  readonly action: ClusterAction;
  /** The node to remove. */
  readonly node: string;
  /** Address of the node that gets the request: HOST:PORT, or a URL, which may contain a user and a password. */
  readonly httpAddress: string;
  readonly isForced: boolean;
  readonly allowsFullDisk?: boolean;
  /** How long `may-stop` waits for a yes. */
  readonly waitMs?: number;
}

interface ActionHelp {
  /** What follows the action's name. */
  readonly words?: string;
  readonly summary: string;
  readonly about: string;
  readonly options?: OptionTable;
}

const fullDiskOption: OptionTable = {
  'allow-full-disk': ['', "proceeds even if the node's data would fill the disk of another node"],
};

const actionHelps = {
  status: {
    summary: 'shows the nodes of the cluster, their state, and what they are doing',
    about:
      'Shows the nodes of the cluster, their state, and what they are doing, as the node at --http-addr sees them.',
  },
  'may-stop': {
    summary: 'says whether it is safe to stop a node now',
    about:
      'Exits with status 0 if it is safe to stop the node at --http-addr now, otherwise with 1 and the reason.\n' +
      'Run it before you restart a node.',
    options: { wait: ['TIME', 'waits up to this long until it is safe, such as 10m'] },
  },
  decommission: {
    summary: "moves a node's data to the other nodes, and takes it out of the cluster",
    about:
      'Moves the data of the node at --http-addr to the other nodes, and takes it out of the cluster. Wait until\n' +
      'timbala cluster status shows it as left, and then stop it. The command first says what will no longer fit.',
    options: {
      force: ['', 'proceeds even if fewer than three nodes would remain, or samples wait to be forwarded'],
      ...fullDiskOption,
    },
  },
  recommission: {
    summary: 'cancels a decommission',
    about: 'Cancels the decommission of the node at --http-addr. This works only while its state is "leaving".',
  },
  remove: {
    words: ' NODE',
    summary: 'removes a node that will not return',
    about:
      'Removes a node that will not return; the others make new copies of its samples. NODE is its name in\n' +
      'timbala cluster status. --http-addr names any other node. For a node that still runs, use decommission instead.\n' +
      'The command first says what will no longer fit.',
    options: fullDiskOption,
  },
} satisfies Readonly<Record<string, ActionHelp>>;

export type ClusterAction = keyof typeof actionHelps;

export const clusterActions = Object.keys(actionHelps) as ClusterAction[];

const helpOf = (action: ClusterAction): ActionHelp => actionHelps[action];

/** The help of one action, or of all. */
export function clusterHelp(action: ClusterAction | undefined): string {
  const common = { 'http-addr': httpAddressOption };
  if (action) {
    const { words = '', about, options: own } = helpOf(action);
    return commandHelp(`timbala cluster ${action}${words} [flags]`, about, { ...own, ...common });
  }
  const rows = clusterActions.map((each) => {
    const { words = '', summary } = helpOf(each);
    return `  ${(each + words).padEnd(14)}${summary}\n`;
  });
  const about =
    'Shows the cluster of a running node, or changes its members.\n\n' +
    `Actions\n${rows.join('')}\n` +
    'timbala help cluster ACTION explains an action and its own flags.';
  return commandHelp('timbala cluster ACTION [flags]', about, common);
}

const clusterUsage =
  'timbala cluster status|may-stop|decommission|recommission|remove NODE [--http-addr=HOST:PORT|URL] ' +
  '[--wait=TIME] [--force] [--allow-full-disk]';

/** Throws COMMAND_INVALID. */
export function parseClusterCommand(argv: readonly string[], environment: Environment): ClusterCommand | HelpCommand {
  const [actionText, ...rest] = argv;
  if (actionText === 'help' || argv.some(isHelpOption)) {
    return { kind: 'help', text: clusterHelp(clusterActions.find((each) => argv.includes(each))) };
  }
  const action = clusterActions.find((each) => each === actionText);
  if (!action) {
    const what = `cluster ${actionText ?? 'needs an action'}${guessAt(actionText, clusterActions)}`;
    throw new TimbalaError('COMMAND_INVALID', `${what}; expected ${clusterUsage}`);
  }
  const table = { 'http-addr': httpAddressOption, ...helpOf(action).options };
  const given = new CommandOptions(rest, table, clusterUsage, environment);
  if (given.words.length !== Number(action === 'remove')) throw given.refuse(argv.join(' '));
  const [node = ''] = given.words;
  const isForced = given.has('force');
  const waitText = given.one('wait');
  return {
    kind: 'cluster',
    action,
    node,
    httpAddress: given.httpAddress,
    isForced,
    ...(given.has('allow-full-disk') && { allowsFullDisk: true }),
    ...(waitText !== undefined && { waitMs: parseWait(waitText) }),
  };
}

function parseWait(text: string): number {
  const waitMs = text === '0' ? 0 : parseDurationMs(text);
  if (waitMs !== undefined) return waitMs;
  throw new TimbalaError('COMMAND_INVALID', `--wait=${text}; expected a time such as 30s or 10m`);
}
