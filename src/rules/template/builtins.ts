// The functions that every template of Go has, with Go's error texts. `and` and `or` are in execute.ts, because they stop at the first
// argument that decides. Strings are indexed and measured in bytes of UTF-8.
import { compareUtf8 } from '../../model/index.ts';
import { print, printf, println } from './format.ts';
import {
  type GoFunction,
  goFunction,
  type GoObject,
  type GoValue,
  isTrue,
  plainOf,
  pointee,
  typeName,
} from './values.ts';

function fail(message: string): never {
  throw new Error(message);
}

function position(index: GoValue, length: number): number {
  const plain = plainOf(index);
  if (typeof plain !== 'bigint')
    fail(`cannot index slice/array with ${index === undefined ? 'nil' : `type ${typeName(index)}`}`);
  return plain < 0n || plain > length ? fail(`index out of range: ${plain}`) : Number(plain);
}

const partsOf = (value: GoValue): Partial<GoObject> => (typeof value === 'object' ? value : {});

function element(whole: GoValue, index: GoValue): GoValue {
  if (whole === undefined) fail('index of nil pointer');
  const { entries, missing, items } = partsOf(whole);
  const text = plainOf(whole);
  if (typeof text === 'string') {
    const bytes = Buffer.from(text);
    return {
      type: 'uint8',
      plain: BigInt(bytes[position(index, bytes.length)] ?? fail('reflect: string index out of range')),
    };
  }
  if (items) return items[position(index, items.length)] ?? fail('reflect: slice index out of range');
  if (!entries) fail(`can't index item of type ${typeName(pointee(whole))}`);
  if (typeof index === 'string') return entries.get(index) ?? missing;
  fail(
    index === undefined
      ? 'value is nil; should be of type string'
      : `value has type ${typeName(index)}; should be string`,
  );
}

function slice([whole, ...indexes]: readonly GoValue[]): GoValue {
  if (whole === undefined) fail('slice of untyped nil');
  if (indexes.length > 3) fail(`too many slice indexes: ${indexes.length}`);
  const text = plainOf(whole);
  if (typeof text === 'string' && indexes.length === 3) fail('cannot 3-index slice a string');
  const all = typeof text === 'string' ? Buffer.from(text) : partsOf(whole).items;
  if (!all) fail(`can't slice item of type ${typeName(pointee(whole))}`);
  const [from = 0, to = all.length, end = to] = indexes.map((index) => position(index, all.length));
  if (from > to || to > end) fail(`invalid slice index: ${from > to ? `${from} > ${to}` : `${to} > ${end}`}`);
  const type = typeName(whole);
  if (Array.isArray(all)) return { type, items: all.slice(from, to) };
  return typeof whole === 'string' ? all.toString('utf8', from, to) : { type, plain: all.toString('utf8', from, to) };
}

function length([value]: readonly GoValue[]): bigint {
  if (value === undefined) fail('reflect: call of reflect.Value.Type on zero Value');
  const text = plainOf(value);
  const { entries, items } = partsOf(value);
  const count = typeof text === 'string' ? Buffer.byteLength(text) : (entries?.size ?? items?.length);
  return BigInt(count ?? fail(`len of type ${typeName(pointee(value))}`));
}

/** A pointer is compared as a pointer, whatever it points to. */
const comparedOf = (value: GoValue): GoValue => (typeName(value).startsWith('*') ? value : plainOf(value));
const incompatible = (a: GoValue, b: GoValue): never =>
  fail(`incompatible types for comparison: ${typeName(a)} and ${typeName(b)}`);

function isEqual(a: GoValue, b: GoValue): boolean {
  const left = comparedOf(a);
  const right = comparedOf(b);
  if (left === undefined || right === undefined) return left === right;
  if (typeof left !== typeof right) incompatible(a, b);
  if (partsOf(right).entries ?? partsOf(right).items)
    fail(printf('non-comparable type %s: %v', [right, typeName(right)]));
  return left === right;
}

function isLess(a: GoValue, b: GoValue): boolean {
  const left = comparedOf(a);
  const right = comparedOf(b);
  const isOrdered = (value: GoValue): boolean => value !== undefined && typeof value !== 'object';
  if (isOrdered(left) && isOrdered(right) && typeof left !== typeof right) incompatible(a, b);
  if (!isOrdered(left) || !isOrdered(right) || typeof left === 'boolean') fail('invalid type for comparison');
  return typeof left === 'string' ? compareUtf8(left, right as string) < 0 : (left as number) < (right as number);
}

const comparison = (holds: (a: GoValue, b: GoValue) => boolean): GoFunction =>
  goFunction('any any', ([a, b]) => holds(a, b));

/** As an action prints it. */
export const shown = (value: GoValue): GoValue => pointee(value) ?? '<no value>';

const escaper = (escape: (text: string) => string): GoFunction =>
  goFunction('...any', (values) => escape(print(values.map(shown))));
const htmlEscapes = new Map(Object.entries({ '"': '&#34;', "'": '&#39;', '&': '&amp;', '<': '&lt;', '>': '&gt;' }));
const hexOf = (character: string): string => (character.codePointAt(0) ?? 0).toString(16).toUpperCase();

function escapeScript(text: string): string {
  const special = /[\\'"<>&=]|[^\p{L}\p{M}\p{N}\p{P}\p{S} \x7f]/gu;
  return text.replaceAll(special, (found) =>
    `\\'"`.includes(found) ? `\\${found}` : `\\u${hexOf(found).padStart(4, '0')}`,
  );
}

export const escapeQuery = (text: string): string =>
  encodeURIComponent(text.toWellFormed())
    .replaceAll(/[!'()*]/g, (found) => `%${hexOf(found)}`)
    .replaceAll('%20', '+');

export const builtins: Readonly<Record<string, GoFunction>> = {
  not: goFunction('any', ([value]) => !isTrue(value)),
  len: goFunction('any', length),
  index: goFunction('any ...any', ([whole, ...indexes]) =>
    indexes.reduce(element, whole ?? fail('index of untyped nil')),
  ),
  slice: goFunction('any ...any', slice),
  call: goFunction('any ...any', () => fail('no value of an alert is a function')),
  print: goFunction('...any', print),
  println: goFunction('...any', println),
  printf: goFunction<[string, ...GoValue[]]>('string ...any', ([format, ...values]) => printf(format, values)),
  html: escaper((text) =>
    text.replaceAll(/["'&<>]/g, (found) => htmlEscapes.get(found) ?? '').replaceAll('\0', '\ufffd'),
  ),
  js: escaper(escapeScript),
  urlquery: escaper(escapeQuery),
  eq: goFunction('any ...any', ([first, ...others]) =>
    others.length === 0 ? fail('missing argument for comparison') : others.some((other) => isEqual(first, other)),
  ),
  ne: comparison((a, b) => !isEqual(a, b)),
  lt: comparison(isLess),
  le: comparison((a, b) => isLess(a, b) || isEqual(a, b)),
  gt: comparison((a, b) => !isLess(a, b) && !isEqual(a, b)),
  ge: comparison((a, b) => !isLess(a, b)),
};
