// HTTP requests that a node sends itself. It does not follow redirects, so that data go only to the address in an
// option.
import { errorMessage, kib, TimbalaError, withoutPassword } from '../base/index.ts';
import type { HttpClient, HttpClientAnswer } from '../ports/index.ts';

const bodyLengthMax = 64 * kib;

export class FetchClient implements HttpClient {
  async post(url: string, contentType: string, body: string, timeoutMs: number): Promise<HttpClientAnswer> {
    try {
      const address = new URL(url);
      const { username, password } = address;
      // fetch refuses an address with a log-in.
      address.username = address.password = '';
      const headers = new Headers({ 'content-type': contentType });
      if (username !== '') headers.set('authorization', basicAuthorization(username, password));
      const signal = AbortSignal.timeout(timeoutMs);
      const answer = await fetch(address, { method: 'POST', headers, body, redirect: 'manual', signal });
      return { status: answer.status, headers: Object.fromEntries(answer.headers), body: await beginningOf(answer) };
    } catch (cause) {
      const reason = cause instanceof Error && cause.cause !== undefined ? cause.cause : cause;
      throw new TimbalaError('HTTP_NOT_SENT', `${withoutPassword(url)}: ${errorMessage(reason)}`, { cause });
    }
  }
}

async function beginningOf({ body }: Response): Promise<string> {
  let text = '';
  for await (const piece of body?.pipeThrough(new TextDecoderStream()) ?? []) {
    text += piece;
    if (text.length >= bodyLengthMax) break;
  }
  return text.slice(0, bodyLengthMax);
}

/** `name` and `password` are percent-encoded, as in a URL. */
function basicAuthorization(name: string, password: string): string {
  const text = `${decodeURIComponent(name)}:${decodeURIComponent(password)}`;
  return `Basic ${Buffer.from(text).toString('base64')}`;
}
