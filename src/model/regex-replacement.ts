// The text that replaces a match of a regular expression, in Go's notation: $1, ${name}, and $$ for a dollar.
import type { RE2JS } from 're2js';

/** The whole match, and then each group. */
export type MatchedGroups = readonly (string | null | undefined)[];

/** `match` has just found something. */
export const groupsOfMatch = (match: ReturnType<RE2JS['matcher']>): MatchedGroups =>
  Array.from({ length: match.groupCount() + 1 }, (_, group) => match.group(group));

/** `names`: the numbers of the named groups. A group that does not exist gives an empty text. */
export function replacerOf(
  replacement: string,
  names: Readonly<Record<string, number>>,
): (groups: MatchedGroups) => string {
  if (!replacement.includes('$')) return () => replacement;
  const pieces = replacement.split(/\$(\$|\{[\p{L}\p{Nd}_]+\}|[\p{L}\p{Nd}_]+)/u).map((piece, index) => {
    if (index % 2 === 0 || piece === '$') return piece;
    const name = piece.replaceAll(/[{}]/g, '');
    return /^(?:0|[1-9]\d*)$/.test(name) ? Number(name) : (Object.hasOwn(names, name) && names[name]) || '';
  });
  return (groups) =>
    pieces.reduce<string>((text, piece) => text + (typeof piece === 'string' ? piece : (groups[piece] ?? '')), '');
}
