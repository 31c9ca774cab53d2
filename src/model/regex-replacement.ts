// The text that replaces a match of a regular expression, in Go's notation: $1, ${name}, and $$ for a dollar.
import type { RE2JS } from 're2js';

/** `match` has just found something. A group that does not exist gives an empty text. */
export function replacementOf(pattern: RE2JS, match: ReturnType<RE2JS['matcher']>, replacement: string): string {
  const names = new Map(Object.entries<number>(pattern.namedGroups()));
  return replacement.replaceAll(
    /\$(?:\$|\{([\p{L}\p{Nd}_]+)\}|([\p{L}\p{Nd}_]+))/gu,
    (_all, braced?: string, bare?: string) => {
      const name = braced ?? bare;
      if (name === undefined) return '$';
      const group = /^(?:0|[1-9]\d*)$/.test(name) ? Number(name) : (names.get(name) ?? Infinity);
      return group <= pattern.groupCount() ? (match.group(group) ?? '') : '';
    },
  );
}
