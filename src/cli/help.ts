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
    'Without a command, it runs a node, which stores the metrics that Prometheus sends and answers PromQL. No option is required.\n',
    usual,
    'Commands\n' +
      '  cluster  shows the cluster of a running node, or changes its members\n' +
      '  rules    checks and tests rule files, sends them to a cluster, and gives a new rule its history\n' +
      '  config   shows and changes the documents of a cluster: its rules, and their settings\n' +
      '  import   sends the history of a Prometheus, or a text file, to a running node\n' +
      '  export   writes samples of a running node to a file\n' +
      '  backup   saves the cluster of a running node; lists, verifies and prunes backups\n' +
      '  restore  adds the samples of a backup to a running node or cluster\n' +
      '  compare  says in which days and series two clusters or backups differ\n' +
      '  sync     sends a running cluster what it lacks of another\n' +
      '  bucket   lists the stores in the bucket for old samples, and removes a lost one\n' +
      "  lost     lists the parts that a cluster can't read, and gives them up\n" +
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
    about: 'Shows the nodes of the cluster, their state, and what they are doing, as the node that you ask knows it.',
  },
  'may-stop': {
    summary: 'says whether the cluster can do without a node now',
    about:
      'Ends with status 0 if the cluster can do without the node that you ask, otherwise with 1 and the reason.\n' +
      'Run it before you restart a node.',
    options: { wait: ['TIME', 'waits this long for a yes, such as 10m'] },
  },
  decommission: {
    summary: 'moves the data of a node to the others; then it leaves',
    about:
      'Lets the node that you ask move its data to the others, and leave the cluster. Wait until timbala cluster status\n' +
      'shows it as left, and then stop it.',
    options: { force: ['', 'also if fewer than three nodes would remain'] },
  },
  recommission: {
    summary: 'takes back a decommission',
    about: 'Takes back the decommission of the node that you ask, as long as it is leaving.',
  },
  remove: {
    words: ' NODE',
    summary: 'removes a node that will not return',
    about:
      'Removes a node that will not return; the others make new copies of its samples. NODE is its name in\n' +
      'timbala cluster status. Ask any other node. For a node that still runs, use decommission instead.',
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
