// The arguments and the help of `timbala key` and `timbala token`.
import { type Role, roleNames } from '../access/index.ts';
import { type CommandOptions, guessAt, httpAddressOption, parserOf } from './command-options.ts';

export interface KeyCommand {
  readonly kind: 'key';
  readonly path: string;
}

export const parseKeyCommand = parserOf<KeyCommand>({
  usage: 'timbala key create FILE',
  about:
    'Writes a new key for --key-file, which only its owner can read. If the file exists, it is kept. All members of a cluster\n' +
    'need the same key, and anyone who has it is an admin. See docs/operating/log-in.md.',
  options: {},
  hasHelpWord: true,
  parse(given) {
    const [action, path] = given.words;
    if (action !== 'create' || !path || given.words.length > 2)
      throw given.refuse(`key ${given.words.join(' ')}`.trim() + guessAt(action, ['create']));
    return { kind: 'key', path };
  },
});

export interface TokenCreation {
  readonly action: 'create';
  readonly name: string;
  readonly roles: readonly Role[];
  readonly tenants: readonly string[];
  /** Undefined: the token is printed. */
  readonly output: string | undefined;
}

export type TokenCommand = { readonly kind: 'token'; readonly httpAddress: string } & (
  | TokenCreation
  | { readonly action: 'list'; readonly isYaml: boolean }
  | { readonly action: 'revoke'; readonly name: string }
);

const actions = ['create', 'list', 'revoke'] as const;
const actionOfFlag = { role: 'create', tenant: 'create', output: 'create', yaml: 'list' };

const listOf = (given: CommandOptions, flag: string): string[] => [
  ...new Set(given.all(flag).flatMap((text) => text.split(','))),
];

export const parseTokenCommand = parserOf<TokenCommand>({
  usage: 'timbala token create NAME --role=ROLE [--output=FILE], timbala token list, or timbala token revoke NAME',
  about:
    'Manages the tokens with which clients authenticate. Every member of the cluster accepts them, and backups have them.\n' +
    'A token is shown only once. To replace one, create a second, and then revoke the first. See docs/operating/log-in.md.',
  options: {
    role: ['ROLE,…', `with create: what the token permits, of ${roleNames.join(', ')}`],
    tenant: ['NAME,…', "with create: binds the token to these tenants, or to all with '*'"],
    output: [
      'FILE',
      'with create: writes the token to a new file that only its owner can read, instead of printing it',
    ],
    yaml: ['', 'with list: prints the tokens as a section of the web configuration file'],
    'http-addr': httpAddressOption,
  },
  hasHelpWord: true,
  parse(given) {
    const [word, name = ''] = given.words;
    const action = actions.find((each) => each === word);
    if (!action || given.words.length !== (action === 'list' ? 1 : 2))
      throw given.refuse(`token ${given.words.join(' ')}`.trim() + guessAt(word, actions));
    for (const [flag, itsAction] of Object.entries(actionOfFlag))
      if (given.has(flag) && action !== itsAction) throw given.refuse(`--${flag} is only for token ${itsAction}`);
    const common = { kind: 'token', httpAddress: given.httpAddress } as const;
    if (action === 'list') return { ...common, action, isYaml: given.has('yaml') };
    if (action === 'revoke') return { ...common, action, name };
    const wanted = listOf(given, 'role');
    const roles = roleNames.filter((role) => wanted.includes(role));
    if (roles.length === 0 || roles.length < wanted.length)
      throw given.refuse(`--role needs some of ${roleNames.join(', ')}`);
    return { ...common, action, name, roles, tenants: listOf(given, 'tenant'), output: given.one('output') };
  },
});
