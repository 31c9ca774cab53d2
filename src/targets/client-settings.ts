// The log-in of a client at its targets, its certificates and its proxy, with the keys of Prometheus's HTTP clients.
import * as z from 'zod';
import { proxyUrlForm, proxyUrlOf } from '../base/index.ts';
import { anyText, flag, list, mapOf, oneOf, optionalText, section } from '../documents/yaml/index.ts';
import type { ClientProxy, ClientTls } from '../ports/index.ts';

const version = oneOf('TLS10', 'TLS11', 'TLS12', 'TLS13');
const tlsVersions = { TLS10: 'TLSv1', TLS11: 'TLSv1.1', TLS12: 'TLSv1.2', TLS13: 'TLSv1.3' } as const;

/** To be spread into the section that has the targets. */
export const clientKeys = {
  basic_auth: section({
    username: optionalText,
    username_file: optionalText,
    password: optionalText,
    password_file: optionalText,
  }).optional(),
  authorization: section({
    type: anyText.transform((type) => type || 'Bearer').default('Bearer'),
    credentials: optionalText,
    credentials_file: optionalText,
  }).optional(),
  bearer_token: optionalText,
  bearer_token_file: optionalText,
  http_headers: z
    .record(z.string(), section({ values: list(anyText), secrets: list(anyText), files: list(anyText) }))
    .default({}),
  tls_config: section({
    ca: optionalText,
    ca_file: optionalText,
    cert: optionalText,
    cert_file: optionalText,
    key: optionalText,
    key_file: optionalText,
    server_name: optionalText,
    insecure_skip_verify: flag.default(false),
    min_version: version.default('TLS12'),
    max_version: version.default('TLS13'),
  }).optional(),
  proxy_url: optionalText,
  no_proxy: optionalText,
  proxy_from_environment: flag.default(false),
  proxy_connect_header: mapOf(anyText, list(anyText)),
  /** Alerts follow none. */
  follow_redirects: flag.default(true),
  /** Without effect: requests use HTTP/1.1. */
  enable_http2: flag.optional(),
};

type Given = z.output<z.ZodObject<typeof clientKeys>>;
/** Throws the error for a key of the section. */
type Refuse = (key: string, what: string) => never;

/** Plain data, which a worker can receive. It has secrets. */
export interface ClientSettings {
  readonly headers: Readonly<Record<string, string>>;
  readonly tls: ClientTls | undefined;
  readonly proxy: ClientProxy | undefined;
}

type ConnectionKeys = 'tls_config' | 'proxy_url' | 'no_proxy' | 'proxy_from_environment' | 'proxy_connect_header';
type Content = (inline: string, path: string) => string;

const contentBy =
  (readNamed: (path: string) => string): Content =>
  (inline, path) =>
    path === '' ? inline : readNamed(path).trim();

/** `readNamed` reads a file that the section names. */
export function clientSettingsOf(given: Given, readNamed: (path: string) => string, refuse: Refuse): ClientSettings {
  return { headers: headersOf(given, contentBy(readNamed), refuse), ...connectionOf(given, readNamed, refuse) };
}

/** The same for a section that has no log-in. */
export function connectionOf(
  given: Pick<Given, ConnectionKeys>,
  readNamed: (path: string) => string,
  refuse: Refuse,
): Pick<ClientSettings, 'tls' | 'proxy'> {
  const content = contentBy(readNamed);
  const { tls_config: tls } = given;
  if (tls && !(tls.cert || tls.cert_file) !== !(tls.key || tls.key_file))
    refuse('tls_config', 'a client certificate and its key must be set together');
  // An empty file must not count as none: all authorities of the system would be trusted.
  const pem = (inline: string, path: string): string | undefined =>
    content(inline, path) || (path === '' ? undefined : refuse('tls_config', `${path} is empty`));
  return {
    proxy: proxyOf(given, refuse),
    tls: tls && {
      ca: pem(tls.ca, tls.ca_file),
      cert: pem(tls.cert, tls.cert_file),
      key: pem(tls.key, tls.key_file),
      servername: tls.server_name || undefined,
      rejectUnauthorized: !tls.insecure_skip_verify,
      minVersion: tlsVersions[tls.min_version],
      maxVersion: tlsVersions[tls.max_version],
    },
  };
}

function headersOf(
  { basic_auth: basic, authorization, bearer_token, bearer_token_file, http_headers }: Given,
  content: Content,
  refuse: Refuse,
): Record<string, string> {
  const token = content(bearer_token, bearer_token_file);
  const pair =
    basic && `${content(basic.username, basic.username_file)}:${content(basic.password, basic.password_file)}`;
  const logIns = [
    pair && `Basic ${Buffer.from(pair).toString('base64')}`,
    authorization && `${authorization.type} ${content(authorization.credentials, authorization.credentials_file)}`,
    token && `Bearer ${token}`,
  ].flatMap((logIn) => logIn || []);
  if (logIns.length > 1) refuse('authorization', 'only one of basic_auth, authorization and bearer_token can be set');
  const headers = Object.entries(http_headers).map(([name, { values, secrets, files }]): [string, string] => {
    if (/^(?:authorization|host|connection|content-\w+|transfer-encoding)$/i.test(name))
      refuse('http_headers', `${name} can't be set here`);
    return [name.toLowerCase(), [...values, ...secrets, ...files.map((path) => content('', path))].join(', ')];
  });
  for (const logIn of logIns) headers.push(['authorization', logIn]);
  for (const [name, value] of headers)
    checkHeader(name === 'authorization' ? name : 'http_headers', name, value, refuse);
  return Object.fromEntries(headers);
}

function proxyOf(given: Pick<Given, ConnectionKeys>, refuse: Refuse): ClientProxy | undefined {
  const {
    proxy_url: url,
    no_proxy: exceptions,
    proxy_from_environment: asksVariables,
    proxy_connect_header: headers,
  } = given;
  if (url && asksVariables) refuse('proxy_url', 'only one of proxy_url and proxy_from_environment can be set');
  if (url && !proxyUrlOf(url)) refuse('proxy_url', `is not ${proxyUrlForm}`);
  if (exceptions && !url) refuse('no_proxy', 'needs proxy_url; with proxy_from_environment, set NO_PROXY');
  if (!url && !asksVariables) {
    return headers.size > 0 ? refuse('proxy_connect_header', 'needs proxy_url or proxy_from_environment') : undefined;
  }
  for (const [name, values] of headers) checkHeader('proxy_connect_header', name, values.join(''), refuse);
  const connectHeaders = Object.fromEntries([...headers].map(([name, values]) => [name.toLowerCase(), values]));
  return { url: url || undefined, exceptions: exceptions || undefined, connectHeaders };
}

/** The value may be a secret, so the error does not show it. */
export function checkHeader(key: string, name: string, value: string, refuse: Refuse): void {
  if (!/^[\w!#$%&'*+.^`|~-]+$/.test(name) || !/^[\t\x20-\x7e]*$/.test(value))
    refuse(key, `${name} has characters that are invalid in an HTTP header`);
}
