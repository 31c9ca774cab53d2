// Sends traces to an OpenTelemetry collector, one batch at a time. If the collector is busy or does not respond, the
// batch is sent again, as OTLP/HTTP asks. Only a limited number of traces wait meanwhile. Further ones are dropped, so
// that traces never delay requests.
import * as z from 'zod';
import { errorMessage, hasCode, minuteMs, reportIfBug, secondMs, maskedUrl } from '../../base/index.ts';
import {
  type ClientOptions,
  type Clock,
  type HttpClient,
  type HttpClientAnswer,
  type Log,
  type OperatorFiles,
  type Random,
  randomHex,
  sleep,
} from '../../ports/index.ts';
import { exportRequest, type TraceSource } from './otlp.ts';
import type { FinishedTrace } from './traces.ts';

const sendAfterMs = secondMs;
const waitingMax = 1000;
const timeoutMs = 10 * secondMs;
const pauseMsMax = 30 * secondMs;
/** A batch is dropped if the collector has not accepted it within this time. */
const repeatingMsMax = 5 * minuteMs;
const repeatedStatuses = new Set([429, 502, 503, 504]);
const logEveryMs = 10 * minuteMs;

export interface CollectorPorts {
  readonly client: HttpClient;
  readonly clock: Clock;
  readonly log: Log;
  readonly random: Random;
  readonly files: Pick<OperatorFiles, 'variable'>;
}

interface Failure {
  readonly reason: string;
  /** Least time before the next attempt. Infinity: there must be none. */
  readonly waitMs: number;
}

export class Collector {
  readonly #url: string;
  readonly #source: TraceSource;
  readonly #ports: CollectorPorts;
  readonly #options: ClientOptions;
  #waiting: FinishedTrace[] = [];
  /** Since the last line in the log. */
  #lost = { droppedCount: 0, rejectedSpansCount: 0 };
  #toldMs = Number.NEGATIVE_INFINITY;
  #isSending = false;

  constructor(url: string, source: TraceSource, ports: CollectorPorts) {
    this.#url = url;
    this.#source = source;
    this.#ports = ports;
    // The variables with which every exporter of OpenTelemetry is given these files.
    const [caFile, certFile, keyFile] = ['CERTIFICATE', 'CLIENT_CERTIFICATE', 'CLIENT_KEY'].map(
      (name) =>
        ports.files.variable(`OTEL_EXPORTER_OTLP_TRACES_${name}`) || ports.files.variable(`OTEL_EXPORTER_OTLP_${name}`),
    );
    this.#options = { tlsFiles: { caFile, certFile, keyFile }, proxy: {} };
  }

  collect(finished: FinishedTrace): void {
    if (this.#waiting.length >= waitingMax) {
      this.#lost.droppedCount++;
      return this.#tell(`${waitingMax} traces are waiting for ${maskedUrl(this.#url)} already`);
    }
    this.#waiting.push(finished);
    if (!this.#isSending) void this.#sendWaiting();
  }

  async #sendWaiting(): Promise<void> {
    this.#isSending = true;
    while (this.#waiting.length > 0) {
      await sleep(this.#ports.clock, sendAfterMs);
      await this.#send(this.#waiting.splice(0));
    }
    this.#isSending = false;
  }

  async #send(traces: readonly FinishedTrace[]): Promise<void> {
    const { clock, random } = this.#ports;
    // Made once, so that a span has the same id in each attempt.
    const body = JSON.stringify(exportRequest(traces, this.#source, () => randomHex(random, 8)));
    const endMs = clock.monotonicMs() + repeatingMsMax;
    for (let backOffMs = secondMs; ; backOffMs = Math.min(2 * backOffMs, pauseMsMax)) {
      const failure = await this.#attempt(body);
      if (!failure) return;
      // The random part keeps the nodes of a cluster from coming back at the same moment.
      const pauseMs = Math.max(failure.waitMs, (backOffMs * (1 + random.float())) / 2);
      if (clock.monotonicMs() + pauseMs > endMs) {
        this.#lost.droppedCount += traces.length;
        return this.#tell(failure.reason);
      }
      await sleep(clock, pauseMs);
    }
  }

  async #attempt(body: string): Promise<Failure | undefined> {
    let answer: HttpClientAnswer;
    try {
      answer = await this.#ports.client.post(this.#url, 'application/json', body, timeoutMs, this.#options);
    } catch (error) {
      reportIfBug(error);
      // A mistake in a file is logged at once, and not after minutes of attempts.
      return { reason: errorMessage(error), waitMs: hasCode(error, 'HTTP_TLS') ? Number.POSITIVE_INFINITY : 0 };
    }
    const { status, headers } = answer;
    const reason = `${maskedUrl(this.#url)} responded with ${status}`;
    if (repeatedStatuses.has(status)) return { reason, waitMs: this.#retryAfterMs(headers['retry-after'] ?? '') };
    if (status < 200 || status > 299) return { reason, waitMs: Number.POSITIVE_INFINITY };
    // Rejected spans must not be sent again.
    const { rejectedSpans = 0, errorMessage: message = '' } = partialSuccessOf(answer.body) ?? {};
    this.#lost.rejectedSpansCount += rejectedSpans;
    if (rejectedSpans > 0) this.#tell(`${reason}, but rejected spans: ${JSON.stringify(message.slice(0, 500))}`);
    return undefined;
  }

  /** The header has seconds, or a date. */
  #retryAfterMs(header: string): number {
    if (/^\d+$/.test(header)) return Number(header) * secondMs;
    return Date.parse(header) - this.#ports.clock.nowMs() || 0;
  }

  #tell(reason: string): void {
    const { clock, log } = this.#ports;
    if (clock.monotonicMs() - this.#toldMs < logEveryMs) return;
    this.#toldMs = clock.monotonicMs();
    log.warn('traces-not-sent', { ...this.#lost, reason });
    this.#lost = { droppedCount: 0, rejectedSpansCount: 0 };
  }
}

/** An ExportTraceServiceResponse. JSON of protobuf may have the count as a string. */
const responseSchema = z.object({
  partialSuccess: z.object({ rejectedSpans: z.coerce.number().min(0), errorMessage: z.string() }).partial(),
});

/** Undefined if the body reports no rejection. It may be empty, or not JSON at all. */
function partialSuccessOf(body: string): z.output<typeof responseSchema>['partialSuccess'] | undefined {
  try {
    return responseSchema.parse(JSON.parse(body)).partialSuccess;
  } catch {
    return undefined;
  }
}
