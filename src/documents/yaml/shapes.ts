// Schemas for the content of a ConfigFile, in which every scalar is a text, and a value that was left out is an empty text.
import * as z from 'zod';
import { errorMessage } from '../../base/index.ts';
import { parseDuration } from '../../promql/numbers/index.ts';

/** Refuses keys that it does not know, and names those that it does. */
export const section = <Shape extends z.ZodRawShape>(shape: Shape): z.ZodObject<Shape, z.core.$strict> =>
  z.strictObject(shape, {
    error: (issue) =>
      `${issue.code === 'unrecognized_keys' ? `${issue.keys[0]} is unknown; ` : ''}expected ${Object.keys(shape).join(', ')}`,
  });

export const list = <Item>(item: z.ZodType<Item>): z.ZodType<Item[]> =>
  z.preprocess((given) => given || [], z.array(item, 'expected a list, each item after a dash')).default([]);

export const anyText = z.string('expected a text');
export const filledText = anyText.min(1, 'is empty; fill it in, or remove the line');
/** For texts that often begin with a brace, such as templates and selectors. YAML takes those for maps. */
export const quotableText = z.string('expected a string; put it in quotes if it begins with { or [');
/** Empty if it is not set. */
export const optionalText = anyText.default('');

export const oneOf = <const Words extends readonly [string, ...string[]]>(...words: Words): z.ZodType<Words[number]> =>
  z.enum(words, `expected ${words.join(', ')}`);

const namesExpected = 'expected lines such as name: value';

/** A Map, because an object would lose the name `__proto__`. */
export const mapOf = <Value>(name: z.ZodType<string>, value: z.ZodType<Value>): z.ZodType<Map<string, Value>> =>
  z
    .preprocess(
      (given) =>
        typeof given === 'object' && given !== null && !Array.isArray(given)
          ? new Map(Object.entries(given))
          : given || new Map(),
      z.map(name, value, namesExpected),
    )
    .default(() => new Map());

export const textMap: z.ZodType<[string, string][]> = mapOf(z.string(), quotableText).transform((map) => [...map]);

/** A number in the forms that go-yaml knows, such as 1_000, 0x10 or 1e3; otherwise NaN. A leading zero does not make it octal. */
export function numberOf(text: string): number {
  const [, sign, digits] = /^([-+]?)([\d.][\w.+-]*)$/.exec(text) ?? [];
  return (sign === '-' ? -1 : 1) * Number(digits?.replaceAll('_', ''));
}

const wholeExpected = 'expected a whole number';
/** May be negative. */
export const integer = z.string(wholeExpected).transform(numberOf).pipe(z.int(wholeExpected));
export const wholeNumber = integer.refine((number) => number >= 0, wholeExpected);

export const flag = z.stringbool({ error: 'expected true or false' });

/** In milliseconds. */
export const duration = z.string('expected a time such as 30s or 5m').transform((text, context) => {
  try {
    return parseDuration(text || '0');
  } catch (error) {
    context.addIssue(`${errorMessage(error)}; expected a time such as 30s or 5m`);
    return z.NEVER;
  }
});

/** As in Prometheus, 0 counts as not set. */
export const durationOr = (usualMs: number): z.ZodType<number> =>
  duration.transform((ms) => ms || usualMs).default(usualMs);
