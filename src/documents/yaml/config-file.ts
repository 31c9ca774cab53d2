// A configuration file as YAML: its values, and errors that name a line. Scalars are read as text, so that a user
// can have the name 123 or yes. `null` and `~` say that a value is not set. A value that was left out is an empty text.
import { type Document, isMap, isNode, isScalar, isSeq, LineCounter, parseDocument, type ScalarTag, visit } from 'yaml';
import type * as z from 'zod';
import { type ErrorCode, errorMessage, TimbalaError } from '../../base/index.ts';

/** YAML's own tag for null would also match a value that was left out. */
const writtenNull: ScalarTag = {
  tag: 'tag:yaml.org,2002:null',
  default: true,
  test: /^(?:~|null|Null|NULL)$/,
  resolve: () => null,
};

export class ConfigFile {
  readonly content: unknown;
  readonly #path: string;
  readonly #code: ErrorCode;
  readonly #lines = new LineCounter();
  readonly #document: Document;

  /** Its errors have this code. */
  constructor(yaml: string, path: string, code: ErrorCode) {
    this.#code = code;
    this.#path = path;
    const options = { schema: 'failsafe', customTags: [writtenNull], merge: true, lineCounter: this.#lines };
    this.#document = parseDocument(yaml, options);
    const [broken] = this.#document.errors;
    if (broken) throw this.#error(broken.linePos?.[0].line, broken.message.split('\n')[0] ?? '');
    visit(this.#document, {
      // A section whose entries are all commented out is not set.
      Pair(_, { value }) {
        if (isScalar(value) && value.value === '' && /^[\s#-]*[^\s:]+:(?: |$)/m.test(value.comment ?? ''))
          value.value = null;
      },
    });
    try {
      this.content = this.#document.toJS();
    } catch (error) {
      throw this.#error(undefined, errorMessage(error));
    }
  }

  /** The value that these names lead to. Undefined if there is none. */
  valueAt(at: readonly string[]): unknown {
    return at.reduce((value, name) => (value as Record<string, unknown> | undefined)?.[name], this.content);
  }

  /** An error with the line of the innermost of these entries that is in the file. `subject`: what the error calls the entry. */
  mistake(at: readonly string[], what: string, subject = at.join('.')): TimbalaError {
    let node: unknown = this.#document.contents;
    let offset: number | undefined;
    for (const name of at) {
      const pair = isMap(node) ? node.items.find(({ key }) => String(key) === name) : undefined;
      const start = isSeq(node) ? node.items[Number(name)] : pair?.key;
      if (!isNode(start)) break;
      offset = start.range?.[0];
      node = pair ? pair.value : start;
    }
    const line = offset === undefined ? undefined : this.#lines.linePos(offset).line;
    return this.#error(line, subject === '' ? what : `${subject}: ${what}`);
  }

  /** Throws the first mistake. `subjectOf` says what an error calls the entry that these names lead to. */
  parse<Value>(
    schema: z.ZodType<Value>,
    at: readonly string[] = [],
    subjectOf = (names: string[]) => names.join('.'),
  ): Value {
    const parsed = schema.safeParse(withoutNulls(this.valueAt(at)) || {});
    if (parsed.success) return parsed.data;
    const [issue] = parsed.error.issues;
    const names = [...at, ...(issue?.path.map(String) ?? [])];
    const unknown = issue?.code === 'unrecognized_keys' ? issue.keys.slice(0, 1) : [];
    throw this.mistake([...names, ...unknown], issue?.message ?? 'invalid', subjectOf(names));
  }

  #error(line: number | undefined, what: string): TimbalaError {
    return new TimbalaError(this.#code, `${this.#path}${line === undefined ? '' : `, line ${line}`}: ${what}`);
  }
}

function withoutNulls(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutNulls);
  if (typeof value !== 'object' || value === null) return value ?? undefined;
  const entries = Object.entries(value).filter(([, each]) => each !== null);
  return Object.fromEntries(entries.map(([name, each]) => [name, withoutNulls(each)]));
}
