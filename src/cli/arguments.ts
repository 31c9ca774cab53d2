// Reads options from the command line and the environment. The command line has precedence. An unknown option is
// refused, with a suggestion. Unknown environment variables are only reported if they resemble an option, because
// Kubernetes and others set variables with the same prefix.
import { TimbalaError } from '../base/index.ts';
import { httpAddressVariable } from './command-options.ts';
import { type ExportCommand, exportUsage, parseExportCommand } from './export-arguments.ts';
import { type ImportCommand, importUsage, parseImportCommand } from './import-arguments.ts';
import { environmentName, type OptionName, optionNames, options, parseDurationMs } from '../server/index.ts';

export type Command =
  | HelpCommand
  | { readonly kind: 'version' }
  | ClusterCommand
  | ImportCommand
  | ExportCommand
  | {
      readonly kind: 'serve';
      readonly given: Readonly<Partial<Record<OptionName, string>>>;
      /** Variables that look like misspelt options. */
      readonly doubtfulVariables: readonly string[];
    };

export interface HelpCommand {
  readonly kind: 'help';
  readonly text: string;
}

/** A request of an operator to a running node. */
export interface ClusterCommand {
  readonly kind: 'cluster';
  readonly action: (typeof clusterActions)[number];
  /** The node to remove. */
  readonly node: string;
  /** Address of the node that gets the request: HOST:PORT, or a URL, which may contain a user and a password. */
  readonly httpAddress: string;
  readonly isForced: boolean;
  /** How long `may-stop` waits for a yes. */
  readonly waitMs?: number;
}

const clusterActions = ['status', 'may-stop', 'decommission', 'recommission', 'remove'] as const;
const clusterUsage =
  'timbala cluster status|may-stop|decommission|recommission|remove NODE [--http-addr=HOST:PORT|URL] [--wait=TIME] [--force]';

/** Throws COMMAND_INVALID. */
function parseClusterCommand(
  argv: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
): ClusterCommand | HelpCommand {
  const [actionText, ...rest] = argv;
  const words: string[] = [];
  let httpAddress = environment[httpAddressVariable] || 'localhost:9080';
  let isForced = false;
  let waitText: string | undefined;
  for (let argument = rest.shift(); argument !== undefined; argument = rest.shift()) {
    const address = /^--http-addr(?:=(.*))?$/.exec(argument);
    const wait = /^--wait(?:=(.*))?$/.exec(argument);
    if (argument === '--help' || argument === '-h') return { kind: 'help', text: helpText() };
    if (argument === '--force') isForced = true;
    else if (wait) waitText = wait[1] ?? rest.shift() ?? '';
    else if (address) httpAddress = address[1] ?? rest.shift() ?? '';
    else words.push(argument);
  }
  if (actionText === '--help' || actionText === '-h') return { kind: 'help', text: helpText() };
  const action = clusterActions.find((each) => each === actionText);
  const [node = ''] = words;
  const wordsCount = action === 'remove' ? 1 : 0;
  const isWrong = words.length !== wordsCount || node.startsWith('-') || httpAddress === '';
  if (
    !action ||
    isWrong ||
    (isForced && action !== 'decommission') ||
    (waitText !== undefined && action !== 'may-stop')
  ) {
    throw new TimbalaError('COMMAND_INVALID', `${argv.join(' ')}; expected ${clusterUsage}`);
  }
  return {
    kind: 'cluster',
    action,
    node,
    httpAddress,
    isForced,
    ...(waitText !== undefined && { waitMs: parseWait(waitText) }),
  };
}

function parseWait(text: string): number {
  const waitMs = text === '0' ? 0 : parseDurationMs(text);
  if (waitMs !== undefined) return waitMs;
  throw new TimbalaError('COMMAND_INVALID', `--wait=${text}; expected a time such as 30s or 10m`);
}

/** Throws OPTION_UNKNOWN, OPTION_INCOMPLETE, ARGUMENT_UNEXPECTED, COMMAND_INVALID. */
export function parseArguments(
  argv: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
): Command {
  if (argv[0] === 'cluster') return parseClusterCommand(argv.slice(1), environment);
  if (argv[0] === 'import') return parseImportCommand(argv.slice(1), environment);
  if (argv[0] === 'export') return parseExportCommand(argv.slice(1), environment);
  const given: Partial<Record<OptionName, string>> = {};
  for (const name of optionNames) {
    const value = environment[environmentName(name)];
    if (value !== undefined) given[name] = value;
  }
  const rest = [...argv];
  for (let argument = rest.shift(); argument !== undefined; argument = rest.shift()) {
    if (argument === '--help' || argument === '-h') return { kind: 'help', text: helpText() };
    if (argument === '--version') return { kind: 'version' };
    const match = /^--?([^=]+)(?:=(.*))?$/s.exec(argument);
    if (!match)
      throw new TimbalaError(
        'ARGUMENT_UNEXPECTED',
        `${argument}; options begin with --, and a value with a space needs quotes. See --help`,
      );
    const name = optionNamed(match[1] ?? '');
    const value = match[2] ?? rest.shift();
    if (value === undefined) {
      throw new TimbalaError('OPTION_INCOMPLETE', `--${name} needs a value: --${name}=${options[name].placeholder}`);
    }
    given[name] = value;
  }
  return { kind: 'serve', given, doubtfulVariables: doubtfulVariables(environment) };
}

function optionNamed(text: string): OptionName {
  const name = optionNames.find((each) => each === text);
  if (name !== undefined) return name;
  const nearest = nearestOf(text, [...optionNames, 'help', 'version']);
  throw new TimbalaError('OPTION_UNKNOWN', `--${text}; did you mean --${nearest.name}? See --help`);
}

function doubtfulVariables(environment: Readonly<Record<string, string | undefined>>): string[] {
  const names = optionNames.map(environmentName);
  return Object.keys(environment).filter((variable) => {
    if (!variable.startsWith('TIMBALA_') || names.includes(variable)) return false;
    return nearestOf(variable, names).distance <= 2;
  });
}

function nearestOf(text: string, names: readonly string[]): { name: string; distance: number } {
  let nearest = { name: '', distance: Infinity };
  for (const name of names) {
    const distance = editDistance(text, name);
    if (distance < nearest.distance) nearest = { name, distance };
  }
  return nearest;
}

/** The Levenshtein distance: the number of insertions, deletions and replacements of characters. */
export function editDistance(from: string, to: string): number {
  let previous = Array.from({ length: to.length + 1 }, (_, index) => index);
  for (let i = 1; i <= from.length; i++) {
    const current = [i];
    for (let j = 1; j <= to.length; j++) {
      const replaced = (previous[j - 1] ?? 0) + (from[i - 1] === to[j - 1] ? 0 : 1);
      current.push(Math.min((previous[j] ?? 0) + 1, (current[j - 1] ?? 0) + 1, replaced));
    }
    previous = current;
  }
  return previous[to.length] ?? 0;
}

export function helpText(): string {
  const rows = optionNames.map((name) => {
    const { placeholder, help, defaultText } = options[name];
    const byDefault = defaultText === '' ? '' : ` (default: ${defaultText})`;
    return `  --${name}=${placeholder}\n      ${help}${byDefault}\n`;
  });
  return [
    'Usage: timbala [options]\n',
    `       ${clusterUsage}\n`,
    `       ${importUsage}\n`,
    `       ${exportUsage}\n\n`,
    'Runs a node, which stores the metrics that Prometheus sends and answers PromQL.\n\nOptions\n',
    ...rows,
    '  --help\n      shows this text\n  --version\n      shows the version\n\n',
    'Each option can also be set by an environment variable: --data-directory by TIMBALA_DATA_DIRECTORY.\n\n',
    'timbala import sends the history of a Prometheus, or a text file, to a running node, and timbala export writes one: see\n',
    'timbala import --help and timbala export --help.\n\n',
    'The commands use a running node, by default the one at localhost:9080. If it has a log-in, set\n',
    `${httpAddressVariable}=https://NAME:PASSWORD@HOST:PORT in the environment:\n`,
    '  status        nodes of the cluster, their state, and what they are doing\n',
    '  may-stop      ends with 0 if the cluster can do without this node now, otherwise with 1. --wait=10m waits so long for that\n',
    '  decommission  moves the data of this node to the others; then it leaves. If fewer than three would remain: only with --force\n',
    '  recommission  takes back a decommission, as long as the node is leaving\n',
    '  remove NODE   removes a node that will not return; the others make new copies of its samples\n',
  ].join('');
}
