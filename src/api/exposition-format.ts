// Chooses the format of /federate, and how names with other characters than ASCII letters are written. Both depend on
// the header `Accept`, as in Prometheus.
import { isClassicMetricName } from '../wire/index.ts';

/** How to write names that contain other characters than letters, digits, `_` and `:`. */
export type NameEscaping = 'allow-utf-8' | 'underscores' | 'dots' | 'values';

export interface ExpositionFormat {
  /** The classic text format 0.0.4, or length-delimited messages of Prometheus's protobuf format. */
  readonly kind: 'text' | 'protobuf';
  readonly escaping: NameEscaping;
  readonly contentType: string;
}

interface AcceptedType {
  readonly type: string;
  readonly weight: number;
  readonly parameters: ReadonlyMap<string, string>;
}

const contentTypes = {
  text: 'text/plain; version=0.0.4; charset=utf-8',
  protobuf: 'application/vnd.google.protobuf; proto=io.prometheus.client.MetricFamily; encoding=delimited',
};

/**
 * Returns text if the client accepts no supported format. An escaping holds for the later entries too: a scraper asks for UTF-8 names only
 * with formats that are not offered here. Prometheus 3.17 does not carry it over, which would rename the series of those who federate.
 */
export function chooseExposition(accept = ''): ExpositionFormat {
  const accepted = accept
    .split(',')
    .map(parseAccepted)
    .sort((a, b) => b.weight - a.weight);
  let escaping: NameEscaping = 'underscores';
  let kind: ExpositionFormat['kind'] | undefined;
  for (const each of accepted) {
    const wanted = each.parameters.get('escaping') ?? '';
    if (isEscaping(wanted)) escaping = wanted;
    kind = kindOf(each);
    if (kind) break;
  }
  kind ??= 'text';
  return { kind, escaping, contentType: `${contentTypes[kind]}; escaping=${escaping}` };
}

function parseAccepted(text: string): AcceptedType {
  const [type = '', ...rest] = text.split(';').map((part) => part.trim());
  const parameters = new Map(
    rest.map((part) => {
      const [name = '', value = ''] = part.split('=').map((each) => each.trim());
      return [name, value];
    }),
  );
  const weight = Number(parameters.get('q') ?? 1);
  return { type, weight: Number.isNaN(weight) ? 0 : weight, parameters };
}

function kindOf({ type, parameters }: AcceptedType): ExpositionFormat['kind'] | undefined {
  if (type === 'text/plain' && (parameters.get('version') ?? '0.0.4') === '0.0.4') return 'text';
  const isProtobuf =
    type === 'application/vnd.google.protobuf' &&
    parameters.get('proto') === 'io.prometheus.client.MetricFamily' &&
    parameters.get('encoding') === 'delimited';
  return isProtobuf ? 'protobuf' : undefined;
}

const isEscaping = (text: string): text is NameEscaping =>
  ['allow-utf-8', 'underscores', 'dots', 'values'].includes(text);

/** Escapes a name for the client. Classic names stay unchanged. */
export function escapeName(name: string, escaping: NameEscaping): string {
  if (escaping === 'allow-utf-8' || isClassicMetricName(name)) return name;
  let escaped = escaping === 'values' ? 'U__' : '';
  let isFirst = true;
  for (const character of name) {
    escaped += escapeCharacter(character, isFirst, escaping);
    isFirst = false;
  }
  return escaped;
}

function escapeCharacter(character: string, isFirst: boolean, escaping: Exclude<NameEscaping, 'allow-utf-8'>): string {
  if (character === '_') return escaping === 'underscores' ? '_' : '__';
  if (/[a-zA-Z:]/.test(character) || (!isFirst && /[0-9]/.test(character))) return character;
  if (escaping === 'underscores') return '_';
  if (escaping === 'dots') return character === '.' ? '_dot_' : '__';
  return `_${(character.codePointAt(0) as number).toString(16)}_`;
}
