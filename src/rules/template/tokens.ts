// Cuts the text of a template into tokens. Comments are left out, and so is the white space that `{{-` and `-}}` remove.
import { TimbalaError } from '../../base/index.ts';

export interface TemplateToken {
  /** `punctuation`: one of `{{ }} ( ) | , := = .` */
  readonly kind: 'text' | 'punctuation' | 'string' | 'character' | 'number' | 'word' | 'field' | 'variable' | 'end';
  readonly text: string;
  /** Index in the template. */
  readonly at: number;
  readonly isAfterSpace: boolean;
}

const name = String.raw`[\p{L}\p{Nd}_]`;
const nameEnd = String.raw`(?=[ \t\r\n.,|:()]|\}\})`;
const patterns: readonly (readonly [TemplateToken['kind'], RegExp])[] = [
  ['string', /"(?:[^"\\\n]|\\.)*"|`[^`]*`/y],
  ['character', /'(?:[^'\\\n]|\\.)*'/y],
  ['number', /[+-]?(?:0[xX][\w.]*(?:(?<=[pP])[+-]\d+)?|\.?\d[\w.]*(?:(?<=[eE])[+-]\d+)?)/y],
  ['field', new RegExp(`\\.${name}+${nameEnd}`, 'uy')],
  ['variable', new RegExp(`\\$${name}*${nameEnd}`, 'uy')],
  ['word', new RegExp(`${name}+${nameEnd}`, 'uy')],
  ['punctuation', /:=|[()|,=.]/y],
];
const opening = /\{\{(-[ \t\r\n])?/g;
const closing = /(?:[ \t\r\n]+-\}\}[ \t\r\n]*|[ \t\r\n]*\}\})/y;
const comment = /\/\*[^]*?\*\//y;
const space = /[ \t\r\n]*/y;

export const syntaxError = (source: string, at: number, what: string): TimbalaError =>
  new TimbalaError('TEMPLATE_INVALID', `line ${source.slice(0, at).split('\n').length} of the template: ${what}`);

/** The last token is `end`. Throws TEMPLATE_INVALID. */
export function tokensOf(source: string): TemplateToken[] {
  const tokens: TemplateToken[] = [];
  let at = 0;
  const take = (pattern: RegExp): string | undefined => {
    pattern.lastIndex = at;
    const found = pattern.exec(source)?.[0];
    at += found?.length ?? 0;
    return found;
  };
  const add = (kind: TemplateToken['kind'], text: string, start = at, isAfterSpace = false): number =>
    tokens.push({ kind, text, at: start, isAfterSpace });
  const addNext = (): void => {
    const isAfterSpace = take(space) !== '';
    const start = at;
    const [kind] = patterns.find(([, pattern]) => take(pattern) !== undefined) ?? [];
    if (!kind)
      throw syntaxError(
        source,
        at,
        source.includes('}}', at) ? `unexpected ${source.slice(at, at + 10)}` : 'an action lacks its }}',
      );
    add(kind, source.slice(start, at), start, isAfterSpace);
  };
  for (;;) {
    opening.lastIndex = at;
    const found = opening.exec(source);
    let end = found?.index ?? source.length;
    if (found?.[1]) while (end > at && ' \t\r\n'.includes(source.charAt(end - 1))) end--;
    if (end > at) add('text', source.slice(at, end));
    if (!found) break;
    at = opening.lastIndex;
    if (take(comment) === undefined) {
      add('punctuation', '{{');
      while (take(closing) === undefined) addNext();
      add('punctuation', '}}');
    } else if (take(closing) === undefined) throw syntaxError(source, at, 'a comment must fill its whole action');
  }
  add('end', 'the end of the template', source.length);
  return tokens;
}
