// Parses series in Prometheus's notation: up{job="a"} or {__name__="up", job="a"}. Names with unusual characters are in
// quotes: {"http.status", "service.name"="a"}. Time is linear in the length of the text.
import { mib } from '../../base/index.ts';
import { metricNameLabel } from '../../model/index.ts';
import { inQuotes, TextProblem } from './problem.ts';

export type TextLabels = readonly (readonly [name: string, value: string])[];

/**
 * Prometheus's formats escape only the backslash, the quote and the line end, and `keep` any other backslash. promtool
 * quotes texts as `go` does, with \t, \x1b and \u00a0.
 */
export const escapeStyles = ['keep', 'go'] as const;
export type EscapeStyle = (typeof escapeStyles)[number];

/** More than the longest series that a node stores, with each of its bytes escaped. */
const seriesCharactersMax = mib;

const metricName = /[a-zA-Z_:][\w:]*/y;
const labelName = /[a-zA-Z_]\w*/y;

/** The end of the series at the begin of a line. -1 if its braces are not closed. */
export function seriesEnd(line: string): number {
  const brace = line.indexOf('{');
  const space = line.search(/[ \t]/);
  // After spaces, braces hold labels, or the value of a native histogram.
  const isAlone = brace < 0 || (space >= 0 && space < brace && !/^[ \t]*\{(?!count:)/.test(line.slice(space)));
  if (isAlone) return space < 0 ? line.length : space;
  let at = brace;
  let end = -1;
  for (;;) {
    if (end < at) end = line.indexOf('}', at);
    if (end < 0) return -1;
    const quote = line.indexOf('"', at);
    if (quote < 0 || end < quote) return end + 1;
    at = quoteEnd(line, quote + 1);
    if (at < 0) return -1;
  }
}

/** The position after the closing quote. -1 if there is none. */
export function quoteEnd(line: string, start: number): number {
  for (let quote = line.indexOf('"', start); quote >= 0; quote = line.indexOf('"', quote + 1)) {
    let backslashes = 0;
    while (line[quote - 1 - backslashes] === '\\') backslashes++;
    if (backslashes % 2 === 0) return quote + 1;
  }
  return -1;
}

/**
 * Without `style`, an escape that only Go knows is refused. With `scraped`, the grammar is that of Prometheus for this format: `text` needs
 * no commas, `openmetrics` has no spaces, and neither has the name as a label. Throws TextProblem.
 */
export function parseSeries(
  text: string,
  style: EscapeStyle | undefined,
  scraped?: 'text' | 'openmetrics',
): TextLabels {
  if (text.length > seriesCharactersMax) {
    throw new TextProblem(`a series has ${text.length} characters, more than a node stores`);
  }
  let at = 0;
  const take = (pattern: RegExp): string | undefined => {
    pattern.lastIndex = at;
    return pattern.test(text) ? text.slice(at, (at = pattern.lastIndex)) : undefined;
  };
  const skipSpaces = (): void => {
    if (scraped !== 'openmetrics') while (text[at] === ' ' || text[at] === '\t') at++;
  };
  const takeQuoted = (): string | undefined => {
    const end = text[at] === '"' ? quoteEnd(text, at + 1) : -1;
    if (end < 0) return undefined;
    const inside = text.slice(at + 1, end - 1);
    if (scraped === 'openmetrics' && inside.includes('\n')) return undefined;
    at = end;
    return unescaped(inside, style);
  };
  const takeSign = (sign: string): boolean => {
    skipSpaces();
    const isThere = text[at] === sign;
    if (isThere) at++;
    skipSpaces();
    return isThere;
  };
  const refuse = (expected: string): TextProblem => {
    const shown = text.length > 100 ? `…${text.slice(Math.max(0, at - 50), at + 50)}…` : text;
    return new TextProblem(
      `${shown} is not a series: ${expected} is expected after ${inQuotes(text.slice(Math.max(0, at - 20), at))}`,
    );
  };
  const pairs: [string, string][] = [];
  const name = take(metricName);
  if (name !== undefined) pairs.push([metricNameLabel, name]);
  if (!takeSign('{')) {
    if (name === undefined || at < text.length) throw refuse('a name');
    return pairs;
  }
  while (!takeSign('}')) {
    const quotedName = takeQuoted();
    const label = quotedName ?? take(labelName);
    if (label === undefined) throw refuse('a label');
    const hasValue = takeSign('=');
    if (hasValue) {
      if (scraped && label === metricNameLabel) throw refuse('another label');
      const value = takeQuoted();
      if (value === undefined) throw refuse('a value in quotes');
      pairs.push([label, value]);
    } else if (quotedName !== undefined) pairs.push([metricNameLabel, label]);
    else throw refuse('=');
    if (!takeSign(',') && text[at] !== '}' && !(scraped === 'text' && hasValue)) throw refuse('a comma or }');
  }
  if (at < text.length) throw refuse('the end');
  return pairs;
}

const escapes = /\\(?:([\\"n])|([abfrtv])|(x[\da-f]{2}|u[\da-f]{4}|U00(?:0[\da-f]|10)[\da-f]{4}))/g;
const goLetters: Readonly<Record<string, string>> = { a: '\u0007', b: '\b', f: '\f', r: '\r', t: '\t', v: '\v' };

/** A backslash that begins no escape stays in the text. Throws TextProblem. */
export function unescaped(text: string, style: EscapeStyle | undefined): string {
  if (!text.includes('\\')) return text;
  return text.replace(escapes, (escape, common?: string, letter?: string) => {
    if (common !== undefined) return common === 'n' ? '\n' : common;
    if (style === 'keep') return escape;
    if (style === undefined) {
      throw new TextProblem(
        `${escape} in a label is one character if promtool has written it, but Prometheus keeps the backslash`,
        'choose: --escapes=go for promtool, or --escapes=keep',
      );
    }
    if (letter !== undefined) return goLetters[letter] as string;
    const code = Number.parseInt(escape.slice(2), 16);
    // Go writes such a byte only if it belongs to no character.
    if (escape[1] === 'x' && code >= 0x80) throw new TextProblem(`${escape} in a label is not valid UTF-8`);
    return String.fromCodePoint(code);
  });
}
