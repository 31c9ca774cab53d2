// The arguments and the help of `timbala delete`.
import { type CommandOptions, httpAddressOption, parserOf } from './command-options.ts';
import { tenantOf, tenantOption } from './tenant-option.ts';
import { givenRange, rangeOptions } from './time-option.ts';

export interface DeleteCommand {
  readonly kind: 'delete';
  readonly selectors: readonly string[];
  readonly options: CommandOptions;
  readonly startMs: number | undefined;
  readonly endMs: number | undefined;
  readonly httpAddress: string;
  readonly tenant: string | undefined;
  readonly isConfirmed: boolean;
  readonly isDryRun: boolean;
}

export const parseDeleteCommand = parserOf<DeleteCommand>({
  usage: 'timbala delete SELECTOR… [flags]',
  about:
    'Shows the series and samples that the selectors match, asks, and then deletes them permanently.\n' +
    'Both ends of the range are included. It needs the role admin. See docs/operating/fixing-data.md.',
  options: {
    ...rangeOptions,
    'dry-run': ['', 'only shows what would be deleted'],
    yes: ['', 'deletes without asking'],
    'http-addr': httpAddressOption,
    ...tenantOption,
  },
  hasHelpWord: true,
  parse(given) {
    if (given.words.length === 0) throw given.refuse('no selector is named');
    const { startMs, endMs } = givenRange(given);
    return {
      kind: 'delete',
      selectors: given.words,
      options: given,
      startMs,
      endMs,
      httpAddress: given.httpAddress,
      tenant: tenantOf(given),
      isConfirmed: given.has('yes'),
      isDryRun: given.has('dry-run'),
    };
  },
});
