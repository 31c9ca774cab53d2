// Sends rounds to the receiver of an entry, and acts on its responses (docs/operating/forwarding.md has the table). Only a response that
// blames the samples loses any. All else is repeated, so a wrong URL or token can still be corrected.
import { errorText, kib, minuteMs, reportIfBug, secondMs } from '../base/index.ts';
import { type HttpClientAnswer, sleepUnlessAborted } from '../ports/index.ts';
import { type ClientPorts, JobClient, StatusError } from '../targets/client/index.ts';
import { type SampleTimes, spanning } from './gaps.ts';
import type { Points } from './point-list.ts';
import type { SampleCounts, SendRound } from './round.ts';
import type { ForwardEntry } from './settings/index.ts';

const backoffMsMin = secondMs / 4;
const backoffMsMax = 30 * secondMs;
const retryAfterMsMax = 5 * minuteMs;
const tooLarge = 413;
const blamesNoSample = new Set([401, 403, 404, 405, 407, 408, 415, 429]);

export interface ReceiverFailure {
  /** Has no secret. */
  readonly reason: string;
  /** The beginning of the body. It may quote samples or credentials, and is only for operators. */
  readonly response: string;
}

export interface ReceiverListener {
  readonly counts: SampleCounts;
  /** The request will be repeated. */
  onFailure(failure: ReceiverFailure): void;
  onRejected(failure: ReceiverFailure, times: SampleTimes): void;
}

const isSuccess = (status: number): boolean => status >= 200 && status < 300;
const isRejection = (status: number): boolean => status >= 400 && status < 500 && !blamesNoSample.has(status);

const failureOf = ({ status, body }: HttpClientAnswer): ReceiverFailure => ({
  reason: new StatusError(status).message,
  response: Buffer.from(body).toString('utf8', 0, kib).trim(),
});

export class RemoteReceiver {
  readonly #entry: ForwardEntry;
  readonly #round: SendRound;
  readonly #clock: ClientPorts['clock'];
  readonly #client: JobClient;
  readonly #headers: Readonly<Record<string, string>>;
  readonly #listener: ReceiverListener;

  constructor(entry: ForwardEntry, round: SendRound, ports: ClientPorts, listener: ReceiverListener) {
    this.#entry = entry;
    this.#round = round;
    this.#clock = ports.clock;
    this.#client = new JobClient(entry, entry.path, ports);
    this.#listener = listener;
    this.#headers = {
      ...Object.fromEntries(entry.headers.map(([name, value]) => [name.toLowerCase(), value])),
      'content-encoding': 'snappy',
      'x-prometheus-remote-write-version': '0.1.0',
    };
  }

  /**
   * Resolves to true when each point of the round is accepted or counted. After `signal`, it repeats no request, and resolves to false if
   * one has failed. It always waits for those under way, so that no later round overtakes them.
   */
  async send(signal: AbortSignal): Promise<boolean> {
    const { max_samples_per_send: countMax } = this.#entry.queue_config;
    const shards = this.#round.shards().map((shard) => this.#sendInTurn(slicesOf(shard, countMax), signal));
    return (await Promise.all(shards)).every(Boolean);
  }

  async #sendInTurn(requests: Iterable<Points>, signal: AbortSignal): Promise<boolean> {
    for (const points of requests) if (!(await this.#sendOne(points, signal))) return false;
    return true;
  }

  async #sendOne(given: Points, signal: AbortSignal): Promise<boolean> {
    let points = given;
    for (let backoffMs = backoffMsMin; ; backoffMs = Math.min(backoffMsMax, 2 * backoffMs)) {
      points = this.#youngAmong(points);
      if (points.length === 0) return true;
      const answer = await this.#post(points);
      if (answer && isRejection(answer.status)) return this.#sendApart(points, answer, signal);
      if (answer && isSuccess(answer.status)) {
        this.#listener.counts.sent += this.#round.list.samplesAmong(points).length;
        return true;
      }
      if (answer) this.#listener.onFailure(failureOf(answer));
      await sleepUnlessAborted(this.#clock, Math.max(backoffMs, this.#askedPauseMs(answer)), signal);
      if (signal.aborted) return false;
    }
  }

  #youngAmong(points: Points): Points {
    const { sample_age_limit: ageMsMax } = this.#entry.queue_config;
    if (ageMsMax === 0) return points;
    const oldestMs = this.#clock.nowMs() - ageMsMax;
    const { list } = this.#round;
    const young = points.filter((point) => list.timeMsOf(point) >= oldestMs);
    this.#listener.counts.too_old += list.samplesAmong(points).length - list.samplesAmong(young).length;
    return young;
  }

  /** Undefined if there is no response. */
  async #post(points: Points): Promise<HttpClientAnswer | undefined> {
    const { url, remote_timeout: timeoutMs } = this.#entry;
    try {
      return await this.#client.post(url, 'application/x-protobuf', this.#round.list.bodyOf(points), timeoutMs, {
        headers: this.#headers,
      });
    } catch (error) {
      reportIfBug(error);
      return void this.#listener.onFailure({ reason: errorText(error), response: '' });
    }
  }

  #askedPauseMs(answer: HttpClientAnswer | undefined): number {
    const text = answer?.headers['retry-after'] ?? '0';
    const pauseMs = /^\d+$/.test(text) ? secondMs * Number(text) : Date.parse(text) - this.#clock.nowMs();
    return Math.min(retryAfterMsMax, pauseMs || 0);
  }

  /** One bad batch must not cost the others their samples. */
  async #sendApart(points: Points, answer: HttpClientAnswer, signal: AbortSignal): Promise<boolean> {
    const { list } = this.#round;
    const parts =
      answer.status === tooLarge
        ? [...slicesOf(points, Math.ceil(points.length / 2))]
        : [...Map.groupBy(points, (point) => list.batchOf(point)).values()];
    if (parts.length > 1) return this.#sendInTurn(parts, signal);
    let times: SampleTimes | undefined;
    const timesMs = list.samplesAmong(points).map((point) => list.timeMsOf(point));
    for (const timeMs of timesMs) times = spanning(times, { fromMs: timeMs, toMs: timeMs });
    this.#listener.counts.rejected += timesMs.length;
    if (times) this.#listener.onRejected(failureOf(answer), times);
    return true;
  }
}

function* slicesOf(points: Points, countMax: number): Generator<Points> {
  for (let first = 0; first < points.length; first += countMax) yield points.slice(first, first + countMax);
}
