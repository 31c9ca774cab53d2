// Reads attributes of OTLP. Their values may have any type, and become the same strings as in Prometheus.
import { compareUtf8 } from '../../model/index.ts';
import { nothingStored, TimbalaError } from '../../base/index.ts';
import type { FieldReader } from '../field-reader.ts';

export interface Attribute {
  readonly key: string;
  readonly value: string;
}

type AnyValue =
  | string
  | boolean
  | number
  | bigint
  | null
  | Uint8Array
  | readonly AnyValue[]
  | ReadonlyMap<string, AnyValue>;

/** Lists and maps may be nested. Real senders use only a few levels. */
const depthMax = 100;

/** Reads the KeyValue messages of the current field and of all following ones with the same number. */
export function readAttributes(reader: FieldReader): Attribute[] {
  const attributes: Attribute[] = [];
  let field: number | undefined;
  while (reader.next()) {
    field ??= reader.field;
    if (reader.field !== field) {
      reader.skip();
      continue;
    }
    const { key, value } = readKeyValue(reader.message(), 0);
    attributes.push({ key, value: textOf(value) });
  }
  return attributes;
}

function readKeyValue(reader: FieldReader, depth: number): { key: string; value: AnyValue } {
  let key = '';
  let value: AnyValue = null;
  while (reader.next()) {
    if (reader.field === 1) key = reader.text();
    else if (reader.field === 2) value = readAnyValue(reader.message(), depth);
    else reader.skip();
  }
  return { key, value };
}

function readAnyValue(reader: FieldReader, depth: number): AnyValue {
  if (depth > depthMax) {
    throw new TimbalaError('WIRE_CORRUPT', {
      what: `an attribute has more than ${depthMax} levels`,
      consequence: nothingStored,
    });
  }
  let value: AnyValue = null;
  while (reader.next()) {
    if (reader.field === 1) value = reader.text();
    else if (reader.field === 2) value = reader.unsigned() !== 0;
    else if (reader.field === 3) value = reader.integer();
    else if (reader.field === 4) value = reader.double();
    else if (reader.field === 5) value = readList(reader.message(), depth + 1);
    else if (reader.field === 6) value = readMap(reader.message(), depth + 1);
    else if (reader.field === 7) value = reader.bytes();
    else reader.skip();
  }
  return value;
}

function readList(reader: FieldReader, depth: number): AnyValue[] {
  const values: AnyValue[] = [];
  while (reader.next()) {
    if (reader.field === 1) values.push(readAnyValue(reader.message(), depth));
    else reader.skip();
  }
  return values;
}

function readMap(reader: FieldReader, depth: number): Map<string, AnyValue> {
  const values = new Map<string, AnyValue>();
  while (reader.next()) {
    if (reader.field !== 1) {
      reader.skip();
      continue;
    }
    const { key, value } = readKeyValue(reader.message(), depth);
    values.set(key, value);
  }
  return values;
}

function textOf(value: AnyValue): string {
  if (typeof value === 'string') return value;
  if (value === null) return '';
  return value instanceof Uint8Array ? base64(value) : jsonOf(value);
}

/** Formats JSON like Go: keys are sorted, and U+2028 and U+2029 are escaped. */
function jsonOf(value: AnyValue): string {
  if (typeof value === 'string') {
    return JSON.stringify(value)
      .replaceAll('\u2028', String.raw`\u2028`)
      .replaceAll('\u2029', String.raw`\u2029`);
  }
  if (value instanceof Uint8Array) return `"${base64(value)}"`;
  if (value instanceof Map) {
    const entries = [...(value as ReadonlyMap<string, AnyValue>)].sort(([a], [b]) => compareUtf8(a, b));
    return `{${entries.map(([key, each]) => `${jsonOf(key)}:${jsonOf(each)}`).join(',')}}`;
  }
  if (Array.isArray(value)) return `[${value.map(jsonOf).join(',')}]`;
  return Object.is(value, -0) ? '-0' : String(value);
}

const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');
