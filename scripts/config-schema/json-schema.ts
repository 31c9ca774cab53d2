// The JSON Schemas of the two configuration files, in draft 7, which all editors know. zod's own converter does not fit: a node reads every
// scalar as a text, while an editor sees numbers and booleans. A schema checks keys and the form of values, and leaves the rest to the node.
import * as z from 'zod';
import { entryOf, type FileKey, fileKeys, stagesOf, webFileKeys } from './file-keys.ts';
import { referenceRows } from './reference.ts';

type JsonSchema = Record<string, unknown>;

export const schemaFile = new URL('../../deploy/timbala.schema.json', import.meta.url);
export const webSchemaFile = new URL('../../deploy/timbala-web.schema.json', import.meta.url);

const anyCase = (words: readonly string[]): string =>
  `^(${words.map((word) => word.replaceAll(/[a-z]/gi, (each) => `[${each.toLowerCase()}${each.toUpperCase()}]`)).join('|')})$`;

const plain = (markdown: string): string => markdown.replaceAll(/\[([^\]]+)\]\([^)]+\)/g, '$1').replaceAll('`', '');

/** Transformations are opaque, so samples show what a scalar takes. */
function scalarOf(schema: z.core.$ZodType): JsonSchema {
  const takes = (text: string): boolean => z.safeParse(schema, text).success;
  const stages = stagesOf(schema);
  const words = stages.find((stage) => stage instanceof z.ZodEnum)?.options.map(String);
  if (words) {
    const exact = { enum: [...words, null] };
    const takesAnyCase = words.every((word) => takes(word.toLowerCase()) && takes(word.toUpperCase()));
    return takesAnyCase ? { anyOf: [exact, { type: 'string', pattern: anyCase(words) }] } : exact;
  }
  const literal = stages.find((stage) => stage instanceof z.ZodLiteral);
  if (literal) return { enum: [...literal.values, null] };
  if (stages.some((stage) => stage instanceof z.ZodBoolean)) {
    const spellings = ['true', 'false', 'yes', 'no', 'y', 'n', 'on', 'off', 'enabled', 'disabled', '1', '0'];
    return { type: ['boolean', 'string', 'integer', 'null'], pattern: anyCase(spellings), minimum: 0, maximum: 1 };
  }
  if (takes('true')) return { type: ['string', 'number', 'boolean', 'null'] };

  const [format] = stages.flatMap((stage) => (stage instanceof z.ZodString ? (stage.def.checks ?? []) : []));
  const regex = (format?._zod.def as Partial<z.core.$ZodCheckRegexDef> | undefined)?.pattern;
  let pattern = regex?.ignoreCase ? undefined : regex?.source;
  if (takes('2d')) {
    const time = takes('2 D') ? String.raw`( *\d+ *(ms|MS|[smhdwySHDWY]))+` : String.raw`(\d+(ms|[smhdwy]))+`;
    pattern = `^(${[time, ...['0', 'never'].filter(takes)].join('|')})$`;
  } else if (takes('1_000')) pattern = String.raw`^[-+]?[\d_.]+$`;
  const text = { type: ['string', 'null'], pattern };
  if (!takes('1')) return takes('0') ? { anyOf: [text, { const: 0 }] } : text;
  return {
    type: ['string', takes('1.5') ? 'number' : 'integer', 'null'],
    pattern,
    minimum: takes('-1') ? undefined : Number(!takes('0')),
  };
}

type Define = (key: FileKey) => JsonSchema;

function sectionOf(keys: readonly FileKey[], define: Define): JsonSchema {
  const required = keys.filter((key) => key.isRequired).map((key) => key.name);
  return {
    type: ['object', 'null'],
    properties: Object.fromEntries(keys.map((key) => [key.name, define(key)])),
    required: required.length > 0 ? required : undefined,
    additionalProperties: false,
  };
}

function valueOf(schema: z.core.$ZodType, keys: readonly FileKey[], define: Define): JsonSchema {
  const [first] = stagesOf(schema);
  const entry = entryOf(schema);
  if (first instanceof z.ZodUnknown) return {};
  if (first instanceof z.ZodObject) return sectionOf(keys, define);
  if (!entry) return scalarOf(schema);
  return first instanceof z.ZodArray
    ? { type: ['array', 'null'], items: valueOf(entry, keys, define) }
    : { type: ['object', 'null'], additionalProperties: valueOf(entry, keys, define) };
}

function textOf(title: string, root: JsonSchema): string {
  const head = {
    $schema: 'http://json-schema.org/draft-07/schema#',
    $comment: 'Made by `npm run schema`. Do not edit.',
    title,
  };
  return `${JSON.stringify({ ...head, ...root, type: 'object' }, undefined, 2)}\n`;
}

/** Throws if the reference lacks a key. */
export function jsonSchemaText(): string {
  const definitions: Record<string, JsonSchema> = {};

  function define({ row, schema, below }: FileKey): JsonSchema {
    const { usual, description } = referenceRows.get(row) ?? {};
    if (description === undefined)
      throw new Error(`SCHEMA_ROW_MISSING: add "${row}" to docs/operating/configuration.md`);
    // No keyword `default`: an editor would write all defaults into a section that it completes, where they override `global`.
    const text = usual && usual !== 'required' ? `${description}. Default: ${usual}` : description;
    const name = row.replaceAll(/[: ]+/g, '-');
    definitions[name] = { description: plain(text), ...valueOf(schema, below, define) };
    return { $ref: `#/definitions/${name}` };
  }

  return textOf('The configuration file of Timbala', {
    ...sectionOf(fileKeys, define),
    // Such sections hold anchors.
    patternProperties: { '^(x-|[._])': {} },
    definitions,
  });
}

export function webSchemaText(): string {
  const define: Define = ({ schema, below }) => valueOf(schema, below, define);
  return textOf('The web configuration file of Timbala', sectionOf(webFileKeys, define));
}
