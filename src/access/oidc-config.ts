// The section `timbala.oidc` of the web configuration file. It is read without the libraries that oidc/ loads.
import * as z from 'zod';
import { anyText, type ConfigFile, optionalText, section } from '../documents/yaml/index.ts';
import { clientKeys, type ClientSettings, connectionOf } from '../targets/index.ts';
import { checkRestriction, permissionKeys, type Permissions } from './permissions.ts';

const grantsCountMax = 1000;

/** It holds if the claim is this value, or a list that contains it. */
export interface ClaimCondition {
  /** The names that lead to the claim. */
  readonly path: readonly string[];
  readonly value: string;
}

export interface Grant extends Permissions {
  /** At least one. All must hold. */
  readonly claims: readonly ClaimCondition[];
}

export interface LoginClient {
  readonly id: string;
  readonly secret: string;
  readonly scopes: readonly string[];
}

/** The programs for which a token may have been issued. If both lists are empty, no token is accepted. */
export interface Recipients {
  readonly audiences: readonly string[];
  /** For tokens without `aud`, the values that their claim `client_id` may have. */
  readonly clientIds: readonly string[];
}

export interface OidcSettings extends Recipients {
  readonly issuer: string;
  readonly grants: readonly Grant[];
  /** Undefined: browsers can't log in at the provider. */
  readonly login: LoginClient | undefined;
  readonly connection: Pick<ClientSettings, 'tls' | 'proxy'>;
}

/** Over plain HTTP, anybody on the way could replace the provider's keys. */
export function isSafeUrl(text: unknown): text is string {
  const url = typeof text === 'string' ? URL.parse(text) : null;
  const isLoopback = /^(?:localhost|127(?:\.\d+){3}|\[::1\])$/.test(url?.hostname ?? '');
  return url?.protocol === 'https:' || (url?.protocol === 'http:' && isLoopback);
}

const issuer = anyText
  .refine(isSafeUrl, 'expected a URL with https://; only a provider on this machine may use http://')
  .refine(
    (text) => !/[?#\s]|^[^/]*\/\/[^/]*@/.test(text),
    'expected the claim iss of its tokens, which has no user, query or spaces',
  );

const isMap = (value: unknown): value is object => typeof value === 'object' && value !== null && !Array.isArray(value);

/** zod's records would drop the name `__proto__`, and with it a condition. */
const claims = z.unknown().transform((given, context): ClaimCondition[] => {
  const conditionsAt = (path: string[], value: unknown): ClaimCondition[] => {
    if (isMap(value)) return Object.entries(value).flatMap(([name, each]) => conditionsAt([...path, name], each));
    if (path.length > 0 && typeof value === 'string') return [{ path, value }];
    const message =
      path.length > 0 ? 'expected one value; write a grant for each' : 'expected claims such as {groups: shop}';
    context.addIssue({ code: 'custom', path, message });
    return [];
  };
  return conditionsAt([], given);
});

const { roles, tenants, series } = permissionKeys;
const { tls_config, proxy_url, no_proxy, proxy_from_environment, proxy_connect_header } = clientKeys;

export const oidcSection = section({
  issuer,
  audiences: z.array(anyText, 'expected a list of the audiences that tokens may have, such as [timbala]').default([]),
  clients_without_audience: z.array(anyText, 'expected a list of client IDs').default([]),
  grants: z
    .array(
      section({ claims, roles, tenants: tenants.optional(), series: series.optional() }),
      'expected a list of grants',
    )
    .max(grantsCountMax, `expected at most ${grantsCountMax} grants`),
  login: section({
    client_id: anyText,
    client_secret: optionalText,
    client_secret_file: optionalText,
    scopes: z.array(anyText, 'expected a list, such as [profile, email, groups]').default(['profile', 'email']),
  }).optional(),
  tls_config,
  proxy_url,
  no_proxy,
  proxy_from_environment,
  proxy_connect_header,
});

/** Throws WEB_CONFIG, and the errors of `readNamed`. */
export function oidcSettingsOf(
  given: z.output<typeof oidcSection>,
  file: ConfigFile,
  readNamed: (path: string) => string,
): OidcSettings {
  const at = ['timbala', 'oidc'];
  const refuse = (key: string, what: string): never => {
    throw file.mistake([...at, key], what);
  };
  const grants = given.grants.map(({ series: permitted, ...grant }) => ({ ...grant, permitted }));
  for (const [index, grant] of grants.entries()) checkRestriction(grant, file, [...at, 'grants', `${index}`, 'series']);
  const { audiences, clients_without_audience: clientIds } = given;
  if (!given.login && audiences.length + clientIds.length === 0)
    refuse(
      'audiences',
      'nobody could use the provider; list the audiences of tokens, such as [timbala], or add login for browsers',
    );
  let login: LoginClient | undefined;
  if (given.login) {
    const { client_id: id, client_secret: inline, client_secret_file: path, scopes } = given.login;
    if (!inline === !path) refuse('login', 'expected either client_secret_file or client_secret');
    const secret = inline || readNamed(path).trim() || refuse('login', `${path} is empty`);
    login = { id, secret, scopes: [...new Set(['openid', ...scopes])] };
  }
  const connection = connectionOf(given, readNamed, refuse);
  return { issuer: given.issuer, audiences, clientIds, grants, login, connection };
}
