// Parses the options of a command, and prints their help. One table defines both.
import { parseArgs } from 'node:util';
import { nearName, TimbalaError } from '../base/index.ts';
import {
  type Environment,
  httpAddressVariable,
  keyFileNames,
  tlsVariables,
  tokenVariables,
} from '../client/variables.ts';
import { parseSwitch } from '../server/index.ts';

/** By name: a placeholder for the value (empty for a switch), and the help text. */
export type OptionTable = Readonly<Record<string, readonly [placeholder: string, help: string]>>;

export const keyFileOption: OptionTable = {
  'key-file': ['FILE', `the key of the node, with which the command is an admin; by default ${keyFileNames.variable}`],
};

/** Each command that asks a node takes its key. */
const withKeyFile = (table: OptionTable): OptionTable =>
  'http-addr' in table ? { ...table, ...keyFileOption } : table;

export const httpAddressOption: OptionTable[string] = [
  'HOST:PORT',
  `the running node, by default localhost:9080. To authenticate, set ${httpAddressVariable}=https://NAME:PASSWORD@HOST:PORT instead,\n` +
    `      or a token in ${tokenVariables.text} or ${tokenVariables.file}.\n` +
    `      If it requires a client certificate, set ${tlsVariables.cert_file} and ${tlsVariables.key_file}`,
];

export const isHelpOption = (argument: string | undefined): boolean => argument === '--help' || argument === '-h';

/** What an error adds after an unknown word. Empty if the word is known, or no name is near. */
export function guessAt(word: string | undefined, names: readonly string[], prefix = ''): string {
  const near = nearName(word ?? '', names);
  return near === undefined || near === word ? '' : ` (did you mean ${prefix}${near}?)`;
}

export interface HelpCommand {
  readonly kind: 'help';
  readonly text: string;
}

export class CommandOptions {
  /** Arguments that are not options. */
  readonly words: readonly string[];
  readonly isHelpWanted: boolean;
  /** The address of the node that is asked. */
  readonly httpAddress: string;
  readonly #usage: string;
  readonly #given = new Map<string, string[]>();

  /** Throws COMMAND_INVALID. */
  constructor(argv: readonly string[], listed: OptionTable, usage: string, environment: Environment) {
    this.#usage = usage;
    const table = withKeyFile(listed);
    const options = Object.fromEntries(
      Object.entries(table).map(([name, [placeholder]]) => [
        name,
        { type: placeholder === '' ? 'boolean' : 'string' } as const,
      ]),
    );
    // The strict mode has errors without a remedy, and refuses values that begin with a minus.
    const { tokens, positionals } = parseArgs({ args: [...argv], options, strict: false, tokens: true });
    this.words = positionals;
    for (const token of tokens) {
      if (token.kind !== 'option') continue;
      const { name, value, index } = token;
      const isHelp = isHelpOption(argv[index]);
      const [placeholder] = (Object.hasOwn(table, name) && table[name]) || [isHelp ? '' : undefined];
      if (placeholder === undefined)
        throw this.refuse(`${argv[index]} is unknown${guessAt(name, [...Object.keys(table), 'help'], '--')}`);
      if (placeholder === '' && value !== undefined) throw this.refuse(`--${name} takes no value`);
      if (placeholder !== '' && !value) throw this.refuse(`--${name}=${placeholder} needs its value`);
      this.#given.set(name, [...this.all(name), value ?? '']);
    }
    this.isHelpWanted = this.has('help') || this.has('h');
    this.httpAddress = this.withKey(this.one('http-addr') ?? (environment[httpAddressVariable] || 'localhost:9080'));
  }

  /** The address of a node, with the file of --key-file. */
  withKey(address: string): string {
    const path = this.one('key-file');
    if (path === undefined) return address;
    return `${address}${address.includes('?') ? '&' : '?'}${keyFileNames.parameter}=${encodeURIComponent(path).replaceAll('%2F', '/')}`;
  }

  refuse(what: string): TimbalaError {
    return new TimbalaError('COMMAND_INVALID', `${what}; expected ${this.#usage}`);
  }

  has(name: string): boolean {
    return this.#given.has(name);
  }

  all(name: string): readonly string[] {
    return this.#given.get(name) ?? [];
  }

  one(name: string): string | undefined {
    return this.all(name).at(-1);
  }

  /** For an option with the value on or off, which is off by default. Throws COMMAND_INVALID. */
  isOn(name: string): boolean {
    const isOn = parseSwitch(this.one(name) ?? 'off');
    if (isOn === undefined)
      throw new TimbalaError('COMMAND_INVALID', `--${name}=${this.one(name)}; expected on or off`);
    return isOn;
  }

  /** Throws COMMAND_INVALID if the value is not one of `choices`. */
  choice<Choice extends string>(name: string, choices: readonly Choice[]): Choice | undefined {
    const given = this.one(name);
    const found = choices.find((choice) => choice === given?.toLowerCase());
    if (given !== undefined && !found) {
      throw new TimbalaError('COMMAND_INVALID', `--${name}=${given}; expected ${choices.join(', ')}`);
    }
    return found;
  }
}

export function commandHelp(usage: string, about: string, table: OptionTable): string {
  const rows = Object.entries(withKeyFile(table)).map(
    ([name, [placeholder, help]]) => `  --${name}${placeholder && `=${placeholder}`}\n      ${help}\n`,
  );
  return `Usage: ${usage}\n\n${about}\n\nFlags\n${rows.join('')}`;
}

export interface CommandSyntax<Command> {
  readonly usage: string;
  readonly about: string;
  readonly options: OptionTable;
  /** Whether the word `help` asks for the help. Other commands may take a file of that name. */
  readonly hasHelpWord?: boolean;
  parse(options: CommandOptions, environment: Environment): Command;
}

/** The parser throws COMMAND_INVALID. */
export const parserOf =
  <Command>({ usage, about, options, hasHelpWord, parse }: CommandSyntax<Command>) =>
  (argv: readonly string[], environment: Environment): Command | HelpCommand => {
    const given = new CommandOptions(argv, options, usage, environment);
    const isHelp = given.isHelpWanted || (hasHelpWord && given.words[0] === 'help');
    return isHelp ? { kind: 'help', text: commandHelp(usage, about, options) } : parse(given, environment);
  };
