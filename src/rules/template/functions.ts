// The functions that Prometheus adds to templates, and the samples on which some of them work.
import { LRUCache } from 'lru-cache';
import { RE2JS } from 're2js';
import { errorMessage } from '../../base/index.ts';
import {
  capturingSizeOf,
  compareUtf8,
  groupsOfMatch,
  regexSizeOf,
  replacerOf,
  SelectorBudget,
  selectorLimits,
} from '../../model/index.ts';
import { histogramLabel } from '../../promql/histograms/index.ts';
import { durationSeconds, parseDuration, parseGoFloat } from '../../promql/numbers/index.ts';
import type { RuleSample } from '../contracts.ts';
import { escapeQuery } from './builtins.ts';
import { print, printf } from './format.ts';
import { goDuration, goTime } from './times.ts';
import {
  demandLength,
  type GoFunction,
  goFunction,
  type GoObject,
  type GoValue,
  stringMap,
  typeName,
} from './values.ts';

const sampleType = '*template.sample';
const resultType = 'template.queryResult';

export function sampleValue({ value, histogram }: RuleSample): GoValue {
  if (!histogram) return value;
  const { count, sum, zeroCount, zeroThreshold } = histogram;
  const fields = new Map(
    Object.entries({ Count: count, Sum: sum, ZeroCount: zeroCount, ZeroThreshold: zeroThreshold }),
  );
  return { type: '*histogram.FloatHistogram', text: () => histogramLabel(histogram), fields };
}

export function queryResult(samples: readonly RuleSample[]): GoObject {
  const itemOf = (sample: RuleSample): GoObject => ({
    type: sampleType,
    fields: new Map([
      ['Labels', stringMap(sample.labels.entries())],
      ['Value', sampleValue(sample)],
    ]),
  });
  return { type: resultType, items: samples.map(itemOf) };
}

function fieldOf(sample: GoValue, name: string): GoValue {
  if (typeof sample === 'object') return sample.fields?.get(name);
  throw new Error('runtime error: invalid memory address or nil pointer dereference');
}

const labelOf = (sample: GoValue, name: string): string =>
  String((fieldOf(sample, 'Labels') as GoObject).entries?.get(name) ?? '');

function floatOf(value: GoValue): number {
  if (typeof value === 'string') return parseGoFloat(value);
  if (typeof value !== 'object' && typeof value !== 'boolean' && value !== undefined) return Number(value);
  if (typeof value === 'object' && value.type === 'int64') return Number(value.plain);
  if (typeof value === 'object' && value.type === 'time.Duration') return Number(value.plain) / 1e9;
  throw new Error(`can't convert ${typeName(value)} to float`);
}

const ofFloat = (result: (value: number) => GoValue): GoFunction =>
  goFunction('any', ([value]) => result(floatOf(value)));
const ofText = (result: (text: string) => GoValue): GoFunction =>
  goFunction<[string]>('string', ([text]) => result(text));
const brief = (value: number): string => printf('%.4g', [value]);

/** Divides by `base` for as long as that is possible, and there are `prefixes`. */
function reduced(value: number, base: number, prefixes: string, suffix = ''): string {
  let rest = value;
  let count = 0;
  for (; Math.abs(rest) >= base && count < prefixes.length; count++) rest /= base;
  return count === 0 ? brief(rest) : `${brief(rest)}${prefixes[count - 1]}${suffix}`;
}

function humanize(value: number): string {
  if (value === 0 || !Number.isFinite(value)) return brief(value);
  if (Math.abs(value) >= 1) return reduced(value, 1000, 'kMGTPEZY');
  const prefixes = 'munpfazy';
  let rest = value;
  let count = 0;
  for (; Math.abs(rest) < 1 && count < prefixes.length; count++) rest *= 1000;
  return `${brief(rest)}${prefixes[count - 1]}`;
}

/** Go turns a number that is too large into the lowest int64. */
const toInt64 = (value: number): bigint => (Math.abs(value) < 2 ** 63 ? BigInt(Math.trunc(value)) : -(2n ** 63n));

function humanizeDuration(seconds: number): string {
  if (!Number.isFinite(seconds)) return brief(seconds);
  if (Math.abs(seconds) < 60) return `${humanize(seconds)}s`;
  const whole = toInt64(Math.abs(seconds));
  const parts = [`${whole / 86_400n}d`, `${(whole / 3600n) % 24n}h`, `${(whole / 60n) % 60n}m`, `${whole % 60n}s`];
  return `${seconds < 0 ? '-' : ''}${parts.slice(parts.findIndex((part) => !part.startsWith('0'))).join(' ')}`;
}

function toTime(seconds: number): GoObject {
  if (!Number.isFinite(seconds)) throw new Error('value is NaN or Inf');
  if (Math.abs(seconds * 1e9) > 2 ** 63) {
    throw new Error(`${print([seconds])} cannot be represented as a nanoseconds timestamp since it overflows int64`);
  }
  return goTime((toInt64(seconds * 1e9) / 1_000_000n) * 1_000_000n, '*time.Time');
}

const patterns = new LRUCache<string, RE2JS>({
  max: 200,
  maxSize: selectorLimits.keptRegexSize,
  sizeCalculation: (_, text) => regexSizeOf(text),
  memoMethod: (text) => {
    new SelectorBudget('kept').countRegex(capturingSizeOf(text));
    return RE2JS.compile(text);
  },
});

function compiledForReplacing(text: string): RE2JS {
  try {
    return patterns.memo(text);
  } catch (cause) {
    throw new Error(printf('regexp: Compile(%#q): %s', [text, errorMessage(cause)]), { cause });
  }
}

function replaceAll([text, replacement, whole]: readonly [string, string, string]): string {
  const pattern = compiledForReplacing(text);
  const match = pattern.matcher(whole);
  let result = '';
  let endOfLast = 0;
  let isFirst = true;
  for (let from = 0; from <= whole.length && match.find(from); isFirst = false) {
    const start = match.start();
    const end = match.end();
    // An empty match directly after another one does not count.
    result +=
      whole.slice(endOfLast, start) +
      (end > endOfLast || isFirst ? replacerOf(replacement, pattern.namedGroups())(groupsOfMatch(match)) : '');
    demandLength(result.length);
    endOfLast = end;
    from = end > start ? end : end + ((whole.codePointAt(end) ?? 0) > 0xffff ? 2 : 1);
  }
  return result + whole.slice(endOfLast);
}

/** Go changes each character by itself, and never into several. */
const eachCharacter = (change: (character: string) => string): GoFunction =>
  ofText((text) =>
    text.replaceAll(/\p{Cased}/gu, (found) => ([...change(found)].length === 1 ? change(found) : found)),
  );

/** ß becomes Ss. */
const inTitleCase = (character: string): string =>
  character.toUpperCase().replace(/(?<=^.).+/u, (rest) => rest.toLowerCase());

/** A word goes on over digits, underscores, and a single dot, colon or apostrophe. */
const word = /(\p{Cased})((?:[.:'’·]?[\p{L}\p{M}\p{Nd}_])*)/gu;

/** Undefined unless the text is HOST:PORT or [HOST]:PORT. */
function splitAddress(text: string): readonly [host: string, port: string] | undefined {
  const [, bracketed, bare, port] = /^(?:\[([^[\]]*)\]|([^[\]:]*)):([^[\]:]*)$/.exec(text) ?? [];
  return port === undefined ? undefined : [bracketed ?? bare ?? '', port];
}

function stripDomain(text: string): string {
  const [host, port] = splitAddress(text) ?? [text, ''];
  const isV4 = /^(?:(?:0|[1-9]\d?|1\d\d|2[0-4]\d|25[0-5])(?:\.(?!$)|$)){4}$/.test(host);
  if (isV4 || (host.includes(':') && URL.canParse(`http://[${host.split('%')[0]}]`))) return text;
  const [name = ''] = host.split('.');
  if (port === '') return name;
  return name.includes(':') ? `[${name}]:${port}` : `${name}:${port}`;
}

/** All alerts of a rule have the same link, and share one text. */
const links = new LRUCache<string, string>({
  max: 1,
  memoMethod: (expression) => `/graph?g0.expr=${escapeQuery(expression)}&g0.tab=1`,
});

export const tableLink = (expression: string): string => links.memo(expression);

export const prometheusFunctions: Readonly<Record<string, GoFunction>> = {
  query: goFunction<[string]>('string', ([text], world) => world.query(text)),
  first: goFunction<[GoObject | undefined]>(resultType, ([result]) => {
    if (!result?.items?.length) throw new Error('first() called on vector with no elements');
    return result.items[0];
  }),
  label: goFunction<[string, GoValue]>(`string ${sampleType}`, ([name, sample]) => labelOf(sample, name)),
  value: goFunction(sampleType, ([sample]) => fieldOf(sample, 'Value')),
  strvalue: goFunction(sampleType, ([sample]) => labelOf(sample, '__value__')),
  sortByLabel: goFunction<[string, GoObject | undefined]>(`string ${resultType}`, ([name, result]) => ({
    type: resultType,
    items: result?.items?.sort((a, b) => compareUtf8(labelOf(a, name), labelOf(b, name))) ?? [],
  })),
  args: goFunction('...any', (values) => ({
    type: 'map[string]interface {}',
    entries: new Map(values.map((value, index) => [`arg${index}`, value])),
  })),
  reReplaceAll: goFunction('string string string', replaceAll),
  match: goFunction<[string, string]>('string string', ([pattern, text]) =>
    patterns.memo(pattern).matcher(text).find(),
  ),
  safeHtml: ofText((plain) => ({ type: 'template.HTML', plain })),
  title: ofText((text) => text.replaceAll(word, (_all, first: string, rest: string) => inTitleCase(first) + rest)),
  toUpper: eachCharacter((character) => character.toUpperCase()),
  toLower: eachCharacter((character) => character.toLowerCase()),
  graphLink: ofText((expression) => tableLink(expression).replace(/1$/, '0')),
  tableLink: ofText(tableLink),
  stripPort: ofText((text) => splitAddress(text)?.[0] ?? text),
  stripDomain: ofText(stripDomain),
  urlQueryEscape: ofText(escapeQuery),
  parseDuration: ofText((text) =>
    text.startsWith('-') ? 0 - durationSeconds(parseDuration(text.slice(1))) : durationSeconds(parseDuration(text)),
  ),
  humanize: ofFloat(humanize),
  humanize1024: ofFloat((value) => (Number.isFinite(value) ? reduced(value, 1024, 'kMGTPEZY', 'i') : brief(value))),
  humanizeDuration: ofFloat(humanizeDuration),
  humanizePercentage: ofFloat((value) => `${brief(value * 100)}%`),
  humanizeTimestamp: ofFloat((value) => (Number.isFinite(value) ? print([toTime(value)]) : brief(value))),
  toTime: ofFloat(toTime),
  toDuration: ofFloat((seconds) => goDuration(toInt64(seconds * 1e9), '*time.Duration')),
  now: goFunction('', (_, { nowMs }) => nowMs / 1000),
  externalURL: goFunction('', (_, { externalUrl }) => externalUrl),
  pathPrefix: goFunction('', (_, { externalUrl }) => URL.parse(externalUrl)?.pathname.replace(/\/$/, '') ?? ''),
};
