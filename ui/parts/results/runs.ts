// Sends PromQL expressions to the node, all at once. One that fails does not take the others along.
import type { CsvSample } from '../../base/csv.ts';
import {
  ApiFailure,
  askByForm,
  evenIfPartial,
  type Parameters,
  tenantHeaders,
  truncatedWarning,
} from '../../base/node-api.ts';
import { type QueryData, samplesIn, selectorOf, type Series, seriesOf, valueText } from '../../base/series.ts';

export interface Outcome {
  readonly expression: string;
  /** The query that the node has answered, if that is not the expression. */
  readonly askedAs?: string;
  /** Letter of the expression; undefined where it is the only one. */
  readonly badge: string | undefined;
  readonly series: readonly Series[];
  /** As the node gave it. */
  readonly data: QueryData | undefined;
  readonly failure: ApiFailure | undefined;
  readonly warnings: readonly string[];
  readonly infos: readonly string[];
  /** From the question until the whole answer was in the browser. */
  readonly tookMs: number;
}

export const badgeOf = (index: number, count: number): string | undefined =>
  count > 1 ? String.fromCodePoint(65 + (index % 26)) : undefined;

/** The node's columns count UTF-8 bytes, as Prometheus's do. An error begins with its position, and an annotation ends with it. */
export function withCharacterColumns(message: string, expression: string): string {
  return message.replace(/^\d+:\d+(?=: )|(?<=\()\d+:\d+(?=\)$)/, (position) => {
    const [line = 0, column = 0] = position.split(':').map(Number);
    const text = expression.split('\n')[line - 1];
    if (text === undefined) return position;
    const before = new TextDecoder().decode(new TextEncoder().encode(text).subarray(0, column - 1));
    return `${line}:${Array.from(before).length + 1}`;
  });
}

export const failureIn = (expression: string, { type, message }: ApiFailure): ApiFailure =>
  new ApiFailure(type, withCharacterColumns(message, expression));

async function outcomeOf(
  path: string,
  expression: string,
  badge: string | undefined,
  parameters: Parameters,
  signal: AbortSignal,
  tenant: string | undefined,
): Promise<Outcome> {
  const none = {
    expression,
    badge,
    series: [],
    data: undefined,
    failure: undefined,
    warnings: [],
    infos: [],
    tookMs: 0,
  };
  const askedMs = performance.now();
  try {
    const { data, warnings, infos } = await askByForm<QueryData>(
      path,
      { query: expression, ...evenIfPartial, ...parameters },
      signal,
      tenantHeaders(tenant),
    );
    const placed = (text: string): string => withCharacterColumns(text, expression);
    const annotations = { warnings: warnings.map(placed), infos: infos.map(placed) };
    return { ...none, data, series: seriesOf(data), ...annotations, tookMs: performance.now() - askedMs };
  } catch (error) {
    if (!(error instanceof ApiFailure)) throw error;
    return { ...none, failure: failureIn(expression, error) };
  }
}

/**
 * `rewrite` gives the query for an expression. Throws the failure that all expressions share, so that it is tried again where that may
 * help.
 */
export async function runAll(
  path: 'query' | 'query_range',
  expressions: readonly string[],
  parameters: Parameters,
  signal: AbortSignal,
  tenant?: string,
  rewrite = (expression: string): string => expression,
): Promise<Outcome[]> {
  const outcomes = await Promise.all(
    expressions.map(async (expression, index) => {
      const ask = (query: string) =>
        outcomeOf(path, query, badgeOf(index, expressions.length), parameters, signal, tenant);
      const askedAs = rewrite(expression);
      const outcome = await ask(askedAs);
      if (askedAs === expression) return outcome;
      // The position of a mistake must be one in the text that the user has written.
      return outcome.failure?.type === 'bad_data' ? ask(expression) : { ...outcome, expression, askedAs };
    }),
  );
  const [first] = outcomes;
  if (first?.failure && outcomes.every(({ failure }) => failure?.message === first.failure?.message))
    throw first.failure;
  return outcomes;
}

/** Continues the result of a range with that of a later time. Series that begin there are added while there are fewer than `seriesMax`. */
export function withTail(outcome: Outcome, tail: Outcome | undefined, seriesMax: number): Outcome {
  if (!tail || outcome.failure) return outcome;
  if (tail.failure) return tail;
  const byName = new Map(outcome.series.map((each) => [selectorOf(each.metric), each]));
  for (const { metric, values, histograms } of tail.series) {
    const name = selectorOf(metric);
    const before = byName.get(name) ?? { metric };
    byName.set(name, {
      ...before,
      ...(values && { values: [...(before.values ?? []), ...values] }),
      ...(histograms && { histograms: [...(before.histograms ?? []), ...histograms] }),
    });
  }
  const series = [...byName.values()].slice(0, seriesMax);
  const cut = byName.size > seriesMax ? [truncatedWarning] : [];
  return {
    ...outcome,
    series,
    data: { resultType: 'matrix', result: series },
    warnings: [...new Set([...outcome.warnings, ...tail.warnings, ...cut])],
    infos: [...new Set([...outcome.infos, ...tail.infos])],
    tookMs: outcome.tookMs + tail.tookMs,
  };
}

export interface Run<Frame> {
  /** What the view needs to know of the question: its times. */
  readonly frame: Frame;
  readonly outcomes: readonly Outcome[];
}

export const seriesCount = (outcomes: readonly Outcome[]): number =>
  outcomes.reduce((count, { series }) => count + series.length, 0);

/** `names`: what to call the expressions, if not by their text. */
export function samplesOf({ outcomes }: Pick<Run<unknown>, 'outcomes'>, names?: readonly string[]): CsvSample[] {
  return outcomes.flatMap(({ series, badge, expression }, index) =>
    series.flatMap((each) =>
      samplesIn(each).map(([timeS, value]) => ({
        labels: each.metric,
        timeMs: timeS * 1000,
        value: valueText(value),
        expression: badge && (names?.[index] ?? expression),
      })),
    ),
  );
}
