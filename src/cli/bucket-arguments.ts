// The arguments and the help of `timbala bucket`.
import { guessAt, httpAddressOption, parserOf } from './command-options.ts';

export interface BucketCommand {
  readonly kind: 'bucket';
  /** The store to remove. Undefined: list them. */
  readonly store: string | undefined;
  readonly httpAddress: string;
  readonly isConfirmed: boolean;
}

export const parseBucketCommand = parserOf<BucketCommand>({
  usage: 'timbala bucket list|remove ID [flags]',
  about:
    'Each data directory keeps its old samples in the bucket under its own id. list shows the ids. remove deletes the objects of\n' +
    'a lost data directory, except those that other nodes need. The node at --http-addr does the work, with its own credentials.',
  options: { yes: ['', 'removes without asking'], 'http-addr': httpAddressOption },
  hasHelpWord: true,
  parse(given) {
    const [action, store] = given.words;
    const wordsCount = action === 'list' ? 1 : action === 'remove' ? 2 : undefined;
    if (given.words.length !== wordsCount)
      throw given.refuse(`bucket ${given.words.join(' ')}`.trim() + guessAt(action, ['list', 'remove']));
    return { kind: 'bucket', store, httpAddress: given.httpAddress, isConfirmed: given.has('yes') };
  },
});
