// The arguments and the help of `timbala lost`.
import { guessAt, httpAddressOption, parserOf } from './command-options.ts';

export interface LostCommand {
  readonly kind: 'lost';
  readonly action: 'list' | 'give-up';
  readonly httpAddress: string;
  readonly isConfirmed: boolean;
}

export const parseLostCommand = parserOf<LostCommand>({
  usage: 'timbala lost list|give-up [flags]',
  about:
    "list shows the data files that a running node or its cluster can't read: they are damaged, or the bucket has lost their objects.\n" +
    'give-up removes them permanently, which ends the warnings. Try timbala restore first. See docs/operating/bucket.md.',
  options: { yes: ['', 'removes the files without asking'], 'http-addr': httpAddressOption },
  hasHelpWord: true,
  parse(given) {
    const [action] = given.words;
    if (given.words.length !== 1 || (action !== 'list' && action !== 'give-up'))
      throw given.refuse(`lost ${given.words.join(' ')}`.trim() + guessAt(action, ['list', 'give-up']));
    return { kind: 'lost', action, httpAddress: given.httpAddress, isConfirmed: given.has('yes') };
  },
});
