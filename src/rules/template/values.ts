// The values of templates, which behave as those of Go. A number is a float64, a bigint an int, and undefined is nil.

export type GoValue = undefined | boolean | number | bigint | string | GoObject;

/** A value of any other type. Which fields it has says what it can do. */
export interface GoObject {
  /** As Go names it in errors, such as `map[string]string`. */
  readonly type: string;
  /** Of a type that is an integer or a string under another name. */
  readonly plain?: bigint | string;
  /** Its method String. */
  readonly text?: () => string;
  readonly entries?: ReadonlyMap<string, GoValue>;
  /** What a key gives that `entries` lack. */
  readonly missing?: GoValue;
  readonly items?: GoValue[];
  readonly fields?: ReadonlyMap<string, GoValue>;
  readonly methods?: ReadonlyMap<string, GoFunction>;
}

/** What a function may use besides its arguments. */
export interface TemplateWorld {
  readonly nowMs: number;
  readonly externalUrl: string;
  query(text: string): GoObject;
}

export interface GoFunction {
  /** Go's names of their types. `any` takes every value. */
  readonly parameters: readonly string[];
  /** The last parameter takes any number of arguments. */
  readonly isVariadic: boolean;
  /** The message of an error that it throws becomes part of the template's error. */
  readonly call: (values: readonly GoValue[], world: TemplateWorld) => GoValue;
}

/** `signature`: the types of the parameters, separated by spaces. The last one may begin with three dots. */
export function goFunction<Values extends readonly GoValue[]>(
  signature: string,
  call: (values: Values, world: TemplateWorld) => GoValue,
): GoFunction {
  const parameters = signature.replace('...', '').match(/\S+/g) ?? [];
  return { parameters, isVariadic: signature.includes('...'), call: call as GoFunction['call'] };
}

const plainTypes: Readonly<Record<string, string>> = {
  boolean: 'bool',
  number: 'float64',
  bigint: 'int',
  string: 'string',
};

export const typeName = (value: GoValue): string =>
  typeof value === 'object' ? value.type : (plainTypes[typeof value] ?? '<nil>');

export const plainOf = (value: GoValue): GoValue => (typeof value === 'object' ? (value.plain ?? value) : value);

export const isPointer = (value: GoValue): boolean => typeName(value).startsWith('*');

/** What a pointer points to. */
export const pointee = (value: GoValue): GoValue =>
  typeof value === 'object' && isPointer(value) ? { ...value, type: value.type.slice(1) } : value;

export function isTrue(value: GoValue): boolean {
  if (isPointer(value)) return true;
  const plain = plainOf(value);
  if (typeof plain === 'object') return (plain.entries?.size ?? plain.items?.length) !== 0;
  return typeof plain === 'number' ? plain !== 0 : Boolean(plain);
}

export const stringMap = (entries: Iterable<readonly [string, string]>): GoObject => ({
  type: 'map[string]string',
  entries: new Map(entries),
  missing: '',
});

/** The longest text that a template may make, also on the way to its result. */
export const textLengthMax = 64 * 1024;

/** Throws if a text of this length would be too long. */
export function demandLength(length: number): void {
  if (length > textLengthMax) throw new Error(`a text would have more than ${textLengthMax} characters`);
}
