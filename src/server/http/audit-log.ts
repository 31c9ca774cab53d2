// Logs every request for an `admin` route: who asked for what, from where, and what came of it. A request that reaches
// its handler has two lines, because the process may end after the change and before the answer.
import { summarizeSender } from '../../api/index.ts';
import { kib, minuteMs, reportIfBug } from '../../base/index.ts';
import type { Clock, HttpAnswer, HttpRequest, Log, LogFields } from '../../ports/index.ts';

/** A line has this much of the query string, and of the form. */
const textBytesMax = 64 * kib;
/** Anyone can cause the refusal of a request without a user, so these lines must not fill a disk. */
const anonymousLinesPerMinuteMax = 60;

/** The lines of one request. */
export interface AuditEntry {
  /** The handler has read the body, and acts next. */
  start(body: Uint8Array | undefined): void;
  /** Undefined: the handler has thrown. */
  end(answer: HttpAnswer | undefined): void;
}

export class AuditLog {
  readonly #clock: Clock;
  readonly #log: Log;
  #minute = { endMs: Number.NEGATIVE_INFINITY, linesCount: 0 };
  #unloggedCount = 0;

  constructor(clock: Clock, log: Log) {
    this.#clock = clock;
    this.#log = log;
  }

  /** For a request that goes on to its handler. `user` is empty if there is none. */
  open(request: HttpRequest, user: string): AuditEntry {
    let fields = requestFields(request, user);
    return {
      start: (body) => {
        fields = requestFields(request, user, body);
        this.#log.info('admin-started', fields);
      },
      end: (answer = { status: 500, headers: {} }) => {
        if (answer.status < 400) this.#log.info('admin-done', { ...fields, ...answerFields(answer) });
        else this.#log.warn('admin-failed', { ...fields, ...answerFields(answer) });
      },
    };
  }

  /** For a request that was not allowed. Reads its body, which may contain the selectors. */
  async refused(request: HttpRequest, user: string, answer: HttpAnswer, hasBinaryBody = false): Promise<void> {
    if (user === '' && !this.#takeAnonymousLine()) {
      this.#unloggedCount++;
      return;
    }
    const unlogged = this.#unloggedCount > 0 && { unloggedCount: this.#unloggedCount };
    this.#unloggedCount = 0;
    const allocate = (bytes: number): Uint8Array => new Uint8Array(bytes);
    const body = hasBinaryBody ? allocate(0) : await request.readBody(textBytesMax, allocate).catch(reportIfBug);
    const fields = { ...requestFields(request, user, body), ...(!body && { isTruncated: true }) };
    this.#log.warn('admin-refused', { ...fields, ...answerFields(answer), ...unlogged });
  }

  #takeAnonymousLine(): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#minute.endMs) this.#minute = { endMs: nowMs + minuteMs, linesCount: 0 };
    return ++this.#minute.linesCount <= anonymousLinesPerMinuteMax;
  }
}

/** Parameters are logged as they were sent, also those that the handler does not understand. */
function requestFields(request: HttpRequest, user: string, body: Uint8Array = new Uint8Array(0)): LogFields {
  const { path, queryText } = request;
  const form = new TextDecoder().decode(body.subarray(0, textBytesMax));
  const pairs = [...new URLSearchParams(`${form}&${queryText.slice(0, textBytesMax)}`)];
  const params = [...Map.groupBy(pairs, ([name]) => name)].map(([name, sent]) => {
    const values = sent.map(([, value]) => value);
    return [name, values.length > 1 || name.endsWith('[]') ? values : values[0]];
  });
  return {
    path,
    params: Object.fromEntries(params),
    ...(Math.max(body.length, queryText.length) > textBytesMax && { isTruncated: true }),
    ...summarizeSender(request, user),
  };
}

/** `result` is what the client got, such as the name of a snapshot. */
function answerFields({ status, headers, body }: HttpAnswer): LogFields {
  if (typeof body !== 'string') return { status };
  if (headers['content-type'] !== 'application/json') return { status, reason: body.trim() };
  const { data, error } = JSON.parse(body) as { data?: unknown; error?: string };
  return error === undefined ? { status, result: data } : { status, reason: error };
}
