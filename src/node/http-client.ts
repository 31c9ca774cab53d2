// HTTP requests that a node sends itself. It does not follow redirects, so that data go only to the address that an operator has named.
import { kib, reportIfBug, TimbalaError, maskedUrl } from '../base/index.ts';
import {
  type ClientOptions,
  type DnsAddress,
  type HttpClient,
  type HttpClientAnswer,
  type StreamingClient,
  withFiles,
} from '../ports/index.ts';
import { operatorFiles } from './operator-files.ts';
import { explainedFailure } from './outgoing/failures.ts';
import { readTlsFiles } from './outgoing/tls.ts';

/** Node's HTTP costs each thread that loads it over 2 MB, and most threads send nothing. */
const loadRequests = () => import('./http-request.ts');

/** As in http-request.ts. */
export const requestHttp: Awaited<ReturnType<typeof loadRequests>>['requestHttp'] = async (...all) =>
  (await loadRequests()).requestHttp(...all);

export class NodeHttpClient implements HttpClient, StreamingClient {
  #get: StreamingClient['get'] | undefined;

  async get(...all: Parameters<StreamingClient['get']>): Promise<void> {
    this.#get ??= (await import('./outgoing/streamed-get.ts')).streamedGet;
    return this.#get(...all);
  }

  async post(
    url: string,
    contentType: string,
    body: string | Uint8Array,
    timeoutMs: number,
    options: ClientOptions = {},
  ): Promise<HttpClientAnswer> {
    const [{ sendHttp }, { proxyFor }] = await Promise.all([loadRequests(), import('./outgoing/proxies.ts')]);
    const { tlsFiles, bodyLengthMax = 64 * kib } = options;
    const tls =
      tlsFiles && /^https:/i.test(url)
        ? await withFiles(operatorFiles, ({ readText }) => readTlsFiles(tlsFiles, 'HTTP_TLS', readText))
        : options.tls;
    let proxy: ReturnType<typeof proxyFor>;
    try {
      const target = new URL(url);
      proxy = options.proxy && proxyFor(target, options.proxy, process.env, 'HTTP_NOT_SENT');
      const answer = await sendHttp(target, {
        method: 'POST',
        headers: { ...options.headers, 'content-type': contentType },
        body: typeof body === 'string' ? Buffer.from(body) : body,
        signal: AbortSignal.timeout(timeoutMs),
        tls,
        proxy,
      });
      const status = answer.statusCode ?? 0;
      let text = '';
      try {
        // The body is still read, so that the connection can be used again. The timeout ends one that never ends.
        const isPlainSuccess = status >= 200 && status < 300 && !((options.bodyHeader ?? '') in answer.headers);
        if (options.isStatusEnough && isPlainSuccess) answer.on('error', reportIfBug).resume();
        else for await (const piece of answer.setEncoding('utf8')) if ((text += piece).length >= bodyLengthMax) break;
      } catch (error) {
        reportIfBug(error);
        if (!options.isStatusEnough) throw error;
      }
      const given = Object.entries(answer.headers).map(([name, value]) => [name, String(value)]);
      return { status, headers: Object.fromEntries(given), body: text.slice(0, bodyLengthMax) };
    } catch (cause) {
      reportIfBug(cause);
      const reason = explainedFailure(cause, url);
      const what = proxy ? `through the proxy ${proxy.origin}: ${reason}` : reason;
      throw new TimbalaError('HTTP_NOT_SENT', { place: maskedUrl(url), what }, { cause });
    }
  }

  async lookUp(name: string, type: 'SRV' | 'A' | 'AAAA'): Promise<DnsAddress[]> {
    return await (await import('./outgoing/names.ts')).lookUp(name, type);
  }
}
