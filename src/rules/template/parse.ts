// Parses Go's text/template. Each expression keeps its place and its text as Go prints it, because errors show both.
import { parseGoFloat } from '../../promql/numbers/index.ts';
import { unquoteText } from '../../promql/parse/index.ts';
import { syntaxError, type TemplateToken, tokensOf } from './tokens.ts';
import type { GoValue } from './values.ts';

export interface SourcePlace {
  readonly at: number;
  readonly text: string;
}

export type TemplateTerm =
  | (SourcePlace & { readonly kind: 'constant'; readonly value: GoValue })
  | (SourcePlace & { readonly kind: 'dot' | 'nil' | 'function' | 'variable' })
  /** The `fields` of `of`, one after another. */
  | (SourcePlace & { readonly kind: 'fields'; readonly of: TemplateTerm; readonly fields: readonly string[] })
  | Pipeline;

export interface PipelineCommand extends SourcePlace {
  readonly terms: readonly [TemplateTerm, ...TemplateTerm[]];
}

export interface Pipeline extends SourcePlace {
  readonly kind: 'pipeline';
  readonly variables: readonly string[];
  /** True: `=`. False: `:=`. */
  readonly isAssignment: boolean;
  readonly commands: readonly PipelineCommand[];
}

export type Statement =
  | { readonly kind: 'text'; readonly text: string }
  | { readonly kind: 'break' | 'continue' }
  | Pipeline
  | {
      readonly kind: 'if' | 'with' | 'range';
      readonly pipeline: Pipeline;
      readonly body: Statements;
      readonly otherwise: Statements;
    }
  | (SourcePlace & { readonly kind: 'template'; readonly name: string; readonly pipeline: Pipeline | undefined });

export type Statements = readonly Statement[];

export interface ParsedTemplate {
  readonly source: string;
  readonly statements: Statements;
  readonly defined: ReadonlyMap<string, Statements>;
}

const depthMax = 100;
const inParentheses = (term: TemplateTerm): string => (term.kind === 'pipeline' ? `(${term.text})` : term.text);
const isBlank = (statements: Statements): boolean =>
  statements.every((each) => each.kind === 'text' && each.text.trim() === '');

/** Throws TEMPLATE_INVALID. */
export function parseTemplate(source: string, isFunction: (name: string) => boolean): ParsedTemplate {
  const parser = new TemplateParser(source, isFunction);
  return { source, statements: parser.all(), defined: parser.defined };
}

class TemplateParser {
  readonly defined = new Map<string, Statements>();
  readonly #source: string;
  readonly #isFunction: (name: string) => boolean;
  readonly #tokens: readonly TemplateToken[];
  #next = 0;
  #variables = ['$'];
  #depth = 0;
  #isInLoop = false;

  constructor(source: string, isFunction: (name: string) => boolean) {
    this.#source = source;
    this.#isFunction = isFunction;
    this.#tokens = tokensOf(source);
  }

  #peek(ahead = 0): TemplateToken {
    return this.#tokens[Math.min(this.#next + ahead, this.#tokens.length - 1)] as TemplateToken;
  }

  #fail(what: string): never {
    throw syntaxError(this.#source, this.#peek().at, what);
  }

  /** Whether these tokens come next. */
  #sees(...texts: string[]): boolean {
    return texts.every((text, ahead) => this.#peek(ahead).text === text && this.#peek(ahead).kind !== 'text');
  }

  #takes(...texts: string[]): boolean {
    const isThere = this.#sees(...texts);
    if (isThere) this.#next += texts.length;
    return isThere;
  }

  #expect(...texts: string[]): void {
    if (!this.#takes(...texts)) this.#fail(`expected ${texts.join('')}, found ${this.#peek().text}`);
  }

  /** Variables that `parse` declares end with it. */
  #nested<Result>(parse: () => Result, variables = [...this.#variables], isInLoop = this.#isInLoop): Result {
    if (++this.#depth > depthMax) this.#fail(`it is nested more than ${depthMax} times`);
    const outer = [this.#variables, this.#isInLoop] as const;
    this.#variables = variables;
    this.#isInLoop = isInLoop;
    const result = parse();
    [this.#variables, this.#isInLoop] = outer;
    this.#depth--;
    return result;
  }

  all(): Statements {
    const statements = this.#statements();
    if (this.#peek().kind !== 'end') this.#fail(`unexpected {{${this.#peek(1).text}}}`);
    return statements;
  }

  #statements(): Statements {
    const statements: Statement[] = [];
    while (this.#peek().kind !== 'end' && !this.#sees('{{', 'end') && !this.#sees('{{', 'else')) {
      const { kind, text } = this.#peek();
      this.#next++;
      if (kind === 'text') statements.push({ kind, text });
      else if (this.#depth === 0 && this.#takes('define')) this.#define(this.#name(), true);
      else statements.push(this.#action());
    }
    return statements;
  }

  #action(): Statement {
    for (const kind of ['if', 'with', 'range'] as const)
      if (this.#takes(kind)) return this.#nested(() => this.#branches(kind));
    for (const kind of ['break', 'continue'] as const) {
      if (this.#takes(kind, '}}')) return this.#isInLoop ? { kind } : this.#fail(`{{${kind}}} is outside of {{range}}`);
    }
    const isBlock = this.#takes('block');
    if (!isBlock && !this.#takes('template')) return this.#pipeline('}}');
    const { at, text } = this.#peek();
    const name = this.#name();
    const pipeline = !isBlock && this.#takes('}}') ? undefined : this.#pipeline('}}');
    if (isBlock) this.#define(name, false);
    return { kind: 'template', name, pipeline, at, text: `{{template ${text}${pipeline ? ` ${pipeline.text}` : ''}}}` };
  }

  #name(): string {
    const { kind, text } = this.#peek();
    if (kind !== 'string') this.#fail('expected the name of a template in quotes');
    this.#next++;
    return unquoteText(text);
  }

  #define(name: string, isOpen: boolean): void {
    if (isOpen) this.#expect('}}');
    const body = this.#nested(() => this.#statements(), ['$'], false);
    this.#expect('{{', 'end', '}}');
    if (isBlank(this.defined.get(name) ?? [])) this.defined.set(name, body);
    else if (!isBlank(body)) this.#fail(`the template ${JSON.stringify(name)} is defined twice`);
  }

  #branches(kind: 'if' | 'with' | 'range'): Statement {
    const pipeline = this.#pipeline('}}', kind === 'range' ? 2 : 1);
    const body = this.#nested(() => this.#statements(), this.#variables, this.#isInLoop || kind === 'range');
    if (kind !== 'range' && this.#takes('{{', 'else', kind)) {
      return { kind, pipeline, body, otherwise: [this.#nested(() => this.#branches(kind))] };
    }
    const otherwise = this.#takes('{{', 'else', '}}') ? this.#statements() : [];
    this.#expect('{{', 'end', '}}');
    return { kind, pipeline, body, otherwise };
  }

  #pipeline(end: string, variablesMax = 1): Pipeline {
    const { at } = this.#peek();
    const isPair = variablesMax === 2 && this.#peek(1).text === ',' && this.#peek(2).kind === 'variable';
    const operator = this.#peek(isPair ? 3 : 1).text;
    const isDeclared = this.#peek().kind === 'variable' && (operator === ':=' || operator === '=');
    const variables = isDeclared ? (isPair ? [0, 2] : [0]).map((ahead) => this.#peek(ahead).text) : [];
    this.#next += 2 * variables.length;
    this.#variables.push(...variables);
    const commands = [this.#command(end)];
    while (this.#takes('|') && !this.#sees(end)) {
      const command = this.#command(end);
      if (['constant', 'dot', 'nil'].includes(command.terms[0].kind))
        this.#fail(`${command.text} can't take the value before the |`);
      commands.push(command);
    }
    this.#expect(end);
    const text = `${isDeclared ? `${variables.join(', ')} ${operator} ` : ''}${commands.map((each) => each.text).join(' | ')}`;
    return { kind: 'pipeline', at, text, variables, isAssignment: operator === '=', commands };
  }

  #command(end: string): PipelineCommand {
    const { at } = this.#peek();
    const terms: [TemplateTerm, ...TemplateTerm[]] = [this.#operand()];
    while (!this.#sees('|') && !this.#sees(end)) {
      if (!this.#peek().isAfterSpace) this.#fail(`unexpected ${this.#peek().text}`);
      terms.push(this.#operand());
    }
    return { at, text: terms.map(inParentheses).join(' '), terms };
  }

  #operand(): TemplateTerm {
    const term = this.#term();
    const { at } = this.#peek();
    const fields: string[] = [];
    for (; this.#peek().kind === 'field' && !this.#peek().isAfterSpace; this.#next++)
      fields.push(this.#peek().text.slice(1));
    if (fields.length === 0) return term;
    if (['constant', 'dot', 'nil'].includes(term.kind)) this.#fail(`${term.text} has no fields`);
    const text = [inParentheses(term), ...fields].join('.');
    return term.kind === 'fields'
      ? { ...term, at, text, fields: [...term.fields, ...fields] }
      : { kind: 'fields', at, text, of: term, fields };
  }

  #term(): TemplateTerm {
    const { kind, at, text } = this.#peek();
    if (this.#takes('(')) return this.#nested(() => this.#pipeline(')'), this.#variables);
    if (this.#takes('.')) return { kind: 'dot', at, text };
    if (kind === 'punctuation' || kind === 'end') this.#fail(`expected a value, found ${text}`);
    if (kind === 'variable' && !this.#variables.includes(text)) this.#fail(`the variable ${text} is not defined`);
    const isKeyword = kind === 'word' && ['true', 'false', 'nil'].includes(text);
    if (kind === 'word' && !isKeyword && !this.#isFunction(text))
      this.#fail(`the function ${JSON.stringify(text)} is not defined`);
    this.#next++;
    if (kind === 'field')
      return { kind: 'fields', at, text, of: { kind: 'dot', at, text: '' }, fields: [text.slice(1)] };
    if (kind === 'variable') return { kind, at, text };
    if (kind === 'word' && !isKeyword) return { kind: 'function', at, text };
    if (text === 'nil') return { kind: 'nil', at, text };
    return { kind: 'constant', at, text, value: isKeyword ? text === 'true' : this.#literal(kind, text) };
  }

  #literal(kind: TemplateToken['kind'], text: string): GoValue {
    try {
      if (kind === 'number') return numberOf(text);
      if (
        !text.startsWith('`') &&
        !/^.(?:[^\\]|\\(?:[abfnrtv\\'"]|x\p{AHex}{2}|u\p{AHex}{4}|U\p{AHex}{8}|[0-3][0-7]{2}))*.$/u.test(text)
      ) {
        throw new SyntaxError(text);
      }
      const value = text.startsWith('`') ? unquoteText(text).replaceAll('\r', '') : unquoteText(text);
      if (kind === 'string') return value;
      if ([...value].length === 1) return BigInt(value.codePointAt(0) ?? 0);
    } catch {
      // Reported below.
    }
    return this.#fail(`${text} is not a valid ${kind}`);
  }
}

function numberOf(text: string): bigint | number {
  if (/^[+-]?0[xX]/.test(text) ? /[pP]/.test(text) : /[.eE]/.test(text)) return parseGoFloat(text);
  const magnitude = BigInt(text.replaceAll(/^[+-]|_(?=[\da-f])/gi, '').replace(/^0(?=\d)/, '0o'));
  const value = text.startsWith('-') ? -magnitude : magnitude;
  if (BigInt.asIntN(64, value) !== value) throw new SyntaxError(text);
  return value;
}
