// The requests of a job or of a discovery: log-in, certificates, proxy and redirects. No error has a secret, or a parameter of the URL.
import { beside, errorText, mib, minuteMs, secondMs, utf8Text } from '../base/index.ts';
import { type AnswerListener, withFiles } from '../ports/index.ts';
import { type ClientSettings, clientSettingsOf } from '../targets/index.ts';
import type { ScrapePorts } from './contracts.ts';
import { type LogInSettings, maskedUrl } from './settings/index.ts';

export type ClientPorts = Pick<ScrapePorts, 'client' | 'clock' | 'files' | 'userAgent' | 'memoryBytes'>;
type Headers = Readonly<Record<string, string>>;

/** Files with tokens and certificates are read again after this time. */
const settingsAgeMsMax = 2 * secondMs;
const redirectsMax = 10;
const redirects = new Set([301, 302, 303, 307, 308]);
const tokenTimeoutMs = 10 * secondMs;

/** An answer other than 200. */
export class StatusError extends Error {
  readonly status: number;

  constructor(status: number) {
    const advice = {
      401: '; check the log-in',
      403: '; check the log-in and its permissions',
      404: '; check the path',
    }[status];
    super(`server returned HTTP status ${status}${advice ?? ''}`);
    this.status = status;
  }
}

export class JobClient {
  readonly #given: LogInSettings;
  readonly #path: string;
  readonly #ports: ClientPorts;
  #settings: (ClientSettings & { readonly readMs: number }) | undefined;
  #token: { readonly header: Promise<string>; endMs: number } | undefined;

  /** `path`: of the file that has the settings. */
  constructor(given: LogInSettings, path: string, ports: ClientPorts) {
    this.#given = given;
    this.#path = path;
    this.#ports = ports;
  }

  #settingsOf(given: LogInSettings): Promise<ClientSettings> {
    return withFiles(this.#ports.files, ({ readText }) =>
      clientSettingsOf(
        given,
        (named) => readText(beside(this.#path, named)),
        (key, what) => {
          throw new Error(`${key}: ${what}`);
        },
      ),
    );
  }

  /** The listener gets only an answer with the status 200. Throws StatusError for any other. */
  async get(first: URL, headers: Headers, signal: AbortSignal, listener: AnswerListener): Promise<void> {
    const { client, clock, userAgent } = this.#ports;
    if (!this.#settings || clock.monotonicMs() - this.#settings.readMs > settingsAgeMsMax)
      this.#settings = { ...(await untilAborted(this.#settingsOf(this.#given), signal)), readMs: clock.monotonicMs() };
    const { tls, proxy, headers: own } = this.#settings;
    const { oauth2, follow_redirects: follows } = this.#given;
    const plain = { 'user-agent': userAgent, ...headers };
    const token = oauth2 && { authorization: await untilAborted(this.#tokenHeader(oauth2), signal) };
    let options = { tls, proxy, headers: { ...plain, ...own, ...token } };
    for (let url = first, count = 0; count <= redirectsMax; count++) {
      let location = '';
      await client.get(url, options, signal, {
        ...listener,
        onHead: (status, header) => {
          if (status === 200) return listener.onHead(status, header);
          if (status === 401) this.#token = undefined;
          if (follows && redirects.has(status)) location = header('location');
          if (location === '') throw new StatusError(status);
          return false;
        },
      });
      if (location === '') return;
      const next = URL.parse(location, url.href);
      if (!next || !/^https?:$/.test(next.protocol)) throw new Error('the server redirects to an invalid URL');
      if (next.hostname !== url.hostname || (next.origin !== url.origin && next.protocol !== 'https:'))
        options = {
          proxy,
          headers: plain,
          tls: tls && { ...tls, cert: undefined, key: undefined, servername: undefined },
        };
      url = next;
    }
    throw new Error(`the server redirects more than ${redirectsMax} times`);
  }

  /** For discoveries. The request also ends with `stop`. */
  async getJson(url: URL, stop: AbortSignal, headers: Headers = {}): Promise<unknown> {
    const { clock, memoryBytes } = this.#ports;
    const bytesMax = Math.min(256 * mib, memoryBytes / 4);
    const late = new AbortController();
    const timer = clock.setTimer(minuteMs, () => late.abort(new Error('no whole answer within a minute')));
    const pieces: Uint8Array[] = [];
    let sizeBytes = 0;
    const onData = (piece: Uint8Array): void => {
      if ((sizeBytes += piece.length) > bytesMax)
        throw new Error(`the answer has more than ${Math.floor(bytesMax / mib)} MiB`);
      pieces.push(piece);
    };
    const signal = AbortSignal.any([stop, late.signal]);
    await this.get(url, { accept: 'application/json', ...headers }, signal, { onHead: () => true, onData }).finally(
      () => timer.cancel(),
    );
    return parseJson(utf8Text(Buffer.concat(pieces)));
  }

  /** All targets share one request for a token, and for some seconds also its failure. */
  #tokenHeader(oauth2: NonNullable<LogInSettings['oauth2']>): Promise<string> {
    const nowMs = this.#ports.clock.monotonicMs();
    if (this.#token && nowMs < this.#token.endMs) return this.#token.header;
    const fetch = async (): Promise<string> => {
      try {
        const { access_token: text, expires_in: seconds } = await this.#fetchToken(oauth2);
        if (typeof text !== 'string') throw new Error('the answer has no access_token');
        token.endMs = nowMs + 0.9 * secondMs * (Number(seconds) || Infinity);
        return `Bearer ${text}`;
      } catch (cause) {
        const reason = errorText(cause).replace(/^https?:\S+ /, '');
        throw new Error(`no token from ${maskedUrl(oauth2.token_url)}: ${reason}`, { cause });
      }
    };
    const token = { header: fetch(), endMs: nowMs + tokenTimeoutMs };
    return (this.#token = token).header;
  }

  /** Servers want the secret either in a header or in the form (RFC 6749, 2.3.1). */
  async #fetchToken(oauth2: NonNullable<LogInSettings['oauth2']>): Promise<Record<string, unknown>> {
    const { client_id: id, client_secret_file: file, scopes, token_url: url } = oauth2;
    const secret = file ? (await this.#ports.files.readText(beside(this.#path, file))).trim() : oauth2.client_secret;
    const settings = await this.#settingsOf(oauth2);
    const common = { grant_type: 'client_credentials', ...(scopes.length > 0 && { scope: scopes.join(' ') }) };
    const post = (fields: Headers, headers: Headers) => {
      const form = new URLSearchParams({ ...common, ...Object.fromEntries(oauth2.endpoint_params), ...fields });
      const options = { ...settings, headers: { accept: 'application/json', ...settings.headers, ...headers } };
      return this.#ports.client.post(url, 'application/x-www-form-urlencoded', String(form), tokenTimeoutMs, options);
    };
    let answer = await post({}, { authorization: `Basic ${btoa([id, secret].map(encodeURIComponent).join(':'))}` });
    if (answer.status !== 200) answer = await post({ client_id: id, client_secret: secret }, {});
    if (answer.status !== 200) throw new StatusError(answer.status);
    return Object(parseJson(answer.body));
  }
}

/** JavaScript's own error would quote the text. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw new Error(`it is not valid JSON${/ \(line \d+ column \d+\)$/.exec(errorText(cause))?.[0] ?? ''}`, { cause });
  }
}

function untilAborted<Result>(work: Promise<Result>, signal: AbortSignal): Promise<Result> {
  const { promise, reject } = Promise.withResolvers<never>();
  const abort = (): void => reject(signal.reason);
  signal.addEventListener('abort', abort);
  return Promise.race([work, promise]).finally(() => signal.removeEventListener('abort', abort));
}
