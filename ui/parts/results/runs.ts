// Sends PromQL expressions to the node, all at once. One that fails does not take the others along.
import type { CsvSample } from '../../base/csv.ts';
import { ApiFailure, askByForm, evenIfPartial, type Parameters } from '../../base/node-api.ts';
import { type QueryData, samplesIn, type Series, seriesOf, valueText } from '../../base/series.ts';

export interface Outcome {
  readonly expression: string;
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
      tenant ? { 'x-scope-orgid': tenant } : {},
    );
    return { ...none, data, series: seriesOf(data), warnings, infos, tookMs: performance.now() - askedMs };
  } catch (error) {
    if (!(error instanceof ApiFailure)) throw error;
    return { ...none, failure: error };
  }
}

/** Throws the failure that all expressions share, so that it is tried again where that may help. */
export async function runAll(
  path: 'query' | 'query_range',
  expressions: readonly string[],
  parameters: Parameters,
  signal: AbortSignal,
  tenant?: string,
): Promise<Outcome[]> {
  const outcomes = await Promise.all(
    expressions.map((expression, index) =>
      outcomeOf(path, expression, badgeOf(index, expressions.length), parameters, signal, tenant),
    ),
  );
  const [first] = outcomes;
  if (first?.failure && outcomes.every(({ failure }) => failure?.message === first.failure?.message))
    throw first.failure;
  return outcomes;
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
