// Parses YAML as Prometheus does. Its parser, go-yaml, follows YAML 1.1 and is laxer than the package `yaml`, which follows 1.2. This
// file lifts those rules of the package that files for Prometheus break. Every text keeps its lines, so errors name the right one.
import {
  Composer,
  type CST,
  type Document,
  isScalar,
  Lexer,
  type LineCounter,
  Parser,
  type ScalarTag,
  visit,
  type YAMLError,
  YAMLParseError,
} from 'yaml';

/** YAML's own tag for null would also match a value that was left out. */
const writtenNull: ScalarTag = {
  tag: 'tag:yaml.org,2002:null',
  default: true,
  test: /^(?:~|null|Null|NULL)$/,
  resolve: () => null,
};
const binary: ScalarTag = {
  tag: 'tag:yaml.org,2002:binary',
  resolve: (text) => Buffer.from(text, 'base64').toString(),
};

/** Scalars are read as text, so that a user can have the name 123 or yes. */
export const readingOptions = {
  schema: 'failsafe',
  customTags: [writtenNull, binary],
  merge: true,
  resolveKnownTags: false,
};

type Lexing = () => Generator<string, unknown>;

/** The package declares these as private. The tests beside this file fail if a new version changes them. */
interface LexerInternals {
  /** The least indentation of a line that continues the present value. */
  indentNext: number;
  readonly buffer: string;
  readonly pos: number;
  pushCount(count: number): Generator<string, number>;
  pushUntil(isEnd: (character: string) => boolean): Generator<string, number>;
  parseQuotedScalar: Lexing;
  parseFlowCollection: Lexing;
}

const aliasAsKey = /\*[\w-]+(?=:\s)/y;

function laxLexer(): Lexer {
  const lexer = new Lexer();
  const internals = lexer as unknown as LexerInternals;
  const { pushUntil } = internals;
  // For go-yaml, a colon after an alias is not part of its name.
  internals.pushUntil = (isEnd) => {
    aliasAsKey.lastIndex = internals.pos;
    const [alias] = aliasAsKey.exec(internals.buffer) ?? [];
    return alias ? internals.pushCount(alias.length) : pushUntil.call(internals, isEnd);
  };
  // And indentation means nothing between quotes or brackets.
  for (const name of ['parseQuotedScalar', 'parseFlowCollection'] as const) {
    const strict = internals[name];
    internals[name] = function* () {
      const { indentNext } = internals;
      internals.indentNext = 0;
      const next = yield* strict.call(internals);
      internals.indentNext = indentNext;
      return next;
    };
  }
  return lexer;
}

function* tokensOf(yaml: string, lines: LineCounter): Generator<CST.Token> {
  const parser = new Parser(lines.addNewLine);
  lines.addNewLine(0);
  let isText = false;
  for (const source of laxLexer().lex(yaml)) {
    // The package lacks the escape \'. \x1f announces a text without quotes, which may still begin with one.
    const isQuoted: boolean = !isText && source.startsWith('"');
    yield* parser.next(isQuoted ? source.replaceAll(/\\./gs, (escape) => (escape === "\\'" ? "'" : escape)) : source);
    isText = source === '\x1f';
  }
  yield* parser.end();
}

/** Whether the text has more keys, values and punctuation marks than this. Parsing takes up to a kilobyte for each. */
export function hasMoreTokens(yaml: string, countMax: number): boolean {
  let count = 0;
  for (const source of laxLexer().lex(yaml))
    if (source !== '\x1f' && source.trim() !== '' && ++count > countMax) return true;
  return false;
}

const isAllowedByGoYaml = ({ message }: YAMLError): boolean => message.startsWith('Comments must be separated');

/** The first key that its map has twice. The package's own check compares each key with all earlier ones. */
function repeatedKeyIn(document: Document): YAMLError | undefined {
  let offset = Infinity;
  visit(document, {
    Map(_, { items }) {
      const seen = new Set<unknown>();
      for (const { key } of items) {
        if (!isScalar(key)) continue;
        if (seen.has(key.value)) offset = Math.min(offset, key.range?.[0] ?? 0);
        seen.add(key.value);
      }
    },
  });
  return offset < Infinity
    ? new YAMLParseError([offset, offset + 1], 'DUPLICATE_KEY', 'Map keys must be unique')
    : undefined;
}

/** At least one document. `lines` gets the beginnings of the lines. */
export function parseDialect(yaml: string, lines: LineCounter): Document.Parsed[] {
  const text = yaml.replace(/^\ufeff/, '').replaceAll(/\r\n?/g, '\n');
  const documents = [
    ...new Composer({ ...readingOptions, uniqueKeys: false }).compose(tokensOf(text, lines), true, text.length),
  ];
  for (const document of documents) {
    const errors = document.errors.filter((error) => !isAllowedByGoYaml(error));
    const repeated = repeatedKeyIn(document);
    const later = repeated ? errors.findIndex(({ pos }) => pos[0] > repeated.pos[0]) : -1;
    document.errors = repeated ? errors.toSpliced(later < 0 ? errors.length : later, 0, repeated) : errors;
  }
  return documents;
}
