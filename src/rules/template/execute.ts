// Runs a parsed template. Errors have Go's texts, because Prometheus puts them into the label or annotation. Steps, depth and output are
// limited, so that no template can stop the evaluation of other rules.
import { errorMessage } from '../../base/index.ts';
import { compareUtf8 } from '../../model/index.ts';
import { quoteGoText } from '../../promql/parse/index.ts';
import { builtins, shown } from './builtins.ts';
import { print } from './format.ts';
import { prometheusFunctions } from './functions.ts';
import type { ParsedTemplate, Pipeline, SourcePlace, Statement, Statements, TemplateTerm } from './parse.ts';
import {
  demandLength,
  type GoFunction,
  goFunction,
  type GoValue,
  isTrue,
  plainOf,
  pointee,
  type TemplateWorld,
  typeName,
} from './values.ts';

const stepsMax = 100_000;
/** Of templates that call each other, and of the actions in them. */
const depthMax = 300;

/** Their arguments are evaluated only as far as needed, so they are never called. */
const logical = goFunction('any ...any', () => undefined);
export const templateFunctions: ReadonlyMap<string, GoFunction> = new Map(
  Object.entries({ ...builtins, ...prometheusFunctions, and: logical, or: logical }),
);

/** What a function throws to leave the template without an error. */
export class Suspension extends Error {}

class ExecutionError extends Error {}

/** The value that the command before has given, if there was one. */
type Piped = readonly [] | readonly [GoValue];
type Jump = 'break' | 'continue' | undefined;

/** Throws a Suspension, or an error with Go's text. */
export function execute(template: ParsedTemplate, name: string, data: GoValue, world: TemplateWorld): string {
  return new Execution(template, name, world).run(data);
}

class Execution {
  readonly #template: ParsedTemplate;
  readonly #name: string;
  readonly #world: TemplateWorld;
  #running: string;
  #output = '';
  #variables: [name: string, value: GoValue][] = [];
  /** What an error points to: the expression that was begun last. */
  #place: SourcePlace = { at: 0, text: '' };
  #stepsCount = 0;
  #depth = 0;

  constructor(template: ParsedTemplate, name: string, world: TemplateWorld) {
    this.#template = template;
    this.#name = name;
    this.#running = name;
    this.#world = world;
  }

  run(data: GoValue): string {
    this.#variables = [['$', data]];
    try {
      this.#walk(this.#template.statements, data);
      return this.#output;
    } catch (error) {
      if (error instanceof ExecutionError || error instanceof Suspension) throw error;
      return this.#fail(errorMessage(error));
    }
  }

  #fail(what: string): never {
    const lines = this.#template.source.slice(0, this.#place.at).split('\n');
    const where = `${this.#name}:${lines.length}:${Buffer.byteLength(lines.at(-1) ?? '')}`;
    throw new ExecutionError(
      `template: ${where}: executing ${quoteGoText(this.#running)} at <${this.#place.text}>: ${what}`,
    );
  }

  /** Long texts and lists count as several steps. */
  #step(count = 1): void {
    if ((this.#stepsCount += count) > stepsMax) this.#fail(`it takes more than ${stepsMax} steps`);
  }

  #write(text: string): void {
    demandLength((this.#output += text).length);
  }

  #walk(statements: Statements, dot: GoValue): Jump {
    this.#step();
    if (++this.#depth > depthMax) this.#fail(`it is nested more than ${depthMax} times`);
    const variablesCount = this.#variables.length;
    let jump: Jump;
    for (const statement of statements) if ((jump = this.#statement(statement, dot))) break;
    this.#variables.length = variablesCount;
    this.#depth--;
    return jump;
  }

  #statement(statement: Statement, dot: GoValue): Jump {
    switch (statement.kind) {
      case 'text':
        return void this.#write(statement.text);
      case 'break':
      case 'continue':
        return statement.kind;
      case 'pipeline': {
        const value = this.#pipeline(statement, dot);
        return statement.variables.length > 0 ? undefined : void this.#write(print([shown(value)]));
      }
      case 'template':
        return void this.#callTemplate(statement, dot);
      default: {
        const variablesCount = this.#variables.length;
        const { kind, pipeline, body, otherwise } = statement;
        const value = this.#pipeline(pipeline, dot);
        const isEntered = kind === 'range' ? this.#loop(pipeline, body, pointee(value)) : isTrue(value);
        const rest = isEntered ? (kind === 'range' ? [] : body) : otherwise;
        const jump = this.#walk(rest, isEntered && kind === 'with' ? value : dot);
        this.#variables.length = variablesCount;
        return jump;
      }
    }
  }

  #callTemplate(call: Extract<Statement, { kind: 'template' }>, dot: GoValue): void {
    this.#place = call;
    const statements =
      this.#template.defined.get(call.name) ?? this.#fail(`template ${quoteGoText(call.name)} not defined`);
    const value = call.pipeline && this.#pipeline(call.pipeline, dot);
    const outer = [this.#variables, this.#running] as const;
    this.#variables = [['$', value]];
    this.#running = call.name;
    this.#walk(statements, value);
    [this.#variables, this.#running] = outer;
  }

  /** Returns false if there was nothing to go over. */
  #loop({ variables }: Pipeline, body: Statements, whole: GoValue): boolean {
    let isEntered = false;
    for (const entry of this.#entriesOf(whole, variables.length)) {
      isEntered = true;
      for (const [i, name] of variables.entries()) this.#variable(name)[1] = entry[i + 2 - variables.length];
      if (this.#walk(body, entry[1]) === 'break') break;
    }
    return isEntered;
  }

  *#entriesOf(whole: GoValue, variablesCount: number): Generator<readonly [key: GoValue, value: GoValue]> {
    const count = plainOf(whole);
    if (typeof count === 'bigint') {
      if (variablesCount > 1) this.#fail(`can't use ${print([whole])} to iterate over more than one variable`);
      for (let index = 0n; index < count; index++) yield [undefined, index];
    } else if (typeof whole === 'object' && whole.items) {
      for (const [index, item] of whole.items.entries()) yield [BigInt(index), item];
    } else if (typeof whole === 'object' && whole.entries)
      yield* [...whole.entries].sort(([a], [b]) => compareUtf8(a, b));
    else if (whole !== undefined) this.#fail(`range can't iterate over ${print([whole])}`);
  }

  #variable(name: string): [string, GoValue] {
    return this.#variables.findLast(([each]) => each === name) ?? this.#fail(`undefined variable: ${name}`);
  }

  #pipeline(pipeline: Pipeline, dot: GoValue): GoValue {
    let piped: Piped = [];
    for (const command of pipeline.commands) {
      const [first, ...terms] = command.terms;
      piped = [this.#term(first, dot, terms, piped, command)];
    }
    for (const name of pipeline.variables) {
      if (pipeline.isAssignment) this.#variable(name)[1] = piped[0];
      else this.#variables.push([name, piped[0]]);
    }
    return piped[0];
  }

  /** `terms` and `piped` are its arguments. An error of the function that it calls points to `call`. */
  #term(
    term: TemplateTerm,
    dot: GoValue,
    terms: readonly TemplateTerm[] = [],
    piped: Piped = [],
    call: SourcePlace = term,
  ): GoValue {
    this.#step();
    if (term.kind !== 'pipeline') this.#place = term;
    if (term.kind === 'function')
      return this.#call(term.text, templateFunctions.get(term.text) as GoFunction, call, dot, terms, piped);
    if (term.kind === 'fields') {
      let value = term.of.kind === 'dot' ? dot : this.#term(term.of, dot);
      if (term.of.kind === 'variable') this.#place = term;
      for (const name of term.fields.slice(0, -1)) value = this.#field(value, name, term, dot, [], []);
      return this.#field(value, term.fields.at(-1) ?? '', term, dot, terms, piped);
    }
    if (terms.length + piped.length > 0) {
      if (term.kind === 'pipeline' && piped.length === 0) this.#place = { at: call.at, text: call.text };
      this.#fail(`can't give argument to non-function ${term.text}`);
    }
    if (term.kind === 'pipeline') return this.#pipeline(term, dot);
    if (term.kind === 'constant') return term.value;
    if (term.kind === 'variable') return this.#variable(term.text)[1];
    return term.kind === 'dot' ? dot : this.#fail('nil is not a command');
  }

  #field(
    owner: GoValue,
    name: string,
    call: SourcePlace,
    dot: GoValue,
    terms: readonly TemplateTerm[],
    piped: Piped,
  ): GoValue {
    if (owner === undefined) return undefined;
    const { methods, fields, entries, missing } = typeof owner === 'object' ? owner : { missing: undefined };
    const method = methods?.get(name);
    if (method) return this.#call(name, method, call, dot, terms, piped);
    if (!entries && !fields?.has(name)) this.#fail(`can't evaluate field ${name} in type ${typeName(owner)}`);
    if (terms.length + piped.length === 0) return entries ? (entries.get(name) ?? missing) : fields?.get(name);
    return this.#fail(
      `${name} ${entries ? 'is not a method but has arguments' : 'has arguments but cannot be invoked as function'}`,
    );
  }

  #call(
    name: string,
    called: GoFunction,
    call: SourcePlace,
    dot: GoValue,
    terms: readonly TemplateTerm[],
    piped: Piped,
  ): GoValue {
    const { parameters, isVariadic } = called;
    const count = terms.length + piped.length;
    if (isVariadic ? count < parameters.length - 1 : count !== parameters.length) {
      const wanted = isVariadic
        ? `at least ${parameters.length - 1} got ${terms.length}`
        : `${parameters.length} got ${count}`;
      this.#fail(`wrong number of args for ${name}: want ${wanted}`);
    }
    const typeAt = (index: number): string => parameters[Math.min(index, parameters.length - 1)] ?? 'any';
    const values: GoValue[] = [];
    for (const term of terms) {
      const value = this.#argument(term, typeAt(values.length), dot);
      if (called === logical && isTrue(value) === (name === 'or')) return value;
      values.push(value);
    }
    for (const value of piped) values.push(this.#checked(value, typeAt(values.length)));
    if (called === logical) return values.at(-1);
    this.#step(values.reduce((sum: number, value) => sum + sizeOf(value), 0) / 100);
    const result = this.#resultOf(name, called, values, call);
    // Variables can keep what functions make.
    this.#step(sizeOf(result) / 100);
    return result;
  }

  #resultOf(name: string, called: GoFunction, values: readonly GoValue[], call: SourcePlace): GoValue {
    try {
      const result = called.call(values, this.#world);
      if (typeof result === 'string') demandLength(result.length);
      return result;
    } catch (error) {
      if (error instanceof Suspension) throw error;
      this.#place = call;
      return this.#fail(`error calling ${name}: ${errorMessage(error)}`);
    }
  }

  #argument(term: TemplateTerm, type: string, dot: GoValue): GoValue {
    this.#place = term;
    if (term.kind === 'nil') return mayBeNil(type) ? undefined : this.#fail(`cannot assign nil to ${type}`);
    if (term.kind !== 'constant') return this.#checked(this.#term(term, dot), type);
    const { value, text } = term;
    if (type === 'any' || type === typeName(value)) return value;
    if (type !== 'time.Duration')
      this.#fail(type === 'string' ? `expected string; found ${text}` : `can't handle ${text} for arg of type ${type}`);
    const isWhole = typeof value === 'bigint' || (typeof value === 'number' && Number.isInteger(value));
    return isWhole ? { type, plain: BigInt(value) } : this.#fail(`expected integer; found ${text}`);
  }

  #checked(value: GoValue, type: string): GoValue {
    if (value === undefined) return mayBeNil(type) ? undefined : this.#fail(`invalid value; expected ${type}`);
    if (type === 'any' || type === typeName(value)) return value;
    return type === typeName(pointee(value))
      ? pointee(value)
      : this.#fail(`wrong type for value; expected ${type}; got ${typeName(value)}`);
  }
}

const mayBeNil = (type: string): boolean => type === 'any' || type.includes('template.');
const sizeOf = (value: GoValue): number =>
  typeof value === 'object' ? 10 * (value.items?.length ?? 0) : String(value).length;
