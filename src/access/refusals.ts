// What a refused client is told, and in which form: a page for a person, and a status with a challenge for a program.
import { ApiError, errorAnswer, textAnswer } from '../api/index.ts';
import type { HttpAnswer, HttpRequest } from '../ports/index.ts';
import { keyCredentialPrefix } from './key-credential.ts';
import { localCredentialPrefix } from './local-credential.ts';
import { type AccessOptions, hasLocalAdmins } from './nameless.ts';
import type { Identity } from './permissions.ts';
import { grants, type Role } from './roles.ts';
import type { WebConfig } from './web-settings.ts';

export interface Refusal {
  /** The reason begins with its code. */
  readonly reason: string;
  /** True if the cause is the client's credential, role or tenant, which an operator can correct. */
  readonly isOfCredential: boolean;
  readonly answer: HttpAnswer;
}

/** For the log. */
export interface RefusedCredential {
  /** Empty unless the name is that of a known user or token: people also type their password there. */
  readonly user: string;
  readonly reason: string;
}

/** Leads a browser to the log-in page. With a reason, it shows that to a user who has logged in. */
export type LogInPage = (reason?: string) => HttpAnswer;

/** Each selector of a restricted user costs a selection. */
const selectorsCountMax = 32;

export const tooOftenText =
  'REQUESTS_TOO_MANY: there were more requests than rate_limit in the web configuration file allows; try again later';

export const unknownToken =
  'LOG_IN_REFUSED: this token is unknown or revoked; an operator sees the valid ones with timbala token list, ' +
  'and makes a new one with timbala token create';

export const tokensNotCurrent = (): ApiError =>
  new ApiError(
    'unavailable',
    'CLUSTER_NOT_JOINED: this member has not yet heard from the others which tokens are valid; try again, or use another member or the key',
  );

export const keyNeededForTokens = (command: string): ApiError =>
  new ApiError(
    'unauthorized',
    `LOG_IN_NEEDED: this node has a key, so a client without a credential can't add tokens; run ${command} --key-file=FILE`,
  );

export function wrongCredential({ users }: WebConfig, name = ''): RefusedCredential {
  const user = users.has(name) ? name : '';
  return { user, reason: `LOG_IN_REFUSED: ${user ? 'the password' : 'the name, the token or the key'} is wrong` };
}

export const refusalBy = (error: ApiError, isOfCredential = false): Refusal => ({
  reason: error.message,
  isOfCredential,
  answer: errorAnswer(error),
});

/** Writes get 503, because Prometheus repeats them after 503 and drops them after 429. */
export const tooOften = (needed: Role): Refusal => ({
  reason: tooOftenText,
  isOfCredential: false,
  answer: textAnswer(needed === 'write' ? 503 : 429, tooOftenText, { 'retry-after': '1' }),
});

/** Undefined if this user may go on. */
export function whyNotPermitted(
  who: Identity,
  needed: Role,
  config: WebConfig,
  isStoredToken: () => boolean,
): string | undefined {
  const { name, roles, permitted = [] } = who;
  if (!grants(roles, needed)) {
    const what = `ROLE_MISSING: ${JSON.stringify(name)} may not ${needed === 'rules' ? 'change rules' : needed} here`;
    return `${what}; ${remedyFor(who, needed, config, isStoredToken())}`;
  }
  if (permitted.length <= selectorsCountMax) return undefined;
  const what = `SELECTORS_TOO_MANY: the series of ${JSON.stringify(name)} take ${permitted.length} selectors`;
  return `${what}, and at most ${selectorsCountMax} are allowed; ask an operator to combine them with =~`;
}

/** Only users of the file that see all data learn the paths of the node. */
function remedyFor(who: Identity, needed: Role, config: WebConfig, isStoredToken: boolean): string {
  const isBound = who.tenants !== undefined && who.tenants !== 'all';
  if (isBound || who.permitted || who.displayName !== undefined) return `ask an operator for the role ${needed}`;
  if (isStoredToken) return `use another token, from timbala token create NAME --role=${needed}`;
  const index = config.tokens.findIndex((token) => token === who);
  const at = index < 0 ? ['roles', who.name] : ['tokens', `${index}`, 'roles'];
  return `add the role ${needed} to timbala.${at[0]} in ${config.placeOf(['timbala', ...at])}`;
}

export function notPermitted(request: HttpRequest, reason: string, page: LogInPage | undefined): Refusal {
  const refusal = refusalBy(new ApiError('forbidden', reason), true);
  return page && opensPage(request) ? { ...refusal, answer: page(reason) } : refusal;
}

const challenges = {
  Basic: 'Basic realm="Timbala", charset="UTF-8"',
  Bearer: 'Bearer realm="Timbala", error="invalid_token"',
};

/** Sends a person to the log-in page, and tells a program which header to send. */
export function notIdentified(
  request: HttpRequest,
  page: LogInPage | undefined,
  failure: ApiError,
  scheme: keyof typeof challenges,
): Refusal {
  const refusal = refusalBy(failure, true);
  if (page && opensPage(request)) return { ...refusal, answer: page() };
  const { answer } = refusal;
  if (answer.status !== 401) return refusal;
  const mode = request.header('sec-fetch-mode');
  // With this header, browsers open their own password dialog, even for requests of scripts.
  const challenge = mode === undefined || mode === 'navigate' ? { 'www-authenticate': challenges[scheme] } : {};
  return {
    ...refusal,
    answer: { ...answer, headers: { ...answer.headers, 'cache-control': 'no-store', ...challenge } },
  };
}

/** Whether a person will see the response as a page. */
function opensPage(request: HttpRequest): boolean {
  const mode = request.header('sec-fetch-mode');
  const isPage = mode === undefined ? /\btext\/html\b/.test(request.header('accept') ?? '') : mode === 'navigate';
  return request.method === 'GET' && isPage;
}

/** A caller without a valid credential, on a node with these options. */
interface NamelessCaller extends AccessOptions {
  readonly roles: readonly Role[];
  readonly isCertified: boolean;
}

/** The text ends with the way in. */
export function whyNotIdentified(request: HttpRequest, needed: Role, caller: NamelessCaller): string {
  const authorization = request.header('authorization');
  if (authorization?.includes(keyCredentialPrefix))
    return 'LOG_IN_REFUSED: the node does not have this key, or the two clocks differ by more than five minutes';
  return `${whatIsLacking(authorization, caller)}. ${wayIn(needed, caller)}`;
}

function whatIsLacking(authorization: string | undefined, { roles, isCertified }: NamelessCaller): string {
  if (authorization?.includes(localCredentialPrefix))
    return 'LOG_IN_REFUSED: the secret in the data directory does not count through a proxy or a tunnel';
  if (authorization !== undefined)
    return 'LOG_IN_REFUSED: the name, the password or the token is wrong; a proxy may have sent its own Authorization header';
  if (roles.length === 0) return 'LOG_IN_NEEDED: log in with a name and a password, or with a token';
  const who = isCertified ? 'a certificate alone' : 'a client without a credential';
  return `LOG_IN_NEEDED: ${who} has only the role${roles.length > 1 ? 's' : ''} ${roles.join(' and ')}`;
}

function wayIn(needed: Role, caller: NamelessCaller): string {
  const token = `An operator makes a token with timbala token create NAME --role=${needed}`;
  const where = hasLocalAdmins(caller) ? ", on the node's machine, as the node's user or with sudo" : '';
  const other = caller.hasKey
    ? 'A command can use --key-file instead'
    : `Or add ${needed} to timbala.certificate_roles`;
  return `${token}${where}${caller.isCertified ? `. ${other}` : ''}`;
}
