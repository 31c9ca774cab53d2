// Options of `timbala rules` and `timbala config`.
import { TimbalaError } from '../base/index.ts';
import { featuresRefusal } from '../server/index.ts';
import type { Environment } from '../client/variables.ts';
import {
  type CommandOptions,
  guessAt,
  type HelpCommand,
  httpAddressOption,
  type OptionTable,
  parserOf,
} from './command-options.ts';
import { tenantOf, tenantOption } from './tenant-option.ts';
import { givenRange } from './time-option.ts';

interface ActionSyntax {
  /** What follows the action's name. With dots at its end, the last one may be repeated. */
  readonly words: string;
  readonly summary: string;
  readonly about: string;
  readonly options: OptionTable;
}

const asking = { 'http-addr': httpAddressOption, ...tenantOption };
const documentNames =
  'NAME is limits (series limits, drops and retention by selector), global (the settings of all rules), or\n' +
  'rules/TENANT/NAMESPACE/GROUP with each piece percent-encoded.';

const actions = {
  'rules check': {
    words: 'FILE…',
    summary: 'validates rule files and PrometheusRule objects',
    about: 'Needs no node.',
    options: {},
  },
  'rules test': {
    words: 'FILE…',
    summary: 'runs unit tests in the format of promtool test rules',
    about: 'Needs no node.',
    options: {
      run: ['REGEX', 'runs only the tests whose name matches'],
      'enable-feature': ['use-start-timestamps', 'evaluates as a node with this flag does'],
    },
  },
  'rules sync': {
    words: 'FILE…',
    summary: 'replaces the rules of a cluster with those in these files',
    about:
      "Each file replaces its namespace, and all of them take effect together. The namespace is the file's key namespace, or\n" +
      'NAMESPACE/NAME of a PrometheusRule, or else the path as it is written here.',
    options: {
      prune: ['', 'also removes all other namespaces, except those of --config-file'],
      'dry-run': ['', 'only shows what would change'],
      ...asking,
    },
  },
  'rules backfill': {
    words: 'RULE…',
    summary: 'evaluates recording rules for the past, and stores the results',
    about: 'Rules are evaluated in dependency order. The command only adds missing samples, so it is safe to repeat.',
    options: {
      start: ['TIME', 'start of the time range, such as 2024-01-31T13:00:00Z or 2024-01-31 (UTC); required'],
      end: ['TIME', 'end of the time range, in the same form; by default five minutes ago'],
      replace: ['', 'deletes the old samples for which the rule has results. Shows how many, and needs --yes to do it'],
      yes: ['', 'confirms --replace'],
      ...asking,
    },
  },
  'config check': {
    words: 'FILE',
    summary: 'validates a file for --config-file with its rule files, or for --web-config-file',
    about: 'Needs no node. The keys of the file show which of the two it is.',
    options: {
      scrape: ['on|off', 'on: also checks scrape_configs, as a node with --scrape=on does'],
      'evaluation-interval': ['TIME', 'has no effect; subqueries take their step from the file'],
    },
  },
  'config list': {
    words: '',
    summary: 'lists the stored settings (limits, global and rules), and where each comes from',
    about: '',
    options: asking,
  },
  'config get': { words: 'NAME', summary: 'prints a stored setting as YAML', about: documentNames, options: asking },
  'config set': {
    words: 'NAME FILE',
    summary: 'adds a stored setting, or replaces all of it',
    about: `${documentNames} FILE may be - for standard input.\nA setting that comes from --config-file can only be changed in that file.`,
    options: {
      yes: ['', 'confirms new or shorter retention entries in limits without asking'],
      ...asking,
    },
  },
  'config remove': { words: 'NAME', summary: 'removes a stored setting', about: documentNames, options: asking },
} satisfies Readonly<Record<string, ActionSyntax>>;

export type RuleAction = keyof typeof actions;

export interface RuleCommand {
  readonly kind: 'rules';
  readonly action: RuleAction;
  readonly words: readonly string[];
  readonly options: CommandOptions;
  readonly httpAddress: string;
  readonly tenant: string | undefined;
  readonly startMs: number | undefined;
  readonly endMs: number | undefined;
}

/** Throws COMMAND_INVALID. */
export function parseRuleCommand(
  command: 'rules' | 'config',
  [first = '', ...rest]: readonly string[],
  environment: Environment,
): RuleCommand | HelpCommand {
  const own = (Object.keys(actions) as RuleAction[]).filter((name) => name.startsWith(command));
  const action = own.find((name) => name === `${command} ${first}`);
  if (!action) {
    const rows = own
      .map((name) => `  ${`timbala ${name} ${actions[name].words}`.padEnd(32)}${actions[name].summary}\n`)
      .join('');
    const page = `docs/operating/${command === 'rules' ? 'rules' : 'configuration'}.md`;
    const text = `Usage\n${rows}\ntimbala help ${command} ACTION explains an action and its flags. See ${page}.\n`;
    if (['help', '--help', '-h'].includes(first)) return { kind: 'help', text };
    const guess = guessAt(
      first,
      own.map((name) => name.slice(command.length + 1)),
    );
    throw new TimbalaError(
      'COMMAND_INVALID',
      `${`${command} ${first}`.trim()}${guess}; expected one of\n${rows.trimEnd()}`,
    );
  }
  const { words, summary, about, options }: ActionSyntax = actions[action];
  const usage = `timbala ${action} ${words} [flags]`.replace('  ', ' ');
  const text = `${summary.charAt(0).toUpperCase()}${summary.slice(1)}. ${about}`.trim();
  return parserOf({ usage, about: text, options, parse: (given) => commandOf(action, given) })(rest, environment);
}

function commandOf(action: RuleAction, options: CommandOptions): RuleCommand {
  const { words } = actions[action];
  const wantedCount = words.split(' ').filter(Boolean).length;
  const givenCount = options.words.length;
  if (givenCount < wantedCount) throw options.refuse(`${words} is missing`);
  if (givenCount > wantedCount && !words.endsWith('…'))
    throw options.refuse(`${options.words[wantedCount]} is one argument too many`);
  const { startMs, endMs } = givenRange(options);
  const refusal = featuresRefusal(options.all('enable-feature').join());
  if (refusal !== undefined) throw options.refuse(`--enable-feature: ${refusal}`);
  if (action === 'rules backfill' && startMs === undefined) throw options.refuse('--start is missing');
  return {
    kind: 'rules',
    action,
    words: options.words,
    options,
    httpAddress: options.httpAddress,
    tenant: tenantOf(options),
    startMs,
    endMs,
  };
}
