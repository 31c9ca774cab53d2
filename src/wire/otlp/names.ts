// Translates names of OTLP by the rules of Prometheus's translator. By default, invalid characters become underscores,
// and metrics get their unit and type as suffixes. test/golden/otlp/names.jsonl contains results of the original
// translator.
import { escapesNames, type TranslationStrategy, usualOtlpSettings } from './settings.ts';

export type MetricKind = 'gauge' | 'counter' | 'sum' | 'histogram' | 'exponential histogram' | 'summary';

/** Prometheus's names for the units of UCUM that OpenTelemetry uses. */
const units = new Map(
  Object.entries({
    d: 'days',
    h: 'hours',
    min: 'minutes',
    s: 'seconds',
    ms: 'milliseconds',
    us: 'microseconds',
    ns: 'nanoseconds',
    By: 'bytes',
    KiBy: 'kibibytes',
    MiBy: 'mebibytes',
    GiBy: 'gibibytes',
    TiBy: 'tibibytes',
    KBy: 'kilobytes',
    MBy: 'megabytes',
    GBy: 'gigabytes',
    TBy: 'terabytes',
    m: 'meters',
    V: 'volts',
    A: 'amperes',
    J: 'joules',
    W: 'watts',
    g: 'grams',
    Cel: 'celsius',
    Hz: 'hertz',
    '1': '',
    '%': 'percent',
  }),
);

/** Units after a slash, where `m` means minute. */
const unitsPer = new Map(
  Object.entries({
    s: 'second',
    m: 'minute',
    h: 'hour',
    d: 'day',
    w: 'week',
    mo: 'month',
    y: 'year',
  }),
);

interface UnitParts {
  readonly main: string;
  /** Begins with `per_`, or is empty. */
  readonly per: string;
}

function unitParts(unit: string): UnitParts {
  const { main, per } = unitWords(unit);
  return { main: cleanUnit(main), per: cleanUnit(per) };
}

/** The result may contain invalid characters. */
function unitWords(unit: string): UnitParts {
  const slash = unit.indexOf('/');
  const [main, per] = slash < 0 ? [unit, ''] : [unit.slice(0, slash), unit.slice(slash + 1)];
  const perName = unitName(per, unitsPer);
  return { main: unitName(main, units), per: perName && `per_${perName}` };
}

/** Text in braces, such as `{request}`, is an annotation and not a unit. */
function unitName(text: string, names: ReadonlyMap<string, string>): string {
  const unit = text.trim();
  return /[{}]/.test(unit) ? '' : (names.get(unit) ?? unit);
}

const cleanUnit = (unit: string): string => unit.replaceAll(/[^a-zA-Z0-9:]+/g, '_').replace(/^_/, '');

/** Undefined if no character of the name remains. */
export function metricName(
  name: string,
  unit: string,
  kind: MetricKind,
  strategy: TranslationStrategy = 'UnderscoreEscapingWithSuffixes',
): string | undefined {
  switch (strategy) {
    case 'NoTranslation':
      return name || undefined;
    case 'NoUTF8EscapingWithSuffixes':
      return withSuffixes(name, unit, kind) || undefined;
    case 'UnderscoreEscapingWithoutSuffixes':
      return escapedName(name);
    default:
      return classicName(name, unit, kind);
  }
}

function escapedName(name: string): string | undefined {
  const words = name.split(/[^a-zA-Z0-9:_]+/).filter((word) => word !== '');
  const escaped = words.join('_').replace(/^(?=[0-9])/, '_');
  return escaped === '' || (escaped !== name && /^_+$/.test(escaped)) ? undefined : escaped;
}

/** A suffix that the name contains already moves to the end. */
function withSuffixes(name: string, unit: string, kind: MetricKind): string {
  const without = (text: string, suffix: string): string =>
    text.endsWith(suffix) && text.length > suffix.length + 1 ? text.slice(0, -(suffix.length + 1)) : text;
  const { main, per } = unitWords(unit);
  const last = kind === 'counter' ? 'total' : kind === 'gauge' && unit === '1' ? 'ratio' : '';
  let built = last === '' ? name : without(name, last);
  if (per !== '') built = without(built, per);
  if (main !== '' && !built.endsWith(main)) built += `_${main}`;
  if (per !== '') built += `_${per}`;
  return last === '' ? built : `${built}_${last}`;
}

function classicName(name: string, unit: string, kind: MetricKind): string | undefined {
  let words = name.split(/[^a-zA-Z0-9:]+/).filter((word) => word !== '');
  const { main, per } = unitParts(unit);
  const perSuffix = per.replace(/_$/, '');
  const isPer = perSuffix !== '' && perSuffix !== 'per';
  const mainSuffix = isPer ? main.replace(/_$/, '') : main;
  if (mainSuffix !== '' && !words.includes(main)) words.push(mainSuffix);
  if (isPer) words.push(perSuffix);
  if (kind === 'counter') words = withLast(words, 'total');
  else if (kind === 'gauge' && unit === '1') words = withLast(words, 'ratio');
  const translated = words.join('_');
  if (translated === '') return undefined;
  return /^[0-9]/.test(translated) ? `_${translated}` : translated;
}

const withLast = (words: readonly string[], last: string): string[] => [...words.filter((word) => word !== last), last];

/** The unit for metadata, such as `bytes_per_second`. */
export function metadataUnit(unit: string): string {
  const { main, per } = unitParts(unit);
  return [main, per]
    .filter((part) => part !== '')
    .join('_')
    .replace(/^_/, '')
    .replace(/_$/, '');
}

/** Undefined if no character of the name remains. */
export function labelName(
  key: string,
  { translationStrategy, omitsKeyPrefix, collapsesUnderscores } = usualOtlpSettings,
): string | undefined {
  if (!escapesNames(translationStrategy)) return key || undefined;
  // A reserved name keeps the two underscores at each end.
  const [, end = '', inner = key] = /^(__)(.*)__$/s.exec(key) ?? [];
  const escaped = end + inner.replaceAll(collapsesUnderscores ? /[^a-zA-Z0-9]+/gu : /[^a-zA-Z0-9]/gu, '_') + end;
  const prefix = /^\d/.test(escaped) ? 'key_' : !omitsKeyPrefix && /^_(?!_)/.test(escaped) ? 'key' : '';
  return /^_*$/.test(prefix + escaped) ? undefined : prefix + escaped;
}
