// Go's print, println and printf. A verb that does not suit its value is no error: Go writes `%!d(string=a)` into the text.
import { compareUtf8 } from '../../model/index.ts';
import { describeCharacter, quoteGoText } from '../../promql/parse/index.ts';
import { magnitudeText } from './float-format.ts';
import { demandLength, type GoObject, type GoValue, isPointer, plainOf, typeName } from './values.ts';

interface Verb {
  readonly letter: string;
  /** Of `+-# 0`. */
  readonly flags: string;
  readonly width?: number | undefined;
  readonly precision?: number | undefined;
}

const usual: Verb = { letter: 'v', flags: '' };
const bases: Readonly<Record<string, readonly [base: number, prefix: string]>> = {
  v: [10, ''],
  d: [10, ''],
  b: [2, '0b'],
  o: [8, '0'],
  O: [8, '0'],
  x: [16, '0x'],
  X: [16, '0x'],
};

const padsWithZeros = ({ flags }: Verb): boolean => flags.includes('0') && !flags.includes('-');

function padded(text: string, verb: Verb, filler = padsWithZeros(verb) ? '0' : ' '): string {
  if (!verb.width) return text;
  const padding = filler.repeat(Math.max(0, verb.width - [...text].length));
  return verb.flags.includes('-') ? text + padding : padding + text;
}

function signOf(isNegative: boolean, { letter, flags }: Verb): string {
  if (isNegative) return '-';
  if (flags.includes('+') && letter !== 'v') return '+';
  return flags.includes(' ') ? ' ' : '';
}

function floatText(value: number, verb: Verb): string | undefined {
  const { letter, flags, width = 0, precision } = verb;
  if (!'veEfFgG'.includes(letter)) return undefined;
  const sign = signOf(value < 0 || Object.is(value, -0), verb);
  if (!Number.isFinite(value)) return padded(Number.isNaN(value) ? `${sign}NaN` : `${sign || '+'}Inf`, verb, ' ');
  const isSharp = flags.includes('#') && letter !== 'v';
  const digits = magnitudeText(Math.abs(value), letter === 'v' ? 'g' : letter.toLowerCase(), precision, isSharp);
  const text = 'EG'.includes(letter) ? digits.toUpperCase() : digits;
  return padded(sign + text.padStart(padsWithZeros(verb) ? width - sign.length : 0, '0'), verb);
}

function integerText(value: bigint, verb: Verb): string | undefined {
  const { letter, flags, width = 0, precision } = verb;
  if ('cqU'.includes(letter)) {
    const character = value >= 0n && value <= 0x10ffffn ? String.fromCodePoint(Number(value)).toWellFormed() : '\ufffd';
    if (letter === 'U')
      return padded(
        flags.includes('#') ? describeCharacter(character) : (describeCharacter(character).split(' ')[0] ?? ''),
        verb,
        ' ',
      );
    return padded(letter === 'c' ? character : quoted(character, flags, "'"), verb);
  }
  if (!Object.hasOwn(bases, letter)) return undefined;
  if (precision === 0 && value === 0n) return padded('', verb, ' ');
  const [base = 10, prefix = ''] = bases[letter] ?? [];
  const sign = signOf(value < 0n, verb);
  const count = precision ?? (padsWithZeros(verb) ? width - sign.length : 0);
  const digits = (value < 0n ? -value : value).toString(base).padStart(count, '0');
  const isPrefixed = flags.includes('#') && !(base === 8 && digits.startsWith('0'));
  const text = `${sign}${letter === 'O' ? '0o' : ''}${isPrefixed ? prefix : ''}${digits}`;
  return padded(letter === 'X' ? text.toUpperCase() : text, verb, ' ');
}

function quoted(text: string, flags: string, quote = '"'): string {
  const escape = (character: string): string => {
    const hex = (character.codePointAt(0) ?? 0).toString(16);
    return hex.length > 4 ? `\\U${hex.padStart(8, '0')}` : `\\u${hex.padStart(4, '0')}`;
  };
  return flags.includes('+') ? quoteGoText(text, quote).replaceAll(/\P{ASCII}/gu, escape) : quoteGoText(text, quote);
}

function stringText(value: string, verb: Verb): string | undefined {
  const { letter, flags, precision } = verb;
  const isSharp = flags.includes('#');
  if (letter === 'x' || letter === 'X') {
    const pairs = Buffer.from(value).subarray(0, precision).toString('hex').match(/../g) ?? [];
    const isSpaced = flags.includes(' ');
    const text = pairs
      .map((pair, i) => (isSharp && (isSpaced || i === 0) ? `0x${pair}` : pair))
      .join(isSpaced ? ' ' : '');
    return padded(letter === 'X' ? text.toUpperCase() : text, verb);
  }
  const text = precision === undefined ? value : [...value].slice(0, precision).join('');
  if (letter === 'v' && isSharp) return padded(quoted(text, ''), verb);
  if (letter === 'v' || letter === 's') return padded(text, verb);
  if (letter !== 'q') return undefined;
  return padded(
    isSharp && !/[`\ufeff]|(?!\t)(?=\p{ASCII})\p{Cc}/u.test(text) ? `\`${text}\`` : quoted(text, flags),
    verb,
  );
}

function objectText(value: GoObject, verb: Verb): string | undefined {
  const { text, entries, items, fields } = value;
  if (text && 'vsqxX'.includes(verb.letter)) return stringText(text(), verb);
  const joined = <Part>(parts: Iterable<Part>, textOf: (part: Part) => string): string => {
    let all = '';
    for (const part of parts) demandLength((all += ` ${textOf(part)}`).length);
    return all.slice(1);
  };
  if (entries) {
    const sorted = [...entries].sort(([a], [b]) => compareUtf8(a, b));
    return `map[${joined(sorted, (entry) => entry.map((part) => partText(part, verb)).join(':'))}]`;
  }
  if (items) return `[${joined(items, (item) => partText(item, verb))}]`;
  if (!fields) return value.plain === undefined ? undefined : suitedText(value.plain, verb);
  const isNamed = verb.letter === 'v' && verb.flags.includes('+');
  const inside = joined(fields, ([name, field]) => `${isNamed ? `${name}:` : ''}${partText(field, verb)}`);
  return `${isPointer(value) ? '&' : ''}{${inside}}`;
}

const partText = (part: GoValue, verb: Verb): string => (part === undefined ? '<nil>' : valueText(part, verb));

/** Undefined if the verb is not for this type. */
function suitedText(value: GoValue, verb: Verb): string | undefined {
  if (typeof value === 'number') return floatText(value, verb);
  if (typeof value === 'bigint') return integerText(value, verb);
  if (typeof value === 'string') return stringText(value, verb);
  if (typeof value === 'object') return objectText(value, verb);
  if (value === undefined) return verb.letter === 'v' ? padded('<nil>', verb) : undefined;
  return 'tv'.includes(verb.letter) ? padded(String(value), verb) : undefined;
}

function valueText(value: GoValue, verb: Verb): string {
  if (verb.letter === 'T')
    return value === undefined ? padded('<nil>', verb) : (stringText(typeName(value), { ...verb, letter: 's' }) ?? '');
  const text = suitedText(value, verb);
  if (text !== undefined) return text;
  // Unlike %v itself, this keeps the meaning of the flags + and #.
  const plain = plainOf(value);
  const letter = { number: 'g', bigint: 'd', string: 's' }[typeof plain as string] ?? 'v';
  return `%!${verb.letter}(${value === undefined ? '<nil>' : `${typeName(value)}=${valueText(plain, { ...verb, letter })}`})`;
}

/** Puts a space between two values if neither is a string. */
export function print(values: readonly GoValue[]): string {
  const isText = (index: number): boolean => index < 0 || typeof plainOf(values[index]) === 'string';
  return values.map((value, i) => `${isText(i) || isText(i - 1) ? '' : ' '}${valueText(value, usual)}`).join('');
}

export const println = (values: readonly GoValue[]): string =>
  `${values.map((value) => valueText(value, usual)).join(' ')}\n`;

/** A malformed index before the letter is captured as empty. As in Go, it reaches to the next `]`, if there is one. */
const directive =
  /%([-+# 0]*)(?:\[(\d+)\](?=\*))?(\*|\d+)?(?:\.(?=[^])(?:\[(\d+)\](?=\*))?(\*|\d*))?(?:\[(\d+(?=\])|)(?:[^\]]*\]|\d*))?([^]?)/gu;

export function printf(format: string, values: readonly GoValue[]): string {
  let next = 0;
  let length = 0;
  let isReordered = false;
  const replace = (_all: string, ...parts: (string | undefined)[]): string => {
    const [given = '', widthIndex, widthText, precisionIndex, precisionText, index, letter] = parts;
    let complaints = '';
    let isIndexBad = false;
    const choose = (chosen: string | undefined): void => {
      if (chosen === undefined) return;
      isReordered = true;
      if (Number(chosen) >= 1 && Number(chosen) <= values.length) next = Number(chosen) - 1;
      else isIndexBad = true;
    };
    const size = (chosen: string | undefined, text: string | undefined, what: string): number | undefined => {
      choose(chosen);
      if (text !== '*') return text === undefined ? undefined : Number(text);
      const value = next < values.length ? plainOf(values[next++]) : undefined;
      if (typeof value === 'bigint' && (value >= 0n || what === 'WIDTH')) return Number(value);
      complaints += `%!(BAD${what})`;
      return undefined;
    };
    const width = size(widthIndex, widthText, 'WIDTH') ?? 0;
    const precision = size(precisionIndex, precisionText, 'PREC');
    demandLength(length + Math.abs(width) + (precision ?? 0));
    choose(index);
    if (!letter) return `${complaints}%!(NOVERB)`;
    if (letter === '%') return `${complaints}%`;
    if (isIndexBad || next >= values.length) return `${complaints}%!${letter}(${isIndexBad ? 'BADINDEX' : 'MISSING'})`;
    const text = valueText(values[next++], {
      letter,
      flags: width < 0 ? `${given}-` : given,
      width: Math.abs(width),
      precision,
    });
    length += text.length;
    return complaints + text;
  };
  const text = format.replaceAll(directive, replace);
  if (isReordered || next >= values.length) return text;
  const extra = values
    .slice(next)
    .map((value) => (value === undefined ? '<nil>' : `${typeName(value)}=${valueText(value, usual)}`));
  return `${text}%!(EXTRA ${extra.join(', ')})`;
}
