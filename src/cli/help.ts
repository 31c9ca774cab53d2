// The help of a node and of `timbala cluster`. The other commands have theirs beside their options.
import { type OptionGroup, optionGroups, type OptionName, optionNames, options } from '../server/index.ts';
import { commandHelp, httpAddressOption, type OptionTable } from './command-options.ts';

function optionRows(group: OptionGroup): string {
  const rowOf = (name: OptionName): string => {
    const { placeholder, help, defaultText } = options[name];
    return `  --${name}=${placeholder}\n      ${help}${defaultText && ` (default: ${defaultText})`}\n`;
  };
  return optionNames
    .filter((name) => options[name].group === group)
    .map(rowOf)
    .join('');
}

export function nodeHelp(): string {
  const [usual, ...others] = Object.entries(optionGroups).map(
    ([group, title]) => `${title}\n${optionRows(group as OptionGroup)}`,
  );
  return [
    'Usage: timbala [options]\n       timbala COMMAND [arguments]\n',
    'Without a command, it runs a node, which scrapes or receives Prometheus metrics, stores them, and answers PromQL.\n' +
      'No option is required.\n',
    usual,
    'Commands\n' +
      '  cluster  shows the cluster of a running node, or changes its members\n' +
      '  rules    checks and tests rule files, sends them to a cluster, and backfills recording rules\n' +
      '  config   checks a configuration file; shows and changes the limits, retention by selector and rules\n' +
      '  import   sends the history of a Prometheus, or a text file, to a running node\n' +
      '  export   writes samples of a running node to a file\n' +
      '  backup   backs up a running node or its whole cluster; lists, verifies and prunes backups\n' +
      '  restore  adds the samples of a backup to a running node or cluster\n' +
      '  compare  shows the days and series in which two clusters or backups differ\n' +
      '  sync     copies missing samples from a cluster or a backup to a running cluster\n' +
      '  bucket   lists what each node keeps in the bucket, and removes what a lost node has left there\n' +
      "  lost     lists the data files that can't be read, and removes them\n" +
      '  report   saves the status, metrics and profiles of a running node, for a bug report\n' +
      '  help     shows this text; timbala help COMMAND shows that of a command\n',
    ...others,
    'Other\n  --help\n      shows this text\n  --version\n      shows the version\n',
    'Each option can also be set by an environment variable: --data-directory by TIMBALA_DATA_DIRECTORY.\n',
  ].join('\n');
}

interface ActionHelp {
  /** What follows the action's name. */
  readonly words?: string;
  readonly summary: string;
  readonly about: string;
  readonly options?: OptionTable;
}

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
    summary: 'moves the data of a node to the others; then it leaves',
    about:
      'Lets the node at --http-addr move its data to the others, and leave the cluster. Wait until timbala cluster status\n' +
      'shows it as left, and then stop it.',
    options: { force: ['', 'goes on even if fewer than three nodes would remain'] },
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
      'timbala cluster status. --http-addr names any other node. For a node that still runs, use decommission instead.',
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
    return commandHelp(`timbala cluster ${action}${words} [options]`, about, { ...own, ...common });
  }
  const rows = clusterActions.map((each) => {
    const { words = '', summary } = helpOf(each);
    return `  ${(each + words).padEnd(14)}${summary}\n`;
  });
  const about =
    `Shows the cluster of a running node, or changes its members.\n\nActions\n${rows.join('')}\n` +
    'timbala help cluster ACTION explains an action and its own options.';
  return commandHelp('timbala cluster ACTION [options]', about, common);
}
