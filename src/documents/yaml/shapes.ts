// Schemas for the content of a ConfigFile, in which every scalar is a text, and a value that was left out is an empty text.
import * as z from 'zod';

/** Refuses keys that it does not know, and names those that it does. */
export const section = <Shape extends z.ZodRawShape>(shape: Shape): z.ZodObject<Shape, z.core.$strict> =>
  z.strictObject(shape, {
    error: (issue) =>
      `${issue.code === 'unrecognized_keys' ? `${issue.keys[0]} is unknown; ` : ''}expected ${Object.keys(shape).join(', ')}`,
  });

export const list = <Item>(item: z.ZodType<Item>): z.ZodType<Item[]> =>
  z.preprocess((given) => given || [], z.array(item, 'expected a list, each item after a dash')).default([]);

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

export const textMap: z.ZodType<[string, string][]> = mapOf(
  z.string(),
  z.string('expected a text; put it in quotes if it begins with { or ['),
).transform((map) => [...map]);

export const wholeNumber = z
  .string('expected a whole number')
  .regex(/^\d{1,15}$/, 'expected a whole number')
  .transform(Number);

export const flag = z.stringbool({ error: 'expected true or false' });
