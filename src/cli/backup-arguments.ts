// Options of `timbala backup`, `restore`, `sync` and `compare`.
import { type KeepRule, usualKeepRule } from '../backup/index.ts';
import { errorText, TimbalaError } from '../base/index.ts';
import type { ObjectPlace } from '../ports/index.ts';
import type { SideAddresses } from '../proof/index.ts';
import { parseSelector } from '../promql/parse/index.ts';
import { parseDurationMs } from '../server/index.ts';
import type { Environment } from '../client/variables.ts';
import {
  commandHelp,
  CommandOptions,
  type CommandSyntax,
  guessAt,
  type HelpCommand,
  httpAddressOption,
  keyFileOption,
  type OptionTable,
} from './command-options.ts';
import { objectOptions, objectPlace } from './object-options.ts';
import { tenantOf } from './tenant-option.ts';
import { chosenRange, rangeOptions as times } from './time-option.ts';

/** A backup in a place. Without a name: the newest complete one. */
export interface NamedBackup {
  readonly place: ObjectPlace;
  readonly name: string | undefined;
}

/** The address of a running node, or a backup. */
export type NamedOrigin = string | NamedBackup;

/** Inclusive; may be infinite. */
export interface ChosenTime {
  readonly startMs: number;
  readonly endMs: number;
}

export interface SaveAction {
  readonly action: 'save';
  readonly httpAddress: string;
  readonly place: ObjectPlace;
  readonly isPartial: boolean;
  readonly takesOver: boolean;
}

export interface TransferAction extends ChosenTime {
  readonly action: 'restore' | 'sync';
  readonly origin: NamedOrigin;
  readonly httpAddress: string;
  readonly selectors: readonly string[];
  /** Undefined: all. */
  readonly tenant?: string | undefined;
  readonly deleted: 'skip' | 'restore' | undefined;
  /** True: a sync copies series as they are, whatever external labels the two sites have. */
  readonly isMirror: boolean;
}

/** `timbala restore --document`. */
export interface DocumentsAction {
  readonly action: 'documents';
  readonly origin: NamedBackup;
  readonly httpAddress: string;
  /** One that ends with a slash stands for all below it. */
  readonly names: readonly string[];
  readonly isPrinted: boolean;
  readonly isConfirmed: boolean;
}

export interface CompareAction extends ChosenTime {
  readonly action: 'compare';
  readonly ends: readonly [NamedOrigin, NamedOrigin];
  /** True: all differing series are named, not only some of the newest day. */
  readonly namesAll: boolean;
}

export interface PrometheusCompareAction extends SideAddresses, ChosenTime {
  readonly action: 'compare-prometheus';
  /** The text of `matchers`. */
  readonly selector: string | undefined;
  readonly isLive: boolean;
  /** True: every differing metric is named, not only the first twenty. */
  readonly namesAll: boolean;
}

export type BackupAction =
  | SaveAction
  | TransferAction
  | DocumentsAction
  | CompareAction
  | PrometheusCompareAction
  | { readonly action: 'list'; readonly place: ObjectPlace }
  | ({ readonly action: 'verify'; readonly readsAll: boolean } & NamedBackup)
  | { readonly action: 'release'; readonly place: ObjectPlace; readonly name: string }
  | { readonly action: 'prune'; readonly place: ObjectPlace; readonly keep: KeepRule; readonly isTrial: boolean };

export type BackupCommand = { readonly kind: 'backups' } & BackupAction;

type Syntax = CommandSyntax<BackupAction>;

const from: OptionTable = { from: ['URL', 'the backup location: s3://BUCKET/PREFIX, or a directory'] };
const named: OptionTable = { backup: ['NAME', 'a name from timbala backup list; by default the newest complete one'] };
const deleted: OptionTable = {
  deleted: ['skip|restore', 'whether to bring back samples that were deleted on purpose; needed only if there are any'],
};
const tenant: OptionTable = { tenant: ['NAME', 'only the data of this tenant; by default all tenants'] };
const documents: OptionTable = {
  document: [
    'NAME',
    'restores only this stored setting (limits, global or rules/…) and no samples, and replaces the current one.\n' +
      '      May be repeated; rules/ stands for all rules',
  ],
  print: ['', 'with --document: only prints the text'],
  yes: ['', 'with --document=limits: confirms new or shorter retention entries without asking'],
};
const ends =
  'A and B are each HOST:PORT or the URL of a running node, which stands for its cluster, or a backup location: s3://BUCKET/PREFIX\n' +
  'or a directory, with #NAME for an older backup. env:VARIABLE keeps a URL with a password off the command line.\n' +
  'If a node requires a client certificate, end its URL with ?cert_file=FILE&key_file=FILE. For a token, add token_file=FILE, and for\n' +
  'a key of its own cluster_key_file=FILE.';

const syntaxes: Readonly<Record<string, Syntax>> = {
  backup: {
    usage: 'timbala backup --to=URL [--http-addr=HOST:PORT], or timbala backup list|verify|prune|release --from=URL',
    about:
      'Backs up a running node or its whole cluster. It saves each sample once, and only the days that have changed.\n' +
      'timbala help backup ACTION explains list, verify, prune and release.',
    options: {
      to: ['URL', 'the backup location: s3://BUCKET/PREFIX, or a directory'],
      'http-addr': httpAddressOption,
      partial: [
        '',
        'if too many nodes are down or data is damaged, saves the rest; without this flag, that is an error',
      ],
      'take-over': [
        '',
        'uses the backup location even if it belongs to another cluster or a clone, has lost its backups, or lacks parent directories',
      ],
    },
    parse: (options) => ({
      action: 'save',
      place: placeOf(options, 'to'),
      httpAddress: options.httpAddress,
      isPartial: options.has('partial'),
      takesOver: options.has('take-over'),
    }),
  },
  'backup list': {
    usage: 'timbala backup list --from=URL',
    about: 'Shows the backups in a backup location, the newest first.',
    options: from,
    parse: (options) => ({ action: 'list', place: placeOf(options, 'from') }),
  },
  'backup verify': {
    usage: 'timbala backup verify --from=URL [--backup=NAME] [--read]',
    about: 'Checks that every object of a backup exists and has the right size. This does not need a running node.',
    options: {
      ...from,
      ...named,
      read: ['', 'also reads every byte and every sample. TMPDIR needs room for the largest day'],
    },
    parse: (options) => ({ action: 'verify', ...backupOf(options), readsAll: options.has('read') }),
  },
  'backup prune': {
    usage: 'timbala backup prune --from=URL [--keep-all=TIME] [--keep-daily=TIME] [--keep-monthly=TIME] [--dry-run]',
    about:
      'Removes old backups, and the objects that no backup needs. ' +
      'Ages are measured from the newest complete backup, which is always kept.',
    options: {
      ...from,
      'keep-all': ['TIME', 'how long every backup is kept; by default 2d'],
      'keep-daily': ['TIME', 'how long the last backup of each day is kept; by default 30d'],
      'keep-monthly': ['TIME', 'how long the last backup of each month is kept; by default 1y'],
      'dry-run': ['', 'only shows what would be removed'],
    },
    parse: (options) => ({
      action: 'prune',
      place: placeOf(options, 'from'),
      keep: keepOf(options),
      isTrial: options.has('dry-run'),
    }),
  },
  'backup release': {
    usage: 'timbala backup release --from=URL --backup=NAME',
    about:
      'A backup is held, and never pruned, if it has samples that the cluster has lost. This ends the hold.\n' +
      'It removes nothing; later prunes treat the backup like any other.',
    options: { ...from, backup: ['NAME', 'a backup that timbala backup list shows as held'] },
    parse: (options) => {
      const { place, name } = backupOf(options);
      if (name === undefined) throw options.refuse('--backup is missing');
      return { action: 'release', place, name };
    },
  },
  restore: {
    usage: 'timbala restore --from=URL [--backup=NAME] [SELECTOR]… [--start=TIME] [--end=TIME] [--http-addr=HOST:PORT]',
    about:
      'Restores the samples of a backup into a running node or a cluster of any size, newest day first.\n' +
      'To restore only some series, add selectors such as up{job="a"}. If the command is interrupted, run it again to continue.',
    options: { ...from, ...named, ...times, ...deleted, ...tenant, ...documents, 'http-addr': httpAddressOption },
    parse: (options) =>
      documentsOf(options) ?? {
        action: 'restore',
        origin: backupOf(options),
        httpAddress: options.httpAddress,
        ...transferOf(options, options.words),
      },
  },
  sync: {
    usage: 'timbala sync A B [SELECTOR]… [--start=TIME] [--end=TIME]',
    about:
      "Copies the samples of A to B, for the days in which they differ. It leaves out the nodes' own metrics and the state of rules.\n" +
      `It removes nothing. B must be running.\n${ends}`,
    options: {
      ...times,
      ...deleted,
      ...tenant,
      mirror: ['', 'copies all as it is, even if external labels differ, or both sites were scraping'],
      ...keyFileOption,
    },
    parse: (options, environment) => {
      const [origin, httpAddress] = endsOf(options, environment);
      if (typeof httpAddress !== 'string') throw options.refuse('B is not HOST:PORT or the URL of a running node');
      return { action: 'sync', origin, httpAddress, ...transferOf(options, options.words.slice(2)) };
    },
  },
  compare: {
    usage: 'timbala compare A B [--start=TIME] [--end=TIME] [--series], or timbala compare --prometheus=URL B',
    about:
      "Shows the days in which the samples of A and B differ. It ignores the nodes' own metrics and the state of rules.\n" +
      'With --prometheus, it proves that the running node B has every sample of that server. See docs/operating/comparing.md.\n' +
      'The exit status is 0 only if it finds no difference.\n' +
      ends,
    options: {
      ...times,
      prometheus: [
        'URL',
        'a Prometheus, Thanos, Mimir or VictoriaMetrics in place of A, by default for its last 30 days.\n' +
          '      It gets only the credentials in this URL. End it with ?tenant=NAME for a tenant of Mimir',
      ],
      tenant: ['NAME', 'with --prometheus: the tenant in B'],
      match: ['SELECTOR', 'with --prometheus: compares only these series'],
      live: ['', 'with --prometheus: checks that B receives the same series now, and has the same healthy rules'],
      series: ['', 'lists all that differs; by default only examples'],
      ...keyFileOption,
    },
    parse: (options, environment) => {
      if (options.has('prometheus')) return prometheusComparisonOf(options, environment);
      const misplaced = ['tenant', 'match', 'live'].find((name) => options.has(name));
      if (misplaced) throw options.refuse(`--${misplaced} needs --prometheus`);
      if (options.words.length > 2) throw options.refuse(`${options.words.length} arguments are too many`);
      return {
        action: 'compare',
        ends: endsOf(options, environment),
        ...chosenRange(options),
        namesAll: options.has('series'),
      };
    },
  },
};

/** All that the options `--s3-…` apply to. */
export function placesOf(action: BackupAction): ObjectPlace[] {
  if ('place' in action) return [action.place];
  if (action.action === 'compare-prometheus') return [];
  const origins = 'ends' in action ? action.ends : [action.origin];
  return origins.flatMap((origin) => (typeof origin === 'string' ? [] : origin.place));
}

/** `argv` begins with backup, restore, compare or sync. Throws COMMAND_INVALID. */
export function parseBackupCommand(argv: readonly string[], environment: Environment): BackupCommand | HelpCommand {
  const wordsCount = Object.hasOwn(syntaxes, argv.slice(0, 2).join(' ')) ? 2 : 1;
  const name = argv.slice(0, wordsCount).join(' ');
  const { usage, about, options: own, parse } = syntaxes[name] as Syntax;
  const table = { ...own, ...objectOptions };
  const actions = Object.keys(syntaxes).flatMap((each) => each.split(' ')[1] ?? []);
  const guess = name === 'backup' && !argv[1]?.startsWith('-') && guessAt(argv[1], actions);
  if (guess) throw new TimbalaError('COMMAND_INVALID', `backup ${argv[1]}${guess}; expected ${usage}`);
  const options = new CommandOptions(argv.slice(wordsCount), table, usage, environment);
  if (options.isHelpWanted)
    return { kind: 'help', text: commandHelp(usage, `${about}\nSee docs/operating/backups.md.`, table) };
  if (name.startsWith('backup') && options.words.length > 0) throw options.refuse('it takes only flags');
  return { kind: 'backups', ...parse(options, environment) };
}

function placeOf(options: CommandOptions, name: 'to' | 'from'): ObjectPlace {
  const url = options.one(name);
  if (url === undefined) throw options.refuse(`--${name} is missing`);
  return objectPlace(url, options);
}

const backupOf = (options: CommandOptions): NamedBackup => ({
  place: placeOf(options, 'from'),
  name: options.one('backup'),
});

function transferOf(
  options: CommandOptions,
  selectors: readonly string[],
): Omit<TransferAction, 'action' | 'origin' | 'httpAddress'> {
  return {
    selectors,
    tenant: tenantOf(options),
    ...chosenRange(options),
    deleted: options.choice('deleted', ['skip', 'restore']),
    isMirror: options.has('mirror'),
  };
}

/** Undefined if no document is named. */
function documentsOf(options: CommandOptions): DocumentsAction | undefined {
  const names = options.all('document');
  const isPrinted = options.has('print');
  const isConfirmed = options.has('yes');
  if (names.length === 0) {
    if (isPrinted || isConfirmed) throw options.refuse(`--${isPrinted ? 'print' : 'yes'} needs --document`);
    return undefined;
  }
  if (options.words.length > 0 || ['start', 'end', 'deleted', 'tenant'].some((name) => options.has(name)))
    throw options.refuse(
      '--document restores no samples, so it takes no selector, --start, --end, --deleted or --tenant',
    );
  return {
    action: 'documents',
    origin: backupOf(options),
    httpAddress: options.httpAddress,
    names,
    isPrinted,
    isConfirmed,
  };
}

function keepOf(options: CommandOptions): KeepRule {
  const durationOf = (name: string, usualMs: number): number => {
    const text = options.one(name);
    const durationMs = text === undefined ? usualMs : text === '0' ? 0 : parseDurationMs(text);
    if (durationMs === undefined) throw options.refuse(`--${name}=${text} is not a time such as 12h, 30d or 1y`);
    return durationMs;
  };
  return {
    allMs: durationOf('keep-all', usualKeepRule.allMs),
    dailyMs: durationOf('keep-daily', usualKeepRule.dailyMs),
    monthlyMs: durationOf('keep-monthly', usualKeepRule.monthlyMs),
  };
}

function prometheusComparisonOf(options: CommandOptions, environment: Environment): PrometheusCompareAction {
  const [word, ...more] = options.words;
  if (word === undefined || more.length > 0) throw options.refuse('--prometheus takes the place of A, so name only B');
  const httpAddress = endOf(word, options, environment);
  const foreignAddress = valueOf(options.one('prometheus') ?? '', options, environment);
  if (typeof httpAddress !== 'string' || !/^https?:\/\/|^[^/]+:\d+(?:[/?]|$)/i.test(foreignAddress))
    throw options.refuse('with --prometheus, both sides must be HOST:PORT or the URL of a running server');
  const chosen = { tenant: tenantOf(options), ...chosenRange(options), namesAll: options.has('series') };
  const isLive = options.has('live');
  if (isLive && (options.has('start') || options.has('end'))) throw options.refuse('--live takes no --start or --end');
  return { action: 'compare-prometheus', foreignAddress, httpAddress, isLive, ...chosen, ...matchOf(options) };
}

function matchOf(options: CommandOptions): Pick<PrometheusCompareAction, 'selector' | 'matchers'> {
  if (options.all('match').length > 1) throw options.refuse('--match is given twice');
  const selector = options.one('match');
  try {
    return { selector, matchers: selector === undefined ? [] : parseSelector(selector) };
  } catch (error) {
    throw options.refuse(`--match: ${errorText(error)}`);
  }
}

function endsOf(options: CommandOptions, environment: Environment): [NamedOrigin, NamedOrigin] {
  return [endOf(options.words[0], options, environment), endOf(options.words[1], options, environment)];
}

function endOf(word: string | undefined, options: CommandOptions, environment: Environment): NamedOrigin {
  if (word === undefined) throw options.refuse('A or B is missing');
  const text = valueOf(word, options, environment);
  if (/^https?:\/\/|^[^/]+:\d+$/i.test(text)) return options.withKey(text);
  const [, url = text, name] = /^(.*)#(\d{8}T\d{6}Z-[\da-f]+)$/s.exec(text) ?? [];
  return { place: objectPlace(url, options), name };
}

/** `env:NAME` stands for the value of that variable. */
function valueOf(word: string, options: CommandOptions, environment: Environment): string {
  const text = word.startsWith('env:') && !/^env:\d+$/.test(word) ? environment[word.slice(4)] : word;
  if (!text) throw options.refuse(word === '' ? 'an address is empty' : `the variable ${word.slice(4)} is not set`);
  return text;
}
