// The functions that change or order label sets: label_replace and sort_by_label.
import type { RE2JS } from 're2js';
import { kib } from '../../base/index.ts';
import { compareUtf8, inputTooLarge } from '../../model/index.ts';

/** No stored value is longer. */
const labelLengthMax = 64 * kib;

/** Call it before the value is made. Throws INPUT_TOO_LARGE. */
export function checkLabelLength(length: number, caller: string): void {
  if (length > labelLengthMax)
    throw inputTooLarge(`the length of a label that ${caller} makes`, labelLengthMax, 'make it shorter');
}

/**
 * label_replace: if `regex` (compiled from `^(?s:…)$`) matches `value`, returns `replacement`, in which $1, ${1}, $name and ${name} stand
 * for groups. Otherwise it returns null.
 */
export function replacedValue(value: string, replacement: string, regex: RE2JS): string | null {
  const matcher = regex.matcher(value);
  if (!matcher.find()) return null;
  const names = regex.namedGroups();
  return expandTemplate(replacement, (name) => {
    const index = /^[0-9]+$/.test(name) ? Number(name) : names[name];
    return index === undefined || index > matcher.groupCount() ? '' : (matcher.group(index) ?? '');
  });
}

/** As Go's Regexp.Expand: `$name` takes as many letters, digits and underscores as it can; `$$` is a dollar. */
function expandTemplate(template: string, group: (name: string) => string): string {
  const reference = /\$(?:\$|\{([\p{L}\p{Nd}_]+)\}|([\p{L}\p{Nd}_]+))/gu;
  let addedLength = 0;
  const expanded = template.replace(reference, (whole: string, braced?: string, bare?: string) => {
    const name = braced ?? bare;
    const text = name === undefined ? whole.slice(1) : group(name);
    checkLabelLength((addedLength += text.length), 'label_replace');
    return text;
  });
  checkLabelLength(expanded.length, 'label_replace');
  return expanded;
}

/** Natural order: groups of digits are compared as numbers, all other text by UTF-8 bytes. Negative if a is first. */
export function naturalCompare(a: string, b: string): number {
  if (a === b) return 0;
  const left = a.match(/[0-9]+|[^0-9]+/g) ?? [];
  const right = b.match(/[0-9]+|[^0-9]+/g) ?? [];
  for (let i = 0; i < Math.min(left.length, right.length); i++) {
    const x = left[i] as string;
    const y = right[i] as string;
    if (x === y) continue;
    const numbers = [x, y].map((run) => (/^[0-9]+$/.test(run) ? BigInt(run) : undefined));
    const [n, m] = numbers;
    if (n === undefined || m === undefined) return compareUtf8(x, y);
    if (n !== m) return n < m ? -1 : 1;
  }
  return left.length === right.length ? compareUtf8(a, b) : left.length - right.length;
}
