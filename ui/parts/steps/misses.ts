// What the steps of a graph miss of an expression, and the expression that would miss nothing. The user decides whether to run that.
import { ApiFailure } from '../../base/node-api.ts';
import { roughSpan } from '../../base/spans.ts';
import { formatDuration } from '../../base/time.ts';
import { type Selection, selectionText } from '../editor/selectors.ts';
import { lookBackS, overTime } from '../results/plain-selector.ts';
import type { RangeFrame } from '../results/range-run.ts';
import { type Reading, readingsOf, withRanges } from './readings.ts';
import { askSparseIntervalS, askValues, type ProbedRange, rangeForInterval } from './sample-interval.ts';

/** The limit for one expression. Each costs about as much as the graph does. */
const probesMax = 8;
/** These functions sum up their range, so what lies between two ranges is lost. */
const sumsUp = /^(?:rate|increase|delta|deriv|changes|resets|\w+_over_time)$/;
const needsTwoSamples = /^(?:i?rate|increase|i?delta|deriv|predict_linear)$/;
const growsWithRange = /^(?:increase|delta|changes|resets|(?:sum|count)_over_time)$/;

export interface Misses {
  readonly sentences: readonly string[];
  /** The changed expression. Undefined if nothing is known to be missed. */
  readonly remedy: string | undefined;
}

interface Miss {
  readonly sentence: string;
  /** The range that mends it. */
  readonly rangeS: number;
}

async function hiddenSeries(selection: Selection, stepS: number, range: ProbedRange, signal: AbortSignal) {
  const text = selectionText(selection);
  // A subquery has the same round steps as the graph, and the selector itself stands for the tail.
  const atSteps = `last_over_time((${text})[${formatDuration(range.rangeS)}:${formatDuration(stepS)}])`;
  const query = `count(${overTime('last', selection, range.rangeS)} unless ${atSteps} unless ${text})`;
  const [found] = await askValues(query, range, signal);
  if (!found) return undefined;
  const count = `${found.value.toLocaleString('en')} series of ${text} ${found.value === 1 ? 'has' : 'have'}`;
  const note = 'With last_over_time, series that follow each other within a step count together.';
  return {
    sentence: `${count} samples in this range, but none in the five minutes before a step. ${note}`,
    rangeS: stepS,
  };
}

/** `mayAsk`: whether the node may be asked about the samples. */
async function missOf(
  { selection, range }: Reading,
  frame: RangeFrame,
  mayAsk: boolean,
  signal: AbortSignal,
): Promise<Miss | undefined> {
  const { stepS } = frame;
  const probed = { ...frame, endS: frame.tailS ?? frame.endS };
  const asked = mayAsk ? selection : undefined;
  if (!range) return asked && stepS > lookBackS ? hiddenSeries(asked, stepS, probed, signal) : undefined;
  const { functionName, lengthS } = range;
  const coveringS = sumsUp.test(functionName) ? Math.max(lengthS, stepS) : lengthS;
  const intervalS =
    asked && needsTwoSamples.test(functionName) && (await askSparseIntervalS(asked, coveringS, probed, signal));
  const reads = `${functionName} reads ${formatDuration(lengthS)}`;
  const note = growsWithRange.test(functionName) ? ' Its values grow with its range.' : '';
  if (intervalS) {
    const apart = `those of ${asked.selector} are up to ${roughSpan(intervalS * 1000)} apart`;
    return { sentence: `${reads} and needs two samples, but ${apart}.${note}`, rangeS: rangeForInterval(intervalS) };
  }
  if (coveringS === lengthS) return undefined;
  return { sentence: `${reads} of each step of ${formatDuration(stepS)}, and skips the rest.${note}`, rangeS: stepS };
}

export async function askMisses(expression: string, frame: RangeFrame, signal: AbortSignal): Promise<Misses> {
  const sentences = new Set<string>();
  const changes: [Reading, number][] = [];
  for (const [index, reading] of readingsOf(expression).entries()) {
    const miss = await missOf(reading, frame, index < probesMax, signal).catch((error: unknown) => {
      if (!(error instanceof ApiFailure)) throw error;
      sentences.add(`The node could not tell whether series of ${reading.selection?.selector} are missing.`);
      return missOf(reading, frame, false, signal);
    });
    if (!miss) continue;
    sentences.add(miss.sentence);
    changes.push([reading, miss.rangeS]);
  }
  return { sentences: [...sentences], remedy: changes.length > 0 ? withRanges(expression, changes) : undefined };
}
