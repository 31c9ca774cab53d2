// The section `alerting` of a configuration file, with Prometheus's keys. It has addresses and secrets, so it stays on its node and never
// becomes a document. The result is plain data, which a worker can receive.
import * as z from 'zod';
import { errorText, secondMs } from '../../base/index.ts';
import { type ConfigFile, flag, list, section, textMap, wholeNumber } from '../../documents/yaml/index.ts';
import { compileRegex } from '../../model/index.ts';
import type { ClientTls } from '../../ports/index.ts';
import { duration } from './global.ts';

const text = z.string('expected a text');
const unset = text.default('');
const oneOf = <const Words extends readonly [string, ...string[]]>(...words: Words): z.ZodType<Words[number]> =>
  z.enum(words, `expected ${words.join(', ')}`);

const regex = text.superRefine((pattern, context) => {
  try {
    compileRegex(pattern);
  } catch (error) {
    context.addIssue(errorText(error));
  }
});
const actions = oneOf(
  'replace',
  'keep',
  'drop',
  'keepequal',
  'dropequal',
  'hashmod',
  'labelmap',
  'labeldrop',
  'labelkeep',
  'lowercase',
  'uppercase',
);
const relabelStep = section({
  source_labels: list(text),
  separator: text.default(';'),
  regex: regex.default('(.*)'),
  modulus: wholeNumber.default(0),
  target_label: unset,
  replacement: text.default('$1'),
  action: text
    .toLowerCase()
    .pipe(actions as z.ZodType<z.output<typeof actions>, string>)
    .default('replace'),
})
  .refine(
    ({ action, target_label: target }) => target !== '' || /^(?:keep|drop|label\w+)$/.test(action),
    'this action needs a target_label',
  )
  .refine(({ action, modulus }) => action !== 'hashmod' || modulus > 0, 'hashmod needs a modulus');

export type RelabelStep = z.output<typeof relabelStep>;

const address = text.refine(
  (given) => /^[^/@?#\s]+$/.test(given) && URL.canParse(`http://${given}`),
  'expected HOST:PORT, without http://',
);
const dnsNames = section({
  names: list(text),
  type: text
    .toUpperCase()
    .pipe(z.enum(['SRV', 'A', 'AAAA'], 'expected SRV, A or AAAA'))
    .default('SRV'),
  port: wholeNumber.default(0),
  refresh_interval: duration.default(0),
}).refine(({ type, port }) => type === 'SRV' || (port > 0 && port < 65_536), 'this type needs a port');
const version = oneOf('TLS10', 'TLS11', 'TLS12', 'TLS13').optional();

const alertmanagerShape = section({
  static_configs: list(section({ targets: list(address), labels: textMap })),
  dns_sd_configs: list(dnsNames),
  scheme: oneOf('http', 'https').default('http'),
  path_prefix: unset,
  timeout: duration.default(0),
  api_version: oneOf('v2').optional(),
  basic_auth: section({ username: unset, username_file: unset, password: unset, password_file: unset }).optional(),
  authorization: section({ type: unset, credentials: unset, credentials_file: unset }).optional(),
  bearer_token: unset,
  bearer_token_file: unset,
  http_headers: z
    .record(z.string(), section({ values: list(text), secrets: list(text), files: list(text) }))
    .default({}),
  tls_config: section({
    ca: unset,
    ca_file: unset,
    cert: unset,
    cert_file: unset,
    key: unset,
    key_file: unset,
    server_name: unset,
    insecure_skip_verify: flag.default(false),
    min_version: version,
    max_version: version,
  }).optional(),
  relabel_configs: list(relabelStep),
  alert_relabel_configs: list(relabelStep),
  /** Without effect: no redirect is followed, and every Alertmanager speaks HTTP/1.1. */
  follow_redirects: flag.optional(),
  enable_http2: flag.optional(),
});

type Given = z.output<typeof alertmanagerShape>;

export interface AlertmanagerSettings extends Pick<
  Given,
  'static_configs' | 'dns_sd_configs' | 'scheme' | 'relabel_configs' | 'alert_relabel_configs'
> {
  readonly path: string;
  readonly timeoutMs: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly tls: ClientTls | undefined;
}

export interface AlertingSettings {
  readonly relabeling: readonly RelabelStep[];
  readonly alertmanagers: readonly AlertmanagerSettings[];
}

const tlsVersions = { TLS10: 'TLSv1', TLS11: 'TLSv1.1', TLS12: 'TLSv1.2', TLS13: 'TLSv1.3' } as const;

/** `readNamed` reads a file that the section names. Throws the errors of both files. */
export function alertingAt(file: ConfigFile, readNamed: (path: string) => string): AlertingSettings {
  const shape = section({ alert_relabel_configs: list(relabelStep), alertmanagers: list(alertmanagerShape) });
  const { alert_relabel_configs: relabeling, alertmanagers } = file.parseLaxly(shape, ['alerting']);
  const settingsOf = (given: Given, index: number): AlertmanagerSettings => {
    const refuse = (key: string, what: string): never => {
      throw file.mistake(['alerting', 'alertmanagers', String(index), key], what);
    };
    const content = (inline: string, path: string): string => (path === '' ? inline : readNamed(path).trim());
    const { static_configs, dns_sd_configs, scheme, relabel_configs, alert_relabel_configs, tls_config: tls } = given;
    if (tls && !(tls.cert || tls.cert_file) !== !(tls.key || tls.key_file))
      refuse('tls_config', 'a certificate needs its key, and a key its certificate');
    return {
      static_configs,
      dns_sd_configs,
      scheme,
      relabel_configs,
      alert_relabel_configs,
      path: `/${given.path_prefix}/api/v2/alerts`.replaceAll(/\/+/g, '/'),
      timeoutMs: given.timeout || 10 * secondMs,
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
  };
  return { relabeling, alertmanagers: alertmanagers.map(settingsOf) };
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
