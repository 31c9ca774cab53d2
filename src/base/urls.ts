// URLs that may contain secrets: a user and a password, or the values of parameters, in which tokens are common.

export const hiddenText = '<secret>';

/**
 * Everything up to the last `@` goes, because people
 * write `/`, `?` and `#` in passwords without encoding them, and mistype what comes before.
 */
function withoutPassword(url: string): string {
  return url.replace(/^(\s*(?:[a-z][a-z\d]*:\/\/|https?:\/?)).*@/is, '$1');
}

/** For logs and status pages. Other texts stay as they are. */
export function maskedUrl(text: string): string {
  if (!/[@?]/.test(text)) return text;
  const [, start = text, query = ''] = /^((?:\w+:\/)?\/[^?]*)(\?.*)$/is.exec(withoutPassword(text)) ?? [];
  return withoutPassword(start) + maskedQuery(query);
}

/** With these, well-known exporters and `/federate` are told what to collect. Any other name may be that of a token. */
const publicParameters = /^(?:module|target|format|(?:collect|exclude|name)\[\])$/;

/** A `target` may be an address with a password or a token, or a database's connection string. */
export const isPublicParameter = (name: string, value: string): boolean =>
  name === 'match[]' || (publicParameters.test(name) && !/[@?=#]/.test(value));

/** A parameter without a value may be a token itself. */
export const maskedQuery = (query: string): string =>
  query.replaceAll(/(?<=[?&])([^&=]*=)?[^&]+/g, (pair, start = '') =>
    [...new URLSearchParams(pair)].some(([name, value]) => isPublicParameter(name, value)) ? pair : start + hiddenText,
  );

export const proxyUrlForm =
  'of the form http://HOST:PORT, or https://, with NAME:PASSWORD@ before the host for authentication. ' +
  'In a password, write /, ? and # as %2F, %3F and %23. SOCKS is not supported';

/** Without a scheme it has `http`. Undefined if the text is not of `proxyUrlForm`. */
export function proxyUrlOf(text: string): URL | undefined {
  const url = URL.parse(text.includes('://') ? text : `http://${text.trim()}`);
  // With an `@` after the host, the beginning of a password would be taken for the port, and be shown.
  return url && /^https?:$/.test(url.protocol) && !`${url.pathname}${url.search}${url.hash}`.includes('@')
    ? url
    : undefined;
}

/** A socket for both families has IPv4 addresses in the form of IPv6, as ::ffff:a.b.c.d. This gives them as a.b.c.d. */
export const plainHost = (host: string): string => host.replace(/^::ffff:(?=\d+\.)/, '');

export const isLoopback = (host: string): boolean => /^(?:localhost|::1|(?:::ffff:)?127(?:\.\d+){3})$/i.test(host);
