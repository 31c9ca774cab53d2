// Reads options from the command line and the environment. The command line has precedence. An unknown option is
// refused, with a suggestion. Unknown environment variables are only reported if they resemble an option, because
// Kubernetes and others set variables with the same prefix.
import { editDistance, TimbalaError } from '../base/index.ts';
import { type BackupCommand, backupCommandNames, parseBackupCommand } from './backup-arguments.ts';
import { type LostCommand, parseLostCommand } from './lost-arguments.ts';
import { type BucketCommand, parseBucketCommand } from './bucket-arguments.ts';
import {
  CommandOptions,
  type Environment,
  type HelpCommand,
  httpAddressOf,
  httpAddressOption,
  type OptionTable,
} from './command-options.ts';
import { type ExportCommand, parseExportCommand } from './export-arguments.ts';
import { type ClusterAction, clusterActions, clusterHelp, nodeHelp } from './help.ts';
import { type ImportCommand, parseImportCommand } from './import-arguments.ts';
import { parseReportCommand, type ReportCommand } from './report-arguments.ts';
import { parseRuleCommand, type RuleCommand } from './rule-arguments.ts';
import { environmentName, type OptionName, optionNames, options, parseDurationMs } from '../server/index.ts';

export type Command =
  | HelpCommand
  | { readonly kind: 'version' }
  | ClusterCommand
  | ImportCommand
  | ExportCommand
  | BackupCommand
  | BucketCommand
  | LostCommand
  | ReportCommand
  | RuleCommand
  | {
      readonly kind: 'serve';
      readonly given: Readonly<Partial<Record<OptionName, string>>>;
      /** Those of the given options that came from the environment. */
      readonly variableOptions: readonly OptionName[];
      /** Variables that look like misspelt options. */
      readonly doubtfulVariables: readonly string[];
    };

/** A request of an operator to a running node. */
export interface ClusterCommand {
  readonly kind: 'cluster';
  readonly action: ClusterAction;
  /** The node to remove. */
  readonly node: string;
  /** Address of the node that gets the request: HOST:PORT, or a URL, which may contain a user and a password. */
  readonly httpAddress: string;
  readonly isForced: boolean;
  /** How long `may-stop` waits for a yes. */
  readonly waitMs?: number;
}

const commandNames = [
  'cluster',
  'import',
  'export',
  'rules',
  'config',
  ...backupCommandNames,
  'bucket',
  'lost',
  'report',
];
const isHelpOption = (argument: string | undefined): boolean => argument === '--help' || argument === '-h';
const clusterUsage =
  'timbala cluster status|may-stop|decommission|recommission|remove NODE [--http-addr=HOST:PORT|URL] [--wait=TIME] [--force]';

/** Throws COMMAND_INVALID. */
function parseClusterCommand(argv: readonly string[], environment: Environment): ClusterCommand | HelpCommand {
  const [actionText, ...rest] = argv;
  if (actionText === 'help' || argv.some(isHelpOption)) {
    return { kind: 'help', text: clusterHelp(clusterActions.find((each) => argv.includes(each))) };
  }
  const action = clusterActions.find((each) => each === actionText);
  const table: OptionTable = {
    'http-addr': httpAddressOption,
    ...(action === 'decommission' && { force: ['', ''] }),
    ...(action === 'may-stop' && { wait: ['TIME', ''] }),
  };
  const given = new CommandOptions(rest, table, clusterUsage);
  if (!action || given.words.length !== Number(action === 'remove')) throw given.refuse(argv.join(' '));
  const [node = ''] = given.words;
  const httpAddress = httpAddressOf(given, environment);
  const [isForced, waitText] = [given.has('force'), given.one('wait')];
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
export function parseArguments(argv: readonly string[], environment: Environment): Command {
  const [first, topic = ''] = argv;
  if ((first === 'help' || isHelpOption(first)) && commandNames.includes(topic)) {
    return parseArguments([...argv.slice(1), '--help'], environment);
  }
  if (first === 'help') return helpAbout(topic);
  if (first === 'cluster') return parseClusterCommand(argv.slice(1), environment);
  if (first === 'bucket') return parseBucketCommand(argv.slice(1), environment);
  if (first === 'lost') return parseLostCommand(argv.slice(1), environment);
  if (first === 'report') return parseReportCommand(argv.slice(1), environment);
  if (first === 'import') return parseImportCommand(argv.slice(1), environment);
  if (first === 'export') return parseExportCommand(argv.slice(1), environment);
  if (first === 'rules' || first === 'config') return parseRuleCommand(first, argv.slice(1), environment);
  if (backupCommandNames.includes(first ?? '')) return parseBackupCommand(argv, environment);
  const given: Partial<Record<OptionName, string>> = {};
  for (const name of optionNames) {
    const value = environment[environmentName(name)];
    if (value !== undefined) given[name] = value;
  }
  const ofVariables = new Set(optionNames.filter((name) => name in given));
  // parseArgs would take `-peers=a`, the spelling of Go's programs, for several short options.
  const rest = [...argv];
  for (let argument = rest.shift(); argument !== undefined; argument = rest.shift()) {
    if (isHelpOption(argument)) return { kind: 'help', text: nodeHelp() };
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
    ofVariables.delete(name);
  }
  return { kind: 'serve', given, variableOptions: [...ofVariables], doubtfulVariables: doubtfulVariables(environment) };
}

/** `timbala help` with something else than a command. Throws COMMAND_INVALID. */
function helpAbout(topic: string): HelpCommand {
  const action = clusterActions.find((each) => each === topic);
  if (action) return { kind: 'help', text: clusterHelp(action) };
  if (topic === '' || topic === 'help' || topic.startsWith('-')) return { kind: 'help', text: nodeHelp() };
  throw new TimbalaError('COMMAND_INVALID', `help ${topic}; the commands are ${commandNames.join(', ')}`);
}

function optionNamed(text: string): OptionName {
  const name = optionNames.find((each) => each === text);
  if (name !== undefined) return name;
  const nearest = nearestOf(text, [...optionNames, 'help', 'version']);
  throw new TimbalaError('OPTION_UNKNOWN', `--${text}; did you mean --${nearest.name}? See --help`);
}

function doubtfulVariables(environment: Environment): string[] {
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
