// Runs test scripts against an engine and a storage of the caller's choice, and says of every eval whether it holds. Instant
// evals are checked three times over, as Prometheus's own runner does: as they are, as the middle step of a range query,
// and at other times with every selector pinned by `@`.
import { errorMessage, TimbalaError } from '../../src/base/index.ts';
import type { HistogramSamples, Labels } from '../../src/model/index.ts';
import { LimitedQueryControl, type PromqlEngine, type Queryable, type QueryResult } from '../../src/promql/index.ts';
import type { FloatHistogram } from '../../src/promql/histograms/index.ts';
import { setStale } from '../../src/promql/memory-queryable.ts';
import { nativeSeries } from './classic-to-native.ts';
import { encodeHistograms, type ScriptHistogram, type ScriptValue } from '../../src/promql/notation/index.ts';
import { pinnedVariants } from './pinned-variants.ts';
import { type EvalCommand, parseScript, type ScriptSeries, type TextMatch } from './script.ts';

export interface LoadedColumns {
  readonly labels: Labels;
  readonly timestampsMs: Float64Array;
  readonly values: Float64Array;
  readonly histograms: HistogramSamples | undefined;
  /** Start timestamps by timestamp; 0 is not among them. */
  readonly starts: ReadonlyMap<number, number> | undefined;
}

/** What scripts load into and query from. */
export interface ScriptStorage {
  readonly queryable: Queryable;
  /** Adds to what is there; a series may come again, with later or with the same timestamps. */
  load(series: readonly LoadedColumns[]): Promise<void>;
  clear(): Promise<void>;
}

export interface Outcome {
  readonly line: number;
  readonly text: string;
  /** Undefined where the eval holds. */
  readonly problem: string | undefined;
}

export async function runScript(script: string, engine: PromqlEngine, storage: ScriptStorage): Promise<Outcome[]> {
  const outcomes: Outcome[] = [];
  await storage.clear();
  const commands = parseScript(script);
  // Prometheus's runner always uses start timestamps. Most scripts have none, and test here what people use without them.
  const usesStartTimestamps = commands.some(
    (command) => command.kind === 'load' && command.series.some(({ startsAfterMs }) => startsAfterMs),
  );
  const asked = { engine, queryable: storage.queryable, usesStartTimestamps };
  for (const command of commands) {
    if (command.kind === 'clear') {
      await storage.clear();
    } else if (command.kind === 'load') {
      // Of a series that one load names twice, the last line counts.
      const all = command.addsNative ? [...command.series, ...nativeSeries(command.series)] : command.series;
      const series = new Map(all.map((each) => [each.labels.key(), each]));
      await storage.load(Array.from(series.values(), (each) => toColumns(each, command.gapMs)));
    } else {
      outcomes.push({
        line: command.line,
        text: command.text,
        problem: await problemOf(command, asked),
      });
    }
  }
  return outcomes;
}

interface Asked {
  readonly engine: PromqlEngine;
  readonly queryable: Queryable;
  readonly usesStartTimestamps: boolean;
}

function toColumns({ labels, values, startsAfterMs }: ScriptSeries, gapMs: number): LoadedColumns {
  const kept = [...values.entries()].filter(([, value]) => value === 'stale' || typeof value === 'number');
  const column = Float64Array.from(kept, ([, value]) => (typeof value === 'number' ? value : 0));
  for (const [i, [, value]] of kept.entries()) if (value === 'stale') setStale(column, i);
  const found = [...values.entries()].flatMap(([index, value]): [number, FloatHistogram][] =>
    typeof value === 'object' ? [[index * gapMs, value.histogram]] : [],
  );
  return {
    labels,
    timestampsMs: Float64Array.from(kept, ([index]) => index * gapMs),
    values: column,
    histograms: found.length > 0 ? encodeHistograms(found) : undefined,
    starts: startsAfterMs && startsByTime(startsAfterMs, gapMs),
  };
}

function startsByTime(startsAfterMs: readonly (number | undefined)[], gapMs: number): ReadonlyMap<number, number> {
  const starts = startsAfterMs.map((afterMs, index) => [index * gapMs, (afterMs ?? NaN) + index * gapMs] as const);
  return new Map(starts.filter(([, startMs]) => startMs !== 0 && !Number.isNaN(startMs)));
}

async function problemOf(command: EvalCommand, asked: Asked): Promise<string | undefined> {
  const { engine, queryable, usesStartTimestamps } = asked;
  try {
    if (command.isRange) {
      const { text, startMs, endMs, stepMs } = command;
      const query = { text, startMs, endMs, stepMs, usesStartTimestamps };
      await check(command, () => engine.rangeQuery(query, queryable, control()));
      return undefined;
    }
    await checkInstant(command, command.text, command.startMs, asked);
    for (const { text, timeMs } of pinnedVariants(command.text, command.startMs)) {
      await checkInstant(command, text, timeMs, asked);
    }
    return undefined;
  } catch (error) {
    return error instanceof Mismatch ? error.message : `threw ${error instanceof Error ? error.stack : String(error)}`;
  }
}

class Mismatch extends Error {}

function control(): LimitedQueryControl {
  return new LimitedQueryControl();
}

const queryTimeFunctions = /(?:start|end|range|step)\(\)/;

async function checkInstant(
  command: EvalCommand,
  text: string,
  timeMs: number,
  { engine, queryable, usesStartTimestamps }: Asked,
): Promise<void> {
  const instant = { text, timeMs, usesStartTimestamps };
  const result = await check(command, () => engine.instantQuery(instant, queryable, control()), text);
  const hasNoSteps = command.isRangeVector || command.string !== undefined || queryTimeFunctions.test(text);
  if (!result || hasNoSteps || command.isOrdered) return;
  const stepMs = 60_000;
  const range = { text, startMs: timeMs - stepMs, endMs: timeMs + stepMs, stepMs, usesStartTimestamps };
  const stepped = await engine.rangeQuery(range, queryable, control());
  compareValue(
    command,
    middleStep(stepped, timeMs, result.value.kind === 'scalar'),
    `${text} as a step of a range query`,
  );
}

function middleStep({ value }: QueryResult, timeMs: number, isScalar: boolean): QueryResult['value'] {
  if (value.kind !== 'matrix') throw new Mismatch(`a range query gave a ${value.kind}`);
  const found = value.series.flatMap(({ labels, timestampsMs, values, histograms }) => {
    const at = timestampsMs.indexOf(timeMs);
    const histogram = histograms?.find((point) => point.timeMs === timeMs)?.histogram;
    return at < 0 && !histogram ? [] : [{ labels, value: values[at] ?? NaN, histogram }];
  });
  if (isScalar) return { kind: 'scalar', timeMs, value: found[0]?.value ?? NaN };
  return {
    kind: 'vector',
    timeMs,
    labels: found.map(({ labels }) => labels),
    values: Float64Array.from(found, ({ value }) => value),
    histograms: found.map(({ histogram }) => histogram),
  };
}

/** Undefined where the query failed as it should. */
async function check(
  command: EvalCommand,
  run: () => Promise<QueryResult>,
  text = command.text,
): Promise<QueryResult | undefined> {
  let result: QueryResult;
  try {
    result = await run();
  } catch (error) {
    const message = prometheusMessage(error);
    const [expected] = command.failures;
    if (!expected) throw new Mismatch(`${text}: failed: ${message}`);
    if (!expected.matches(message))
      throw new Mismatch(`${text}: failed with ${message}, expected ${expected.description}`);
    return undefined;
  }
  if (command.failures.length > 0) throw new Mismatch(`${text}: should have failed`);
  checkTexts('warning', command.warnings, command.forbidsWarnings, result.warnings);
  checkTexts('info', command.infos, command.forbidsInfos, result.infos);
  compareValue(command, result.value, text);
  return result;
}

/** The message as Prometheus words it, without our code before it. */
function prometheusMessage(error: unknown): string {
  const message = errorMessage(error);
  return error instanceof TimbalaError ? message.slice(error.code.length + 2) : message;
}

function checkTexts(kind: string, expected: readonly TextMatch[], forbidden: boolean, found: readonly string[]): void {
  if (forbidden && found.length > 0) throw new Mismatch(`no ${kind} expected, found ${found.join('; ')}`);
  if (expected.length === 0) return;
  for (const each of expected) {
    if (!found.some(each.matches))
      throw new Mismatch(`${kind} ${each.description} missing, found [${found.join('; ')}]`);
  }
  for (const text of found) {
    if (!expected.some((each) => each.matches(text))) throw new Mismatch(`unexpected ${kind} ${text}`);
  }
}

function compareValue(command: EvalCommand, value: QueryResult['value'], text: string): void {
  const where = `${text} (${value.kind})`;
  if (command.string !== undefined) {
    if (value.kind !== 'string' || value.value !== command.string)
      throw new Mismatch(`${where}: expected ${command.string}`);
  } else if (command.scalar !== undefined) {
    if (value.kind !== 'scalar') throw new Mismatch(`${where}: expected the scalar ${command.scalar}`);
    if (!almostEqual(value.value, command.scalar)) {
      throw new Mismatch(`${where}: expected ${command.scalar}, got ${value.value}`);
    }
  } else if (value.kind === 'vector') {
    compareVector(command, value, where);
  } else if (value.kind === 'matrix') {
    compareMatrix(command, value, where);
  } else {
    throw new Mismatch(`${where}: expected series, got ${value.value}`);
  }
}

function compareVector(
  { series, isOrdered }: EvalCommand,
  { labels, values, histograms }: Extract<QueryResult['value'], { kind: 'vector' }>,
  where: string,
): void {
  const expected = new Map(series.map((each, position) => [each.labels.key(), { ...each, position }]));
  for (const [position, each] of labels.entries()) {
    const wanted = expected.get(each.key());
    if (!wanted) throw new Mismatch(`${where}: unexpected ${each} ${values[position]}`);
    if (isOrdered && wanted.position !== position) {
      throw new Mismatch(`${where}: ${each} at position ${position}, expected ${wanted.position}`);
    }
    compareSample(wanted.values[0] as ScriptValue, histograms?.[position] ?? values[position], `${where}: ${each}`);
    expected.delete(each.key());
  }
  for (const missing of expected.values()) throw new Mismatch(`${where}: ${missing.labels} not found`);
}

function compareMatrix(
  { series, points, isOrdered }: EvalCommand,
  value: Extract<QueryResult['value'], { kind: 'matrix' }>,
  where: string,
): void {
  if (isOrdered) throw new Mismatch(`${where}: expected an ordered result`);
  const expected = new Map(series.map((each) => [each.labels.key(), each]));
  for (const { labels, timestampsMs, values, histograms = [] } of value.series) {
    const wanted = expected.get(labels.key());
    const samples = new Map<number, number | FloatHistogram>(
      Array.from(values, (each, i) => [timestampsMs[i] as number, each]),
    );
    for (const { timeMs, histogram } of histograms) samples.set(timeMs, histogram);
    const found = `[${Array.from(samples, ([timeMs, each]) => `${shown(each)}@${timeMs}`).join(' ')}]`;
    if (!wanted) throw new Mismatch(`${where}: unexpected ${labels} ${found}`);
    const present = [...wanted.values.entries()].filter(([, each]) => each !== 'omitted');
    if (present.length !== samples.size)
      throw new Mismatch(`${where}: ${labels}: ${found}, expected ${JSON.stringify(wanted.values)}`);
    for (const [step, each] of present) {
      const timeMs = points.startMs + step * points.stepMs;
      if (!samples.has(timeMs)) throw new Mismatch(`${where}: ${labels}: ${found}, expected a point at ${timeMs}`);
      compareSample(each, samples.get(timeMs), `${where}: ${labels} at ${timeMs}`);
    }
    expected.delete(labels.key());
  }
  for (const missing of expected.values()) throw new Mismatch(`${where}: ${missing.labels} not found`);
}

const shown = (sample: unknown): string => (typeof sample === 'object' ? JSON.stringify(sample) : String(sample));

function compareSample(expected: ScriptValue, found: number | FloatHistogram | undefined, where: string): void {
  const isEqual =
    typeof expected === 'object' && typeof found === 'object'
      ? isSameHistogram(expected, found)
      : typeof expected === 'number' && typeof found === 'number' && almostEqual(expected, found);
  if (!isEqual) throw new Mismatch(`${where}: expected ${shown(expected)}, got ${shown(found)}`);
}

function isSameHistogram({ histogram: expected, hasHint }: ScriptHistogram, found: FloatHistogram): boolean {
  const areAlmostEqual = (a: readonly number[], b: readonly number[]): boolean =>
    a.length === b.length && a.every((each, i) => almostEqual(each, b[i] as number));
  const areSame = (a: readonly number[], b: readonly number[]): boolean => a.join() === b.join();
  return (
    expected.schema === found.schema &&
    expected.zeroThreshold === found.zeroThreshold &&
    areSame(expected.customBounds, found.customBounds) &&
    areAlmostEqual([expected.count, expected.sum, expected.zeroCount], [found.count, found.sum, found.zeroCount]) &&
    (['positive', 'negative'] as const).every(
      (side) =>
        areSame(expected[side].indexes, found[side].indexes) &&
        areAlmostEqual(expected[side].counts, found[side].counts),
    ) &&
    (!hasHint || expected.hint === found.hint)
  );
}

const toleratedDifference = 1e-6;
const smallestNormal = 2 ** -1022;

/** Prometheus's measure: relative to the sum, any NaN equal to any. */
function almostEqual(a: number, b: number): boolean {
  if (a === b || (Number.isNaN(a) && Number.isNaN(b))) return true;
  const sum = Math.abs(a) + Math.abs(b);
  const difference = Math.abs(a - b);
  if (a === 0 || b === 0 || sum < smallestNormal) return difference < toleratedDifference * smallestNormal;
  return difference / Math.min(sum, Number.MAX_VALUE) < toleratedDifference;
}
