// How a client logs in at its targets, and how it checks their certificates, with the keys of Prometheus's HTTP clients.
import * as z from 'zod';
import { anyText, flag, list, oneOf, optionalText, section } from '../documents/yaml/index.ts';
import type { ClientTls } from '../ports/index.ts';

const version = oneOf('TLS10', 'TLS11', 'TLS12', 'TLS13').optional();
const tlsVersions = { TLS10: 'TLSv1', TLS11: 'TLSv1.1', TLS12: 'TLSv1.2', TLS13: 'TLSv1.3' } as const;

/** To be spread into the section that has the targets. */
export const clientKeys = {
  basic_auth: section({
    username: optionalText,
    username_file: optionalText,
    password: optionalText,
    password_file: optionalText,
  }).optional(),
  authorization: section({ type: optionalText, credentials: optionalText, credentials_file: optionalText }).optional(),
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
    min_version: version,
    max_version: version,
  }).optional(),
  /** Without effect: no redirect is followed, and requests use HTTP/1.1. */
  follow_redirects: flag.optional(),
  enable_http2: flag.optional(),
};

type Given = z.output<z.ZodObject<typeof clientKeys>>;

/** Plain data, which a worker can receive. It has secrets. */
export interface ClientSettings {
  readonly headers: Readonly<Record<string, string>>;
  readonly tls: ClientTls | undefined;
}

/** `readNamed` reads a file that the section names. `refuse` throws the error for a key of the section. */
export function clientSettingsOf(
  given: Given,
  readNamed: (path: string) => string,
  refuse: (key: string, what: string) => never,
): ClientSettings {
  const content = (inline: string, path: string): string => (path === '' ? inline : readNamed(path).trim());
  const { tls_config: tls } = given;
  if (tls && !(tls.cert || tls.cert_file) !== !(tls.key || tls.key_file))
    refuse('tls_config', 'a certificate needs its key, and a key its certificate');
  return {
    headers: headersOf(given, content, refuse),
    tls: tls && {
      ca: content(tls.ca, tls.ca_file) || undefined,
      cert: content(tls.cert, tls.cert_file) || undefined,
      key: content(tls.key, tls.key_file) || undefined,
      servername: tls.server_name || undefined,
      rejectUnauthorized: !tls.insecure_skip_verify,
      minVersion: tlsVersions[tls.min_version ?? 'TLS12'],
      maxVersion: tlsVersions[tls.max_version ?? 'TLS13'],
    },
  };
}

function headersOf(
  { basic_auth: basic, authorization, bearer_token, bearer_token_file, http_headers }: Given,
  content: (inline: string, path: string) => string,
  refuse: (key: string, what: string) => never,
): Record<string, string> {
  const token = content(bearer_token, bearer_token_file);
  const pair =
    basic && `${content(basic.username, basic.username_file)}:${content(basic.password, basic.password_file)}`;
  const logIns = [
    pair && `Basic ${Buffer.from(pair).toString('base64')}`,
    authorization &&
      `${authorization.type || 'Bearer'} ${content(authorization.credentials, authorization.credentials_file)}`,
    token && `Bearer ${token}`,
  ].flatMap((logIn) => logIn || []);
  if (logIns.length > 1) refuse('authorization', 'only one of basic_auth, authorization and bearer_token can be set');
  const headers = Object.entries(http_headers).map(([name, { values, secrets, files }]): [string, string] => {
    if (/^(?:authorization|host|connection|content-\w+|transfer-encoding)$/i.test(name))
      refuse('http_headers', `${name} can't be set here`);
    return [name.toLowerCase(), [...values, ...secrets, ...files.map((path) => content('', path))].join(', ')];
  });
  for (const logIn of logIns) headers.push(['authorization', logIn]);
  // The value may be a secret, so the error does not show it.
  const [unfit] =
    headers.find(([name, value]) => !/^[\w!#$%&'*+.^`|~-]+$/.test(name) || !/^[\t\x20-\x7e]*$/.test(value)) ?? [];
  if (unfit !== undefined)
    refuse(unfit === 'authorization' ? unfit : 'http_headers', `${unfit} has characters that no header can carry`);
  return Object.fromEntries(headers);
}
