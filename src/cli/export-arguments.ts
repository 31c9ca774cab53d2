// Options of `timbala export`.
import {
  type ExportFormatName,
  exportFormatNames as formatNames,
  exportFormats,
  type ExportRange,
} from '../export/index.ts';
import { httpAddressOption, parserOf } from './command-options.ts';
import { tenantOf, tenantOption } from './tenant-option.ts';
import { givenRange, rangeOptions } from './time-option.ts';

/** Writes samples of a running node to a file. */
export interface ExportCommand {
  readonly kind: 'export';
  /** PromQL selectors such as up{job="a"}. All series that match one of them are exported. */
  readonly selectors: readonly string[];
  readonly format: ExportFormatName;
  /** A file, or an empty directory for formats with several files. Undefined: standard output. */
  readonly output: string | undefined;
  readonly range: Partial<ExportRange>;
  readonly httpAddress: string;
  readonly tenant?: string | undefined;
  /** If true, the export continues although samples may be missing. */
  readonly isPartial: boolean;
}

export const parseExportCommand = parserOf<ExportCommand>({
  usage:
    'timbala export [SELECTOR]… [--format=FORMAT] [--output=PATH] [--start=TIME] [--end=TIME] [--http-addr=HOST:PORT]',
  about:
    'Exports samples of a running node or its cluster: those that match a selector such as up{job="a"}, or all without one.\n' +
    'timbala import reads them back. See docs/operating/exporting.md.',
  options: {
    format: [formatNames.join('|'), 'by default, the format that matches the file extension'],
    output: [
      'PATH',
      'the file to write, compressed if it ends with .gz; by default standard output. For tsdb an empty directory',
    ],
    ...rangeOptions,
    'http-addr': httpAddressOption,
    ...tenantOption,
    partial: ['', 'exports the rest if nodes are down, data is damaged, or the format cannot hold histograms'],
  },
  parse(options) {
    const output = options.one('output');
    const format = options.choice('format', formatNames) ?? formatOf(output);
    if (!format) throw options.refuse(`the format is missing: --format=${formatNames.join('|')}`);
    return {
      kind: 'export',
      selectors: options.words.length > 0 ? options.words : ['{__name__!=""}'],
      format,
      output,
      range: givenRange(options),
      isPartial: options.has('partial'),
      httpAddress: options.httpAddress,
      tenant: tenantOf(options),
    };
  },
});

function formatOf(output: string | undefined): ExportFormatName | undefined {
  const ending = /\.(\w+)(?:\.gz)?$/.exec(output?.toLowerCase() ?? '')?.[1];
  return formatNames.find((name) => {
    const format = exportFormats[name];
    return ending !== undefined && 'endings' in format && format.endings.includes(ending);
  });
}
