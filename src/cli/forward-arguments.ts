// Options of `timbala forward`.
import type { ExportRange } from '../export/index.ts';
import { httpAddressOption, parserOf } from './command-options.ts';
import { givenRange, rangeOptions } from './time-option.ts';

/** Sends stored samples of a running node to the receiver of an entry of `remote_write`. */
export interface ForwardCommand {
  readonly kind: 'forward';
  readonly name: string;
  readonly selectors: readonly string[];
  readonly range: Partial<ExportRange>;
  /** True: nothing is sent, and the gaps in the range are no longer listed. */
  readonly isDismissal: boolean;
  readonly configFile: string;
  readonly httpAddress: string;
}

export const parseForwardCommand = parserOf<ForwardCommand>({
  usage:
    'timbala forward NAME SELECTOR… --config-file=FILE [--start=TIME] [--end=TIME] [--dismiss] [--http-addr=HOST:PORT]',
  about:
    'Sends stored samples to the remote_write entry with this name, to copy history or to fill a gap.\n' +
    'The receiver must accept out-of-order samples of that age. See docs/operating/forwarding.md.',
  options: {
    'config-file': ['FILE', 'has the entry, and names it in timbala.forward'],
    ...rangeOptions,
    dismiss: ['', 'send nothing, and take the range out of the gaps on the Status page; needs no selector'],
    'http-addr': httpAddressOption,
  },
  parse(options) {
    const [name, ...selectors] = options.words;
    const configFile = options.one('config-file');
    if (!name) throw options.refuse('NAME is missing');
    const isDismissal = options.has('dismiss');
    if (selectors.length === 0 && !isDismissal)
      throw options.refuse(
        `a selector such as '{job="node"}' is required, because storage may have samples that the entry does not forward`,
      );
    if (!configFile) throw options.refuse('--config-file is missing');
    const range = givenRange(options);
    return { kind: 'forward', name, selectors, range, isDismissal, configFile, httpAddress: options.httpAddress };
  },
});
