// The templates in labels and annotations of alerts: Go's text/template with Prometheus's variables and functions.
import { errorMessage } from '../../base/index.ts';
import type { Labels } from '../../model/index.ts';
import type { RuleSample } from '../contracts.ts';
import { execute, Suspension, templateFunctions } from './execute.ts';
import { queryResult, sampleValue } from './functions.ts';
import { type ParsedTemplate, parseTemplate } from './parse.ts';
import { type GoObject, type GoValue, stringMap, type TemplateWorld } from './values.ts';

export { tableLink } from './functions.ts';

/** Prometheus puts this before every template, so the columns in errors count it. */
const variables =
  '{{$labels := .Labels}}{{$externalLabels := .ExternalLabels}}{{$externalURL := .ExternalURL}}{{$value := .Value}}';
const dataType =
  'struct { Labels map[string]string; ExternalLabels map[string]string; ExternalURL string; Value interface {} }';
/** Of one template for one alert. */
const queriesMax = 20;

export class AlertTemplate {
  readonly text: string;
  /** Undefined: the text has no action. */
  readonly parsed: ParsedTemplate | undefined;

  /** Throws TEMPLATE_INVALID. */
  constructor(text: string) {
    this.text = text;
    this.parsed = text.includes('{{')
      ? parseTemplate(variables + text, (name) => templateFunctions.has(name))
      : undefined;
  }
}

export interface ExpansionTerms {
  readonly alertName: string;
  readonly nowMs: number;
  readonly externalLabels: Labels;
  readonly externalUrl: string;
  /** Resolves to the error of an expression that has failed. If it rejects, so does the expansion. */
  query(text: string): Promise<readonly RuleSample[] | Error>;
  /** Is awaited before each template. After false, texts are empty. */
  mayGoOn?(): Promise<boolean>;
}

/** Expands the templates of one rule at one time. Each expression of `query` is evaluated only once. */
export class Expansion {
  readonly #terms: ExpansionTerms;
  readonly #answers = new Map<string, readonly RuleSample[] | Error>();

  constructor(terms: ExpansionTerms) {
    this.#terms = terms;
  }

  /** The text of each template for this sample. An error of a template becomes its text, as in Prometheus. */
  async expand(
    templates: readonly (readonly [string, AlertTemplate])[],
    sample: RuleSample,
  ): Promise<[string, string][]> {
    const { alertName, externalLabels, externalUrl } = this.#terms;
    const fields = new Map<string, GoValue>([
      ['Labels', stringMap(sample.labels.entries())],
      ['ExternalLabels', stringMap(externalLabels.entries())],
      ['ExternalURL', externalUrl],
      ['Value', sampleValue(sample)],
    ]);
    const expanded: [string, string][] = [];
    for (const [name, { text, parsed }] of templates) {
      expanded.push([
        name,
        parsed ? await this.#run(parsed, `__alert_${alertName}`, { type: dataType, fields }) : text,
      ]);
    }
    // An array that has grown has room for many more items, and each alert keeps this one.
    return expanded.slice();
  }

  /** The interpreter does not wait. If it needs the answer to a query, it stops, and begins again when the answer is there. */
  async #run(template: ParsedTemplate, name: string, data: GoObject): Promise<string> {
    for (let queriesCount = 0; ; queriesCount++) {
      if ((await this.#terms.mayGoOn?.()) === false) return '';
      const query = (text: string): GoObject => {
        const answer = this.#answers.get(text);
        if (answer instanceof Error) throw answer;
        if (answer) return queryResult(answer);
        throw queriesCount < queriesMax ? new Suspension(text) : new Error(`a template may make ${queriesMax} queries`);
      };
      try {
        return execute(template, name, data, { ...this.#terms, query } satisfies TemplateWorld).toWellFormed();
      } catch (error) {
        if (!(error instanceof Suspension))
          return `<error expanding template: error executing template ${name}: ${errorMessage(error)}>`;
        this.#answers.set(error.message, await this.#terms.query(error.message));
      }
    }
  }
}
