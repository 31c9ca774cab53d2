// The arguments and the help of `timbala report`.
import { TimbalaError } from '../base/index.ts';
import { profileSecondsMax } from '../server/index.ts';
import { httpAddressOption, parserOf } from './command-options.ts';

export interface ReportCommand {
  readonly kind: 'report';
  /** Undefined: a name with the time. */
  readonly output: string | undefined;
  /** Of each profile. 0: none. */
  readonly seconds: number;
  readonly httpAddress: string;
}

export const parseReportCommand = parserOf<ReportCommand>({
  usage: 'timbala report [--output=FILE] [--seconds=NUMBER] [--http-addr=HOST:PORT]',
  about:
    'Saves the status, the metrics and two short profiles of a running node in one archive, for a bug report. It has no samples,\n' +
    'no texts of queries and no secrets. It has the names and addresses of nodes, tenants with rules, and rule groups.',
  options: {
    output: ['FILE', 'the archive, by default timbala-report-TIME.tar.gz'],
    seconds: ['NUMBER', 'how long each profile takes, by default 10. Profiles need the role admin; 0 leaves them out'],
    'http-addr': httpAddressOption,
  },
  hasHelpWord: true,
  parse(given) {
    if (given.words.length > 0) throw given.refuse(`report ${given.words.join(' ')}`);
    const seconds = given.one('seconds') ?? '10';
    if (!/^\d+$/.test(seconds) || Number(seconds) > profileSecondsMax) {
      const expected = `expected a whole number from 0 to ${profileSecondsMax}`;
      throw new TimbalaError('COMMAND_INVALID', `--seconds=${seconds}; ${expected}`);
    }
    return { kind: 'report', output: given.one('output'), seconds: Number(seconds), httpAddress: given.httpAddress };
  },
});
