// Questions about the series of histogram-data.ts, and answers as lines of text: equal exactly if the answers say the same.
import { queryResultJson } from '../../src/api/result-json.ts';
import { errorMessage, type SeededRandom, TimbalaError } from '../../src/base/index.ts';
import { histogramJson } from '../../src/promql/histograms/index.ts';
import { LimitedQueryControl, PromqlEngine, type QueryResult } from '../../src/promql/index.ts';
import type { MemoryQueryable } from '../../src/promql/memory-queryable.ts';
import * as numbers from '../../src/promql/numbers/index.ts';
import { engineKernels, TextKernel } from '../../src/wasm/index.ts';
import { loadTestModule, loadTestModules } from '../fixtures/wasm/modules.ts';
import { metricKey } from '../support/prometheus-api.ts';
import { endMs, startMs } from './histogram-data.ts';
import type { HistogramQueries } from './histogram-queries.ts';

export interface HistogramQuestion {
  readonly query: string;
  readonly startMs: number;
  /** Undefined: an instant query. */
  readonly endMs?: number | undefined;
}

/** Of range queries. */
export const stepMs = 60_000;

export function nextQuestion(queries: HistogramQueries, random: SeededRandom): HistogramQuestion {
  const query = queries.next();
  const timeMs = startMs + random.below(endMs - startMs);
  return { query, startMs: timeMs, endMs: random.below(2) === 0 ? undefined : timeMs + stepMs * random.below(12) };
}

interface Answer {
  readonly data?: { readonly result: readonly { readonly metric: Readonly<Record<string, string>> }[] };
  readonly error?: string;
  readonly warnings?: readonly string[];
  readonly infos?: readonly string[];
}

/** Of the JSON of a query's answer. */
export function linesOf({ data, error, warnings = [], infos = [] }: Answer): string[] {
  const series = data?.result.map(({ metric, ...samples }) => `${metricKey(metric)} ${JSON.stringify(samples)}`) ?? [];
  return [...series.sort(), ...warnings.toSorted(), ...infos.toSorted(), ...(error === undefined ? [] : [error])];
}

const engine = new PromqlEngine({ kernels: engineKernels(loadTestModules()) });
const writers = { numbers, sampleText: new TextKernel(loadTestModule('text')), histogramJson };

/** What our engine answers. */
export async function answerLines(question: HistogramQuestion, queryable: MemoryQueryable): Promise<string[]> {
  try {
    const { value, warnings, infos } = await ask(question, queryable);
    const chunks = [...queryResultJson(value, { statsJson: '', explainJson: '', warnings, infos }, writers)];
    return linesOf(JSON.parse(Buffer.concat(chunks).toString()) as Answer);
  } catch (error) {
    if (!(error instanceof TimbalaError) || error.code === 'ASSERTION_FAILED') throw error;
    return linesOf({ error: errorMessage(error).slice(error.code.length + 2) });
  }
}

function ask({ query: text, startMs, endMs }: HistogramQuestion, queryable: MemoryQueryable): Promise<QueryResult> {
  const control = new LimitedQueryControl();
  return endMs === undefined
    ? engine.instantQuery({ text, timeMs: startMs }, queryable, control)
    : engine.rangeQuery({ text, startMs, endMs, stepMs }, queryable, control);
}
