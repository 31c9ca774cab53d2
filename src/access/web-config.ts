// Parses the web configuration file: certificates, users, headers and a rate limit, in the format that Prometheus and
// its exporters share. The section `timbala` with permissions, tokens and `oidc` is our addition.
//
// An empty value never widens access. Templates leave one if a variable is not set. It counts as missing only if that
// lets nobody more in, and is a mistake otherwise. No error advises to remove a line, because that line may be a restriction.
import * as z from 'zod';
import { hourMs, minuteMs, secondMs } from '../base/index.ts';
import type { HttpTls } from '../ports/index.ts';
import { ConfigFile, numberOf } from '../documents/yaml/index.ts';
import { countsCertificates } from './nameless.ts';
import { oidcSection, oidcSettingsOf } from './oidc-config.ts';
import { checkRestriction, permissionKeys, seriesExpected } from './permissions.ts';
import { roleNames } from './roles.ts';
import { hasLogIn, type WebConfig } from './web-settings.ts';

const text = z.string();
const booleans: Readonly<Record<string, boolean>> = {
  true: true,
  yes: true,
  y: true,
  on: true,
  false: false,
  no: false,
  n: false,
  off: false,
};
const flag = z.string().transform((given, context) => {
  const value = booleans[given.toLowerCase()];
  if (value === undefined) context.addIssue(`expected true or false, not ${JSON.stringify(given)}`);
  return value ?? z.NEVER;
});

const durationUnitsMs: Readonly<Record<string, number>> = {
  ns: 1e-6,
  us: 1e-3,
  µs: 1e-3,
  ms: 1,
  s: secondMs,
  m: minuteMs,
  h: hourMs,
};
const duration = z.string().transform((given, context) => {
  if (given === '0') return 0;
  if (/^(?:\d+(?:\.\d+)?(?:ns|us|µs|ms|s|m|h))+$/.test(given)) {
    const parts = [...given.matchAll(/([\d.]+)([a-zµ]+)/g)];
    return parts.reduce((sum, [, count, unit = '']) => sum + Number(count) * (durationUnitsMs[unit] ?? 0), 0);
  }
  context.addIssue(`expected a time such as 100ms or 1s, not ${JSON.stringify(given)}`);
  return z.NEVER;
});
const count = z.string().transform((given, context) => {
  const number = numberOf(given);
  if (Number.isSafeInteger(number) && number >= 0) return number;
  context.addIssue(`expected a whole number, not ${JSON.stringify(given)}`);
  return z.NEVER;
});

const versions = { TLS10: 'TLSv1', TLS11: 'TLSv1.1', TLS12: 'TLSv1.2', TLS13: 'TLSv1.3' } as const;
const version = z.enum(Object.keys(versions) as (keyof typeof versions)[]).transform((name) => versions[name]);

/** From Go's names of curves to those of OpenSSL. */
const curves = { X25519: 'X25519', CurveP256: 'P-256', CurveP384: 'P-384', CurveP521: 'P-521' } as const;
const curve = z.enum(Object.keys(curves) as (keyof typeof curves)[]).transform((name) => curves[name]);

/** Ciphers of TLS 1.3. They are always offered, and their names are the same in Go and OpenSSL. */
const newCipher = /^TLS_(?:AES_128_GCM_SHA256|AES_256_GCM_SHA384|CHACHA20_POLY1305_SHA256)$/;
const cipher = z.string().transform((name, context): string => {
  if (newCipher.test(name)) return name;
  const [, keys, code] =
    /^TLS_(ECDHE_(?:RSA|ECDSA))_WITH_(AES_\d+_(?:GCM_SHA\d+|CBC_SHA)|CHACHA20_POLY1305_SHA256)$/.exec(name) ?? [];
  if (keys !== undefined && code !== undefined) {
    const openSslCode = code
      .replace(/^AES_(\d+)_/, 'AES$1_')
      .replace('_CBC', '')
      .replace('POLY1305_SHA256', 'POLY1305');
    return `${keys}_${openSslCode}`.replaceAll('_', '-');
  }
  context.addIssue(
    `unknown cipher ${JSON.stringify(name)}; expected one such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`,
  );
  return z.NEVER;
});

const clientRules = {
  NoClientCert: 'any',
  RequestClientCert: 'any-certificate-or-none',
  RequireClientCert: 'any-certificate',
  RequireAnyClientCert: 'any-certificate',
  VerifyClientCertIfGiven: 'verified-or-none',
  RequireAndVerifyClientCert: 'verified',
} as const satisfies Readonly<Record<string, HttpTls['clients']>>;

const tlsSection = z.strictObject({
  cert: text.optional(),
  cert_file: text.optional(),
  key: text.optional(),
  key_file: text.optional(),
  client_ca: text.optional(),
  client_ca_file: text.optional(),
  client_auth_type: z.enum(Object.keys(clientRules) as (keyof typeof clientRules)[]).optional(),
  client_allowed_sans: z.array(text).optional(),
  min_version: version.optional(),
  max_version: version.optional(),
  cipher_suites: z.array(cipher).optional(),
  curve_preferences: z.array(curve).optional(),
  /** Has no effect, as in Prometheus. */
  prefer_server_cipher_suites: flag.optional(),
});

const headerValue = z.string().regex(/^[\t\x20-\x7e]*$/, 'has characters that are invalid in an HTTP header');
const httpSection = z.strictObject({
  /** As in Prometheus, it applies only with TLS. Only gRPC uses HTTP/2. */
  http2: flag.optional(),
  headers: z
    .strictObject({
      'Content-Security-Policy': headerValue.optional(),
      'X-Frame-Options': z.enum(['deny', 'sameorigin']).optional(),
      'X-Content-Type-Options': z.enum(['nosniff']).optional(),
      'X-XSS-Protection': headerValue.optional(),
      'Strict-Transport-Security': headerValue.optional(),
    })
    .optional(),
});

const { roles, tenants, series } = permissionKeys;
const certificateRolesExpected = `expected a list, which may be empty, of the roles ${roleNames.join(', ')}`;
const hashExpected = 'expected a bcrypt hash, as printed by `htpasswd -nBC 10 ""`';
const bcryptHash = z.string(hashExpected).regex(/^\$2[aby]\$\d\d\$[./A-Za-z0-9]{53}$/, hashExpected);
const sha256 = z
  .string()
  .regex(/^[0-9a-f]{64}$/i, 'expected 64 hexadecimal digits, as `printf %s TOKEN | sha256sum` prints them')
  .toLowerCase();

export const webFileShape = z.strictObject({
  tls_server_config: tlsSection.optional(),
  http_server_config: httpSection.optional(),
  basic_auth_users: z.record(text, bcryptHash).optional(),
  rate_limit: z.strictObject({ interval: duration.optional(), burst: count.optional() }).optional(),
  timbala: z
    .strictObject({
      roles: z.record(text, roles).optional(),
      certificate_roles: z.array(z.enum(roleNames), certificateRolesExpected).optional(),
      tenants: z.record(text, tenants).optional(),
      series: z.record(text, series).optional(),
      tokens: z
        .array(z.strictObject({ name: text, sha256, roles, tenants: tenants.optional(), series: series.optional() }))
        .optional(),
      oidc: oidcSection.optional(),
    })
    .optional(),
});

type FileConfig = z.output<typeof webFileShape>;

/**
 * `readNamed` reads a file that this one names, relative to its folder. Throws WEB_CONFIG, which names the line, and
 * the errors of `readNamed`.
 */
export function parseWebConfig(yaml: string, path: string, readNamed: (path: string) => string): WebConfig {
  const file = new ConfigFile(yaml, path, 'WEB_CONFIG');
  for (const name of ['series', 'oidc']) refuseAnyEmpty(file, ['timbala', name]);
  const parsed = webFileShape.safeParse(withoutEmpty(file.content, '') ?? {});
  if (!parsed.success) {
    const [issue] = parsed.error.issues;
    throw file.mistake(issue?.path.map(String) ?? [], issue?.message ?? 'invalid');
  }
  const sections = parsed.data;
  const headers = Object.entries(sections.http_server_config?.headers ?? {});
  const { interval = 0, burst = 0 } = sections.rate_limit ?? {};
  const config: WebConfig = {
    tls: tlsOf(sections.tls_server_config, sections.http_server_config?.http2 ?? true, file, readNamed),
    headers: Object.fromEntries(headers.flatMap(([name, value]) => (value ? [[name.toLowerCase(), value]] : []))),
    users: new Map(Object.entries(sections.basic_auth_users ?? {})),
    roles: new Map(Object.entries(sections.timbala?.roles ?? {})),
    certificateRoles: sections.timbala?.certificate_roles,
    tenants: new Map(Object.entries(sections.timbala?.tenants ?? {})),
    series: new Map(Object.entries(sections.timbala?.series ?? {})),
    tokens: (sections.timbala?.tokens ?? []).map(({ series: permitted, ...token }) => ({ ...token, permitted })),
    oidc: sections.timbala?.oidc && oidcSettingsOf(sections.timbala.oidc, file, readNamed),
    rateLimit: interval > 0 ? { intervalMs: interval, burst } : undefined,
    placeOf: (at) => file.placeOf(at),
  };
  checkCertificateRoles(config, file);
  checkLogIn(config, file);
  return config;
}

/** Without a value or an effect, the key would leave clients other roles than the operator believes. */
function checkCertificateRoles(config: WebConfig, file: ConfigFile): void {
  const at = ['timbala', 'certificate_roles'];
  if (file.valueAt(at) === undefined) return;
  if (!config.certificateRoles) throw file.mistake(at, 'is empty; list the roles, or write [] for none');
  if (countsCertificates(config)) return;
  const why = hasLogIn(config)
    ? 'with a login in this file, a certificate alone admits nobody; remove this key'
    : 'no certificate is verified; set client_auth_type: RequireAndVerifyClientCert and client_ca_file';
  throw file.mistake(at, `has no effect, because ${why}`);
}

/** Tells this file from that of --config-file, for `timbala config check`. */
export function isWebConfig(yaml: string, path: string): boolean {
  const file = new ConfigFile(yaml, path, 'CONFIG_FILE');
  const { timbala, ...ofPrometheus } = webFileShape.shape;
  const keysAt = (...at: string[]): string[] => Object.keys(file.valueAt(at) || {});
  const isOwn = (name: string): boolean => Object.hasOwn(timbala.unwrap().shape, name);
  return (
    keysAt().some((name) => Object.hasOwn(ofPrometheus, name)) ||
    (keysAt().length === 1 && keysAt('timbala').some(isOwn))
  );
}

/** Leaves out values that are empty or not set. `at`: the names that lead to `value`, each with a dot after it. */
function withoutEmpty(value: unknown, at: string): unknown {
  // As in Prometheus, an empty list of names matches no client.
  if (value === '' && at === 'tls_server_config.client_allowed_sans.') return [];
  if (value === null || value === '') return undefined;
  // Each user needs a hash, and each entry of the other two a list.
  const isKept = ['basic_auth_users.', 'timbala.roles.', 'timbala.tenants.'].includes(at);
  if (typeof value !== 'object' || Array.isArray(value) || isKept) return value;
  const entries = Object.entries(value).map(([name, each]) => [name, withoutEmpty(each, `${at}${name}.`)]);
  return Object.fromEntries(entries.filter(([, kept]) => kept !== undefined));
}

/** Throws WEB_CONFIG if one of the entries `names` below `section` is there, but empty. */
function refuseEmpty(
  file: ConfigFile,
  section: readonly string[],
  names: readonly string[],
  consequence: string,
): void {
  const at = names.map((name) => [...section, name]).find((each) => file.valueAt(each) === '');
  if (at) throw file.mistake(at, `is empty, so ${consequence}; fill it in`);
}

/** By the key that restricts: what would happen without its value, and an example of one. */
const lostRestrictions = new Map([
  ['series', `so all series would be visible; list selectors in quotes, such as ['{namespace="shop"}']`],
  ['tenants', 'so the grant would not be limited to its tenants; list them, such as [shop]'],
  ['claims', 'so the grant would match more people; give each claim a value, such as {groups: shop}'],
]);

/** Throws WEB_CONFIG if the entry is there, and it or anything in it has no value. Unlike older keys, `null` does not mean "not set". */
function refuseAnyEmpty(file: ConfigFile, at: readonly string[]): void {
  const value = file.valueAt(at);
  if (value === undefined || (typeof value === 'string' && value !== '')) return;
  const names = Object.keys(value ?? {});
  for (const name of names) refuseAnyEmpty(file, [...at, name]);
  // A list without audiences accepts no token, which is as narrow as it can be.
  if (names.length > 0 || (at.join('.') === 'timbala.oidc.audiences' && Array.isArray(value))) return;
  const index = at.findIndex((name) => lostRestrictions.has(name));
  const key = at[index];
  // YAML reads `{a="b"}`, `{a:b}` and the end of `{a: b, c}` as a key without a value.
  const isInBraces = index < at.length - 1 && file.isBareKey(at);
  if (isInBraces && key === 'series')
    throw file.mistake(at.slice(0, -1), `YAML reads braces as a map; ${seriesExpected}, with the quotes`);
  if (isInBraces && key === 'claims')
    throw file.mistake(
      at,
      'expected a colon, a space and one value, as in {groups: shop}; write a grant for each value',
    );
  throw file.mistake(at, key ? `is empty, ${lostRestrictions.get(key)}` : 'is empty; fill it in');
}

function checkLogIn(config: WebConfig, file: ConfigFile): void {
  const { users } = config;
  if (users.has('')) throw file.mistake(['basic_auth_users', ''], 'the name of a user is empty');
  for (const section of ['roles', 'tenants', 'series'] as const) {
    const names = [...config[section].keys()];
    const stranger = names.find((name) => !users.has(name));
    if (stranger !== undefined)
      throw file.mistake(['timbala', section, stranger], 'there is no such user in basic_auth_users');
    const roleless = names.find((name) => !config.roles.has(name));
    if (roleless !== undefined)
      throw file.mistake(['timbala', section, roleless], 'this user has no role; give it an entry in timbala.roles');
  }
  for (const [name, given] of config.roles)
    checkRestriction({ roles: given, permitted: config.series.get(name) }, file, ['timbala', 'series', name]);
  for (const [index, token] of config.tokens.entries())
    checkRestriction(token, file, ['timbala', 'tokens', `${index}`, 'series']);
  if (!hasLogIn(config)) {
    const consequence = 'anyone could read and write';
    refuseEmpty(file, [], ['basic_auth_users', 'timbala'], consequence);
    if (file.valueAt(['timbala', 'tokens']) === undefined) return;
    const what = `there is no token and no user, so ${consequence}; add one`;
    throw file.mistake(['timbala', 'tokens'], what);
  }
  if (users.size === 0) return;
  refuseEmpty(file, [], ['timbala'], 'every user could read and write');
  refuseEmpty(file, ['timbala'], ['roles'], 'every user could read and write');
  refuseEmpty(file, ['timbala'], ['tenants'], 'no user would be limited to its tenants');
}

function tlsOf(
  section: FileConfig['tls_server_config'],
  offersHttp2: boolean,
  file: ConfigFile,
  readNamed: (path: string) => string,
): HttpTls | undefined {
  if (!section) return undefined;
  const at = ['tls_server_config'];
  const pem = (inline: string | undefined, path: string | undefined): string | undefined =>
    path === undefined ? inline : readNamed(path);
  const certificate = pem(section.cert, section.cert_file);
  const key = pem(section.key, section.key_file);
  const clientAuthority = pem(section.client_ca, section.client_ca_file);
  const clientNames = section.client_allowed_sans;
  const clients = clientRules[section.client_auth_type ?? 'NoClientCert'];
  refuseEmpty(file, at, ['client_auth_type'], 'no client would be asked for a certificate');
  if (clients === 'any' && (clientAuthority !== undefined || clientNames?.length)) {
    const given = clientAuthority === undefined ? 'client_allowed_sans' : 'client_ca';
    const remedy = 'set client_auth_type to RequireAndVerifyClientCert';
    throw file.mistake(at, `${given} is set, but clients are not asked for a certificate; ${remedy}`);
  }
  if (certificate === undefined && key === undefined && clients === 'any') {
    refuseEmpty(file, at, ['cert_file', 'cert', 'key_file', 'key'], 'there would be no TLS');
    return undefined;
  }
  if (certificate === undefined || key === undefined) {
    throw file.mistake(at, `${certificate === undefined ? 'cert_file' : 'key_file'} is missing`);
  }
  if (clientAuthority === undefined && clients.startsWith('verified')) {
    refuseEmpty(file, at, ['client_ca_file', 'client_ca'], 'client certificates from any public CA would be accepted');
  }
  return {
    certificate,
    key,
    clients,
    clientAuthority,
    clientNames,
    minVersion: section.min_version ?? 'TLSv1.2',
    maxVersion: section.max_version ?? 'TLSv1.3',
    ciphers: section.cipher_suites ?? [],
    curves: section.curve_preferences ?? [],
    offersHttp2,
  };
}
