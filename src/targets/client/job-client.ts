// The requests of a job, a discovery or forwarding: log-in, certificates, proxy and redirects. No error has a secret, or a parameter of
// the URL.
import {
  beside,
  errorFields,
  errorText,
  hasCode,
  mib,
  minuteMs,
  secondMs,
  TimbalaError,
  utf8Text,
} from '../../base/index.ts';
import {
  type AnswerListener,
  type HttpClient,
  type OperatorFiles,
  type StreamingClient,
  withFiles,
} from '../../ports/index.ts';
import { type ClientSettings, clientSettingsOf } from '../client-settings.ts';
import type { Confinement } from '../confined-files.ts';
import type { LogInSettings } from '../log-in.ts';
import { SharedToken, type TokenPorts } from './oauth2.ts';
import { redirectedUrl } from './written-host.ts';

export interface ClientPorts extends Omit<TokenPorts, 'read'> {
  readonly client: HttpClient & StreamingClient;
  readonly files: OperatorFiles;
  /** Only for the jobs of the Prometheus Operator. */
  readonly confinement?: Confinement;
  /** A list of targets may have a quarter of this. */
  readonly memoryBytes: number;
}

type Headers = Readonly<Record<string, string>>;

/** Files with tokens and certificates are read again after this time. */
const settingsAgeMsMax = 2 * secondMs;
const headerWaitMs = 5 * secondMs;
const redirectsMax = 10;
const redirects = new Set([301, 302, 303, 307, 308]);

/** An answer other than 200. */
export class StatusError extends Error {
  readonly status: number;
  /** From the header Retry-After; 0 without one. */
  readonly retryAfterMs: number;

  constructor(status: number, retryAfter = '', isPlainHttp = false) {
    const advice = {
      // This is how Go's servers and nginx respond to a plain request on a port with TLS.
      400: isPlainHttp ? '; if it speaks HTTPS, set scheme: https, or use https:// in its URL' : '',
      401: '; check the credentials',
      403: '; check the credentials and their permissions',
      404: '; check the path',
    }[status];
    super(`server returned HTTP status ${status}${advice ?? ''}`);
    this.status = status;
    this.retryAfterMs = secondMs * Number(retryAfter) || 0;
  }
}

export class JobClient {
  readonly #given: LogInSettings;
  readonly #path: string;
  readonly #ports: ClientPorts;
  #settings: (ClientSettings & { readonly readMs: number }) | undefined;
  readonly #socketPath: string | undefined;
  readonly #token: SharedToken | undefined;

  /** `path`: of the file that has the settings. `socketPath`: a Unix socket for `get`. */
  constructor(given: LogInSettings, path: string, ports: ClientPorts, socketPath?: string) {
    this.#socketPath = socketPath;
    this.#given = given;
    this.#path = path;
    this.#ports = ports;
    const { oauth2 } = given;
    if (!oauth2) return;
    const { client_secret: inline, client_secret_file: file } = oauth2;
    const read = async () => ({
      secret: file ? (await ports.files.readText(beside(path, file))).trim() : inline,
      settings: await this.#settingsOf(oauth2),
    });
    this.#token = new SharedToken(oauth2, { ...ports, read });
  }

  async #settingsOf(given: LogInSettings): Promise<ClientSettings> {
    const settings = await withFiles(this.#ports.files, ({ readText }) =>
      clientSettingsOf(
        given,
        (named) => readText(beside(this.#path, named)),
        (key, what) => {
          throw new Error(`${key}: ${what}`);
        },
      ),
    );
    const { proxy } = settings;
    return proxy && this.#ports.confinement ? { ...settings, proxy: { ...proxy, isAnonymous: true } } : settings;
  }

  async #currentSettings(signal: AbortSignal): Promise<ClientSettings> {
    const { clock } = this.#ports;
    if (!this.#settings || clock.monotonicMs() - this.#settings.readMs > settingsAgeMsMax)
      this.#settings = { ...(await untilAborted(this.#settingsOf(this.#given), signal)), readMs: clock.monotonicMs() };
    return this.#settings;
  }

  /** The certificates and the proxy of this moment, for requests that others send on behalf of the job. */
  async connection(): Promise<Pick<ClientSettings, 'tls' | 'proxy'>> {
    const { tls, proxy } = await this.#currentSettings(new AbortController().signal);
    return { tls, proxy };
  }

  /** The files and the token of this moment. */
  async #access(signal: AbortSignal) {
    const { tls, proxy, headers } = await this.#currentSettings(signal);
    const token = this.#token && { authorization: await untilAborted(this.#token.header(), signal) };
    const noteStatus = (status: number): void => {
      if (status === 401 && token) this.#token?.noteRefusal(token.authorization);
    };
    return { tls, proxy, own: { ...headers, ...token }, noteStatus };
  }

  /** Follows no redirect, and resolves with any status. */
  readonly post: HttpClient['post'] = async (url, contentType, body, timeoutMs, options) => {
    const { client, userAgent } = this.#ports;
    // Files and tokens have time limits of their own.
    const { tls, proxy, own, noteStatus } = await this.#access(new AbortController().signal);
    const headers = { 'user-agent': userAgent, ...options?.headers, ...own };
    try {
      const answer = await client.post(url, contentType, body, timeoutMs, { ...options, headers, tls, proxy });
      noteStatus(answer.status);
      return answer;
    } catch (error) {
      throw hasCode(error, 'HTTP_NOT_SENT') ? new TimbalaError('HTTP_NOT_SENT', errorFields(error).what) : error;
    }
  };

  /** The listener gets only an answer with the status 200. Throws StatusError for any other. */
  async get(first: URL, headers: Headers, signal: AbortSignal, listener: AnswerListener): Promise<void> {
    const { client, userAgent } = this.#ports;
    const { tls, proxy, own, noteStatus } = await this.#access(signal);
    const { follow_redirects: follows } = this.#given;
    const plain = { 'user-agent': userAgent, ...headers };
    let options = { tls, proxy, headers: { ...plain, ...own } };
    for (let url = first, count = 0; count <= redirectsMax; count++) {
      let location = '';
      await client.get(url, { ...options, socketPath: this.#socketPath }, signal, {
        ...listener,
        onHead: (status, header) => {
          if (status === 200) return listener.onHead(status, header);
          noteStatus(status);
          if (follows && redirects.has(status)) location = header('location');
          if (location === '') throw new StatusError(status, header('retry-after'), url.protocol === 'http:');
          return false;
        },
      });
      if (location === '') return;
      const next = redirectedUrl(location, url);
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

  /** A header of the response, whatever its status. Empty if there is none. Follows no redirect, and reads no body. */
  async headerOf(method: 'GET' | 'HEAD', url: URL, name: string, stop: AbortSignal): Promise<string> {
    const { client, clock, userAgent } = this.#ports;
    const late = new AbortController();
    const timer = clock.setTimer(headerWaitMs, () => late.abort(new Error('no response in time')));
    const signal = AbortSignal.any([stop, late.signal]);
    let value = '';
    const onHead: AnswerListener['onHead'] = (_, header) => {
      value = header(name);
      return false;
    };
    try {
      const { tls, proxy, own } = await this.#access(signal);
      const options = {
        method,
        tls,
        proxy,
        socketPath: this.#socketPath,
        headers: { 'user-agent': userAgent, ...own },
      };
      await client.get(url, options, signal, { onHead, onData() {} });
      return value;
    } finally {
      timer.cancel();
    }
  }

  /** For discoveries. The request also ends with `stop`. */
  async getJson(url: URL, stop: AbortSignal, headers: Headers = {}): Promise<unknown> {
    const { clock, memoryBytes } = this.#ports;
    const bytesMax = Math.min(256 * mib, memoryBytes / 4);
    const late = new AbortController();
    const timer = clock.setTimer(minuteMs, () => late.abort(new Error('no complete response within a minute')));
    const pieces: Uint8Array[] = [];
    let sizeBytes = 0;
    const onData = (piece: Uint8Array): void => {
      if ((sizeBytes += piece.length) > bytesMax)
        throw new Error(
          `the response has more than ${Math.floor(bytesMax / mib)} MiB, which is the limit for this node's memory`,
        );
      pieces.push(piece);
    };
    const signal = AbortSignal.any([stop, late.signal]);
    await this.get(url, { accept: 'application/json', ...headers }, signal, { onHead: () => true, onData }).finally(
      () => timer.cancel(),
    );
    return parseJson(utf8Text(Buffer.concat(pieces)));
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
