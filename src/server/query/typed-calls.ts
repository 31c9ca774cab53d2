// Evaluates the queries of rules and scraping in a query worker, one after the other.
//
// The queries of a call share their reads (united-read.ts). A united read has the limits of one rule, and gives only results without an
// error or a warning. Otherwise queries are repeated alone, so that each gets only its own. Those that have exceeded a limit together stay
// apart for ten minutes.
import { LRUCache } from 'lru-cache';
import { toApiError } from '../../api/index.ts';
import { codeOf, hasCode, kib, mib, minuteMs, present, reportIfBug, secondMs, TimbalaError } from '../../base/index.ts';
import { ClusterSession } from '../../distributed/read/index.ts';
import { Labels, metricNameLabel } from '../../model/index.ts';
import { type Clock, sleep } from '../../ports/index.ts';
import {
  leavesOutDeltas,
  parsedExpression,
  type PreparedQuery,
  type PromqlEngine,
  type QueryControl,
  type QueryResult,
  type Selection,
  type SeriesView,
} from '../../promql/index.ts';
import { parseExpression, parseSelector } from '../../promql/parse/index.ts';
import type { ReadSession } from '../../storage/index.ts';
import type { SharedQueryControl } from './memory.ts';
import type { TypedCall } from './protocol.ts';
import { packSamples, type TypedQuery, type TypedResult } from './typed-query.ts';
import { leftToOwners, reachOf, selectUnited } from './united-read.ts';

/** The storage as one query reads it. */
export type Session = ReadSession | ClusterSession;

export interface TypedCallsHost {
  readonly clock: Clock;
  readonly rulesBytesMax: number;
  /** The limits of one query, from now on. */
  control(call: TypedCall): SharedQueryControl;
  engine(call: TypedCall): PromqlEngine;
  openSession(call: TypedCall): Session;
  view(session: Session, call: TypedCall): SeriesView;
}

type Outcome = TypedResult | 'slow';
type Evaluated = Pick<QueryResult, 'value' | 'warnings'>;

/** After this time, a call begins no further query, so that other jobs can run. United reads do not count. */
const callMs = secondMs;
/** The same for the size of its results, because the rules worker counts them only when they have arrived. */
const callBytes = 2 * mib;
/** After this time, other work of the thread runs between two queries. */
const sliceMs = 20;
const apartMs = 10 * minuteMs;
/** The size of the texts that are remembered: enough for a few thousand rules. */
const charactersMax = 256 * kib;

const byText = { maxSize: charactersMax, sizeCalculation: (_: unknown, text: string) => text.length + 16 };
const isOfLimit = (error: unknown): boolean => /^QUERY_|^READ_TOO_LARGE$/.test(codeOf(error));
const keyOf = ({ tenants }: TypedCall, { text }: TypedQuery): string => `${String(tenants)} ${text}`;

/** The queries of a call that share their reads. */
interface Batch {
  readonly members: ReadonlyMap<TypedQuery, { readonly prepared: PreparedQuery; readonly selections: Selection[] }>;
  /** Some queries read alone, so that other nodes can aggregate for them. */
  readonly omitsLarge: boolean;
  readonly session: Session;
  /** Leaves it without members. */
  close(): void;
}

/** The warnings of a session that tell of samples which are known to be missing. A single node has no others. */
export const lacksOf = (session: Session): readonly string[] =>
  session instanceof ClusterSession ? session.lacks() : session.warnings();

export class TypedCalls {
  readonly #host: TypedCallsHost;
  /** Monotonic. */
  readonly #apartUntilMs = new LRUCache<string, number>(byText);

  constructor(host: TypedCallsHost) {
    this.#host = host;
  }

  /** As in QueryHandlers. */
  async evaluate(call: TypedCall): Promise<Outcome[]> {
    const { clock } = this.#host;
    const batch = await this.#openBatch(call);
    const results: Outcome[] = [];
    let bytes = 0;
    let usedMs = 0;
    let pausedMs = clock.monotonicMs();
    try {
      for (const query of call.queries) {
        if (clock.monotonicMs() - pausedMs > sliceMs) pausedMs = await sleep(clock, 0).then(() => clock.monotonicMs());
        const startMs = clock.monotonicMs();
        const result = (batch && this.#evaluateUnited(call, query, batch)) ?? (await this.#evaluateAlone(call, query));
        results.push(result);
        if (result === 'slow') return results;
        bytes += result.size ? result.size.seriesBytes + result.size.samplesBytes : 0;
        usedMs += clock.monotonicMs() - startMs;
        if (usedMs > callMs || bytes > callBytes) break;
      }
      // Each further call would read for all the rest again. That costs little if the large queries are left out.
      const isRestUnited = call.queries.slice(results.length).some((query) => batch?.members.has(query));
      if (isRestUnited && !batch?.omitsLarge) this.#keepApart(call);
      return results;
    } catch (error) {
      // The query may have lacked the memory that the batch holds.
      if (batch && hasCode(error, 'MEMORY_REFUSED')) this.#keepApart(call);
      throw error;
    } finally {
      batch?.close();
    }
  }

  #keepApart(call: TypedCall): void {
    const untilMs = this.#host.clock.monotonicMs() + apartMs;
    for (const query of call.queries) this.#apartUntilMs.set(keyOf(call, query), untilMs);
  }

  /** Undefined if it reads alone. */
  #prepare(call: TypedCall, query: TypedQuery): PreparedQuery | undefined {
    const { text, until, metricsFromMs, isRepeated } = query;
    if (until || metricsFromMs !== undefined) return undefined;
    if ((this.#apartUntilMs.get(keyOf(call, query)) ?? -Infinity) > this.#host.clock.monotonicMs()) return undefined;
    try {
      return this.#host
        .engine(call)
        .prepare(query, isRepeated ? parsedExpression(text).expression : parseExpression(text));
    } catch (error) {
      return reportIfBug(error);
    }
  }

  /** Undefined if all queries read alone. Slow ones always do, because a wasted attempt could take minutes. */
  async #openBatch(call: TypedCall): Promise<Batch | undefined> {
    const united = (call.areQuick ? call.queries : []).flatMap((query) => {
      const prepared = this.#prepare(call, query);
      const reach = prepared && reachOf(prepared, query.timeMs);
      return prepared && reach ? { query, prepared, reach } : [];
    });
    if (united.length === 0) return undefined;
    const session = this.#host.openSession(call);
    const control = this.#host.control(call);
    const members = new Map<TypedQuery, { prepared: PreparedQuery; selections: Selection[] }>();
    const close = (): void => {
      members.clear();
      session.close();
      control.release();
    };
    try {
      const view = this.#host.view(session, call);
      const large = await leftToOwners(
        session instanceof ClusterSession ? united.map(({ prepared }) => prepared) : [],
        view,
        control,
      );
      const small = united.filter(({ prepared }) => !large.has(prepared));
      for (const alike of Map.groupBy(small, ({ reach }) => reach).values()) {
        const found = await selectUnited(
          alike.map(({ prepared }) => prepared),
          view,
          control,
        );
        for (const { query, prepared } of alike)
          members.set(query, { prepared, selections: present(found.get(prepared), 'selections') });
      }
      return { members, omitsLarge: large.size > 0, session, close };
    } catch (error) {
      close();
      reportIfBug(error);
      if (isOfLimit(error)) this.#keepApart(call);
      return undefined;
    }
  }

  /** Undefined if it must be evaluated alone. */
  #evaluateUnited(call: TypedCall, query: TypedQuery, batch: Batch): Outcome | undefined {
    const member = batch.members.get(query);
    if (!member) return undefined;
    const control = this.#host.control(call);
    try {
      const result = member.prepared.evaluate(member.selections, control);
      if (batch.session.warnings().length === 0) return this.#pack(result, false);
    } catch (error) {
      if (hasCode(error, 'QUERY_CANCELLED')) return 'slow';
      // A broken rule does not cost the others their read.
      if (hasCode(error, 'PROMQL_EXECUTION')) return undefined;
      reportIfBug(error);
      if (isOfLimit(error)) this.#keepApart(call);
    } finally {
      control.release();
    }
    batch.close();
    return undefined;
  }

  async #evaluateAlone(call: TypedCall, query: TypedQuery, isFirst = true): Promise<Outcome> {
    const control = this.#host.control(call);
    const session = this.#host.openSession(call);
    try {
      const result = await this.#resultOf(call, query, this.#host.view(session, call), control);
      if (session instanceof ClusterSession && session.isOfMinority) {
        throw new TimbalaError('READ_INCOMPLETE', session.warnings().join('; '));
      }
      const isForOthers = isFirst && session instanceof ClusterSession && session.leaveDamageToOthers();
      const [lack] = lacksOf(session);
      if (!isForOthers)
        return {
          ...this.#pack(result, session.warnings().length > 0),
          ...(lack !== undefined && { lack }),
        };
    } catch (error) {
      const { type, message } = toApiError(error);
      if (type === 'canceled') return 'slow';
      // Not a fault of the rule: another attempt may succeed.
      if (control.wasRefused) throw new TimbalaError('MEMORY_REFUSED', message, { cause: error });
      if (!['bad_data', 'execution', 'timeout'].includes(type)) throw error;
      return { error: message };
    } finally {
      session.close();
      control.release();
    }
    return this.#evaluateAlone(call, query, false);
  }

  #pack({ value, warnings }: Evaluated, mayLackSamples: boolean): TypedResult {
    const packed = packSamples(value, mayLackSamples, this.#host.rulesBytesMax);
    const warning = warnings.find(leavesOutDeltas);
    return warning === undefined ? packed : { ...packed, warning };
  }

  async #resultOf(call: TypedCall, query: TypedQuery, view: SeriesView, control: QueryControl): Promise<Evaluated> {
    const { text, timeMs, until, metricsFromMs, isRecorded } = query;
    const engine = this.#host.engine(call);
    if (until) return engine.rangeQuery({ text, startMs: timeMs, ...until, isRecorded }, view, control);
    if (metricsFromMs === undefined) return engine.instantQuery(query, view, control);
    const request = { selectors: [parseSelector(text)], startMs: metricsFromMs, endMs: timeMs };
    const labels = (await view.labelValues(metricNameLabel, request, control)).map((name) =>
      Labels.of({ [metricNameLabel]: name }),
    );
    return { value: { kind: 'vector', timeMs, labels, values: new Float64Array(labels.length) }, warnings: [] };
  }
}
