// Options of `timbala import`.
import { errorMessage } from '../base/index.ts';
import { decimalSigns, escapeStyles, textFormatNames, type TextReading, timeUnits } from '../import/index.ts';
import type { ImportOrder } from '../import/storing/index.ts';
import { compileRegex } from '../model/index.ts';
import type { ObjectPlace } from '../ports/index.ts';
import { type CommandOptions, httpAddressOption, parserOf } from './command-options.ts';
import { tenantOf, tenantOption } from './tenant-option.ts';
import { objectOptions, objectPlace } from './object-options.ts';
import { chosenRange, timeOption } from './time-option.ts';

/** Brings samples into a running node. */
export interface ImportCommand extends ImportOrder {
  readonly kind: 'import';
  /** The data directory of a Prometheus, a bucket, or a text file. `-` is standard input. */
  readonly path: string;
  /** Defined if `path` is a URL. */
  readonly bucket: ObjectPlace | undefined;
  readonly receiptPath: string | undefined;
  /** Options for what a text file itself does not say. */
  readonly reading: TextReading & { readonly time?: number | 'now' | undefined };
}

const pairsOf = (options: CommandOptions, flag: string): [name: string, value: string][] =>
  options.all(flag).map((given) => {
    const [, name, value] = /^([^=]+)=(.*)$/s.exec(given) ?? [];
    if (name === undefined || value === undefined) throw options.refuse(`--${flag}=${given} has no NAME=VALUE`);
    return [name, value];
  });

function patternsOf(options: CommandOptions, name: string): readonly string[] {
  for (const pattern of options.all(name)) {
    try {
      compileRegex(pattern);
    } catch (error) {
      throw options.refuse(`--${name}=${pattern}: ${errorMessage(error)}`);
    }
  }
  return options.all(name);
}

export const parseImportCommand = parserOf<ImportCommand>({
  usage:
    'timbala import DIRECTORY|s3://BUCKET/PREFIX|FILE|- [--label=NAME=VALUE]… [--http-addr=HOST:PORT] [--dry-run] [flags]',
  about:
    'Sends old samples to a running node: the data directory of a Prometheus, a bucket of Thanos or Mimir,\n' +
    'or a text file (OpenMetrics, JSON, CSV).\n' +
    'See docs/operating/importing.md.',
  options: {
    label: [
      'NAME=VALUE',
      'adds the label to each series that does not have it; NAME= leaves out an external label of blocks. Can be repeated',
    ],
    'http-addr': httpAddressOption,
    ...tenantOption,
    'dry-run': ['', 'reads and checks everything, and sends nothing'],
    'normalize-bounds': ['', 'spells le and quantile as Prometheus 3 does, 1 as 1.0; for the data of Prometheus 2'],
    start: ['TIME', 'leaves out the samples before this time, such as 2024-01-31T13:00:00Z'],
    end: ['TIME', 'leaves out the samples after this time'],
    only: ['NAME=VALUE', 'imports only the blocks with this external label; can be repeated'],
    receipt: ['FILE', 'notes the blocks that are stored in this file, so that the next run skips them'],
    counter: ['REGEX', 'in downsampled blocks of Thanos, metrics with these names are counters; can be repeated'],
    gauge: ['REGEX', 'the same for gauges'],
    ...objectOptions,
    format: [textFormatNames.join('|'), 'format of a text file, if its name and its first line do not show it'],
    encoding: ['NAME', 'encoding of text that is not UTF-8, such as windows-1252'],
    time: [
      'TIME',
      'timestamp for samples that have none, as on a /metrics page: now, or a time such as 2024-01-31T13:00:00Z',
    ],
    'time-unit': [timeUnits.join('|'), 'unit of Unix timestamps, if they have too few digits to detect it'],
    'time-zone': ['ZONE', 'time zone of dates without one: UTC, +02:00 or a name such as Europe/Berlin'],
    escapes: [
      escapeStyles.join('|'),
      "whether \\t and \\x1b in label values are kept as text, or decoded as promtool's escape sequences",
    ],
    decimal: [decimalSigns.join('|'), 'CSV: the decimal separator'],
    'letter-case': ['keep|lower', 'CSV: whether upper-case label names are kept, or converted to lower case'],
    'time-column': ['NAME', 'CSV: the column of times, if it is not called time'],
    'value-column': ['NAME', 'CSV: the column of values, if it is not called value'],
    'metric-column': ['NAME', 'CSV: the column of metric names, if it is not called metric'],
    'column-label': ['LABEL', 'CSV with a column for each series: the label that gets the column names as values'],
  },
  parse(options) {
    const range = chosenRange(options);
    const [path, ...more] = options.words;
    if (path === undefined || more.length > 0)
      throw options.refuse(`${options.words.length} directories or files are named`);
    return {
      kind: 'import',
      path,
      bucket: /^\w+:\/\//.test(path) ? objectPlace(path, options) : undefined,
      httpAddress: options.httpAddress,
      tenant: tenantOf(options),
      labels: pairsOf(options, 'label'),
      only: pairsOf(options, 'only'),
      range,
      normalizesBounds: options.has('normalize-bounds'),
      receiptPath: options.one('receipt'),
      kinds: { counter: patternsOf(options, 'counter'), gauge: patternsOf(options, 'gauge') },
      isDryRun: options.has('dry-run'),
      reading: {
        format: options.choice('format', textFormatNames),
        encoding: options.one('encoding'),
        time: options.one('time') === 'now' ? 'now' : timeOption(options, 'time'),
        timeUnit: options.choice('time-unit', timeUnits),
        timeZone: options.one('time-zone'),
        escapes: options.choice('escapes', escapeStyles),
        decimal: options.choice('decimal', decimalSigns),
        letterCase: options.choice('letter-case', ['keep', 'lower'] as const),
        timeColumn: options.one('time-column'),
        valueColumn: options.one('value-column'),
        metricColumn: options.one('metric-column'),
        columnLabel: options.one('column-label'),
      },
    };
  },
});
