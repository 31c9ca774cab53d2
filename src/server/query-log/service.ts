// The query log as a feature of the node: one line for each read of samples or series that this node has answered, or evaluated for a rule.
import { type ApiError, type QueryEndpoint, toApiError } from '../../api/index.ts';
import { hourMs, secondMs } from '../../base/index.ts';
import {
  type Clock,
  type HttpAnswer,
  type HttpHandler,
  type Log,
  type OpenAppendedFile,
  waitAtMost,
} from '../../ports/index.ts';
import type { FeatureProblems, NodeFeature, NodeView } from '../common/feature.ts';
import { JoinedLines } from '../common/joined-lines.ts';
import { type MetricFamily, single } from '../common/metric-registry.ts';
import type { ReadObserver } from '../query/pool.ts';
import type { TypedQuery, TypedResult } from '../query/typed-query.ts';
import type { WatchedQuery } from '../query/watched-queries.ts';
import { LineFile, type WaitingLine } from './line-file.ts';
import { type LoggedOutcome, requestLine, ruleLine } from './lines.ts';

/** A reload and a stop wait this long for the disk. */
const patienceMs = secondMs;
/** They read neither samples nor series. */
const unlogged: ReadonlySet<QueryEndpoint> = new Set(['format_query', 'parse_query', 'metadata', 'tsdb_blocks']);
const noStats = { samplesLoadedCount: 0, seriesLoadedCount: 0, samplesPeakCount: 0 };

export class QueryLog implements NodeFeature<string | undefined>, ReadObserver {
  readonly #clock: Clock;
  readonly #file: LineFile;
  readonly #losses: JoinedLines<{ readonly linesCount: number; readonly reason: string }>;
  #path: string | undefined;
  #lostCount = 0;
  /** Monotonic. */
  #lastLoss = { timeMs: -Infinity, reason: '' };

  constructor({ clock, log, openAppended }: { clock: Clock; log: Log; openAppended: OpenAppendedFile }) {
    this.#clock = clock;
    this.#losses = new JoinedLines(clock, {
      join: (earlier, later) => ({ ...later, linesCount: earlier.linesCount + later.linesCount }),
      write: (loss) => log.warn('query-log-failed', { path: this.#path, ...loss }),
    });
    const onLoss = (linesCount: number, reason: string): void => {
      this.#lostCount += linesCount;
      this.#lastLoss = { timeMs: linesCount > 0 ? clock.monotonicMs() : this.#lastLoss.timeMs, reason };
      this.#losses.add('', { linesCount, reason });
    };
    this.#file = new LineFile({ clock, openAppended, onLoss });
  }

  /** Every reload opens the file again, so that it can be rotated. */
  async apply(path: string | undefined): Promise<void> {
    if (path === undefined && this.#path === undefined) return;
    this.#path = path;
    await waitAtMost(this.#clock, patienceMs, this.#file.reopen(path));
  }

  /** The line of a streamed answer is written at its end, because only then is the outcome known. */
  noteQuery(query: WatchedQuery, answer: HttpAnswer): HttpAnswer {
    if (this.#path === undefined || unlogged.has(query.endpoint)) return answer;
    const { arrivedMs, progress, request } = query;
    let isLogged = false;
    const write = (error: LoggedOutcome['error']): void => {
      if (isLogged) return;
      isLogged = true;
      const totalMs = this.#clock.monotonicMs() - arrivedMs;
      const queuedMs = progress.startMs === undefined ? totalMs : Math.min(totalMs, query.report.queuedMs ?? 0);
      const stats = query.report.stats ?? { ...noStats, samplesLoadedCount: progress.samplesRead };
      const outcome = { endedMs: this.#clock.nowMs(), queuedMs, evaluationMs: totalMs - queuedMs, stats, error };
      this.#add(requestLine(query, outcome));
    };
    const { body } = answer;
    if (typeof body !== 'object' || body instanceof Uint8Array) {
      write(query.report.error);
      return answer;
    }
    const cut = (): void =>
      write(query.report.error ?? { type: 'canceled', message: 'the client has not read the whole response' });
    // The server never begins the stream of a client that has gone.
    if (progress.isCancelled) cut();
    else request.onDisconnect(cut);
    async function* followed(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
      try {
        yield* chunks;
        write(query.report.error);
      } catch (error) {
        write(toApiError(error));
        throw error;
      } finally {
        cut();
      }
    }
    return { ...answer, body: followed(body) };
  }

  /** Rules that were evaluated together share the time equally. */
  noteRules(queries: readonly TypedQuery[], results: readonly TypedResult[], tenant: string, durationMs: number): void {
    if (this.#path === undefined) return;
    const common = {
      endedMs: this.#clock.nowMs(),
      queuedMs: 0,
      evaluationMs: durationMs / results.length,
      stats: noStats,
    };
    for (const [index, result] of results.entries()) {
      const query = queries[index];
      const error = 'error' in result ? ({ type: 'execution', message: result.error } as const) : undefined;
      if (query?.ruleGroup) this.#add(ruleLine(query, tenant, { ...common, error }));
    }
  }

  /** For a route that reads samples without a query worker. */
  logging(handler: HttpHandler): HttpHandler {
    return async (request) => {
      const receivedMs = this.#clock.nowMs();
      const arrivedMs = this.#clock.monotonicMs();
      let error: ApiError | undefined;
      try {
        return await handler(request);
      } catch (thrown) {
        error = toApiError(thrown);
        throw thrown;
      } finally {
        const evaluationMs = this.#clock.monotonicMs() - arrivedMs;
        const outcome = { endedMs: this.#clock.nowMs(), queuedMs: 0, evaluationMs, stats: noStats, error };
        if (this.#path !== undefined)
          this.#add(requestLine({ endpoint: undefined, request, parameterTexts: [], receivedMs }, outcome));
      }
    };
  }

  #add(line: WaitingLine): void {
    if (this.#path !== undefined) this.#file.add(line);
  }

  metrics(): MetricFamily[] {
    const help = 'Lines that could not be written to query_log_file.';
    return [single('timbala_query_log_lost_lines_total', help, this.#lostCount)];
  }

  problems({ file }: NodeView): FeatureProblems {
    const { timeMs, reason } = this.#lastLoss;
    const { isFailing } = this.#file;
    if (this.#path === undefined || (!isFailing && this.#clock.monotonicMs() - timeMs > hourMs))
      return { problems: [] };
    const what = `The query log ${isFailing ? "can't be written" : 'has lost lines in the last hour'}: ${reason}.`;
    const remedy = `Check the disk and the permissions of ${this.#path}, or correct ${file.placeOf(['global', 'query_log_file'])}.`;
    return { problems: [{ level: 'warning', what, remedy }] };
  }

  /** To be called when no further request can arrive. */
  async close(): Promise<void> {
    if (this.#path !== undefined) await waitAtMost(this.#clock, patienceMs, this.#file.reopen(undefined));
    this.#losses.close();
  }

  readonly routes = () => [];
  readonly start = () => undefined;
  readonly stop = () => undefined;
  readonly shownSettings = async () => ({});
}
