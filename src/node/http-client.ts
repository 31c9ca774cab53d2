// HTTP requests that a node sends itself. It does not follow redirects, so that data go only to the address that an operator has named.
import { errorMessage, kib, secondMs, TimbalaError, withoutPassword } from '../base/index.ts';
import type { ClientOptions, DnsAddress, HttpClient, HttpClientAnswer } from '../ports/index.ts';

const bodyLengthMax = 64 * kib;

/** Node's HTTP costs each thread that loads it over 2 MB, and most threads send nothing. */
const loadRequests = () => import('./http-request.ts');

/** As in http-request.ts. */
export const requestHttp: Awaited<ReturnType<typeof loadRequests>>['requestHttp'] = async (...all) =>
  (await loadRequests()).requestHttp(...all);

export class NodeHttpClient implements HttpClient {
  async post(
    url: string,
    contentType: string,
    body: string,
    timeoutMs: number,
    options: ClientOptions = {},
  ): Promise<HttpClientAnswer> {
    try {
      const { sendHttp } = await loadRequests();
      const headers = { ...options.headers, 'content-type': contentType };
      const request = {
        ...options.tls,
        method: 'POST',
        headers,
        body: Buffer.from(body),
        signal: AbortSignal.timeout(timeoutMs),
      };
      const answer = await sendHttp(new URL(url), request);
      let text = '';
      for await (const piece of answer.setEncoding('utf8')) if ((text += piece).length >= bodyLengthMax) break;
      const given = Object.entries(answer.headers).map(([name, value]) => [name, String(value)]);
      return { status: answer.statusCode ?? 0, headers: Object.fromEntries(given), body: text.slice(0, bodyLengthMax) };
    } catch (cause) {
      // A name with several addresses fails once for each.
      const reason: unknown = cause instanceof AggregateError ? cause.errors[0] : cause;
      throw new TimbalaError('HTTP_NOT_SENT', `${withoutPassword(url)}: ${errorMessage(reason)}`, { cause });
    }
  }

  async lookUp(name: string, type: 'SRV' | 'A' | 'AAAA'): Promise<DnsAddress[]> {
    const dns = await import('node:dns/promises');
    try {
      if (type === 'SRV') {
        const records = await new dns.Resolver({ timeout: 2 * secondMs, tries: 2 }).resolveSrv(name);
        return records.map(({ name: host, port }) => ({ host, port }));
      }
      // The system's resolver also knows the search domains and the hosts file.
      const found = await dns.lookup(name, { all: true, family: type === 'A' ? 4 : 6 });
      return found.map(({ address: host }) => ({ host }));
    } catch (cause) {
      throw new TimbalaError('DNS_FAILED', errorMessage(cause), { cause });
    }
  }
}
