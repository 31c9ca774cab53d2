// The URL of an entry: compresses and posts one request of remote write 1.0, and describes the response.
import { errorText, kib, minuteMs, reportIfBug, secondMs } from '../base/index.ts';
import { concernsSamples, samplesIn } from '../model/index.ts';
import type { Clock } from '../ports/index.ts';
import { type ClientPorts, JobClient, StatusError } from '../targets/client/index.ts';
import type { SnappyKernel } from '../wasm/index.ts';
import { reasonsHeader, skippedHeader, skippedIn } from '../wire/index.ts';
import type { WriteResponse } from './decision.ts';
import { sentenceOf } from './own-words.ts';
import type { ForwardEntry } from './settings/index.ts';

const retryAfterMsMax = 5 * minuteMs;

export interface ReceiverFailure {
  /** Has no secret. */
  readonly reason: string;
  /** The beginning of the body. It may quote samples or credentials, and is only for operators. */
  readonly response: string;
}

export interface EndpointResponse extends WriteResponse {
  /** Empty if all was stored. */
  readonly reason: string;
  /** A Timbala accepts a request also if it has skipped some samples, or all. `text` then has its reasons. */
  readonly skippedCount: number;
  /** The pause that it asks for, or 0. */
  readonly pauseMs: number;
}

export const isAccepted = ({ status }: WriteResponse): boolean => status >= 200 && status < 300;
export const failureOf = ({ reason, text }: EndpointResponse): ReceiverFailure => ({ reason, response: text });

export const receiverText = ({ reason, response }: ReceiverFailure): string =>
  response ? `${reason} ("${sentenceOf(response)}")` : reason;

export type EndpointPorts = ClientPorts & { readonly snappy: SnappyKernel };

export class WriteEndpoint {
  readonly #entry: ForwardEntry;
  readonly #clock: Clock;
  readonly #client: JobClient;
  readonly #snappy: SnappyKernel;
  readonly #headers: Readonly<Record<string, string>>;

  constructor(entry: ForwardEntry, ports: EndpointPorts) {
    this.#entry = entry;
    this.#clock = ports.clock;
    this.#snappy = ports.snappy;
    this.#client = new JobClient(entry, entry.path, ports);
    this.#headers = {
      ...Object.fromEntries(entry.headers.map(([name, value]) => [name.toLowerCase(), value])),
      'content-encoding': 'snappy',
      'x-prometheus-remote-write-version': '0.1.0',
      [reasonsHeader]: 'true',
    };
  }

  /** `request`: a WriteRequest, which is not read after the call has returned its promise. Never rejects. */
  async post(request: Uint8Array): Promise<EndpointResponse> {
    const { url, remote_timeout: timeoutMs } = this.#entry;
    try {
      const body = this.#snappy.compress(request);
      const options = { headers: this.#headers, isStatusEnough: true, bodyHeader: skippedHeader };
      const answer = await this.#client.post(url, 'application/x-protobuf', body, timeoutMs, options);
      const { 'retry-after': retryAfter, location } = answer.headers;
      const { status } = answer;
      const text = Buffer.from(answer.body).toString('utf8', 0, kib).trim();
      const skipped = skippedIn(status, answer.headers[skippedHeader], answer.body)?.filter(concernsSamples) ?? [];
      const skippedCount = samplesIn(skipped);
      if (skippedCount === 0)
        return {
          status,
          text,
          reason: this.#reasonOf(status, location),
          skippedCount,
          pauseMs: this.#pauseMsOf(retryAfter),
        };
      const reasons = skipped
        .map((each) => each.text)
        .join('; ')
        .slice(0, kib);
      return { status, text: reasons, reason: 'it has skipped samples', skippedCount, pauseMs: 0 };
    } catch (error) {
      reportIfBug(error);
      return { status: 0, text: '', reason: errorText(error), skippedCount: 0, pauseMs: 0 };
    }
  }

  #reasonOf(status: number, location: string | undefined): string {
    if (status >= 200 && status < 300) return '';
    const { message } = new StatusError(status);
    const next = status < 400 && location ? URL.parse(location, this.#entry.url) : undefined;
    // The user and the parameters of a URL may be secret.
    return next ? `${message}, a redirect to ${next.protocol}//${next.host}${next.pathname.slice(0, 200)}` : message;
  }

  #pauseMsOf(retryAfter = '0'): number {
    const isSeconds = /^\d+$/.test(retryAfter);
    const pauseMs = isSeconds ? secondMs * Number(retryAfter) : Date.parse(retryAfter) - this.#clock.nowMs();
    return Math.min(retryAfterMsMax, pauseMs || 0);
  }
}
