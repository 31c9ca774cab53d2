// Verifies a JWT of the provider. An error names the check that has failed, and never quotes the token.
import { decodeJwt, decodeProtectedHeader, errors, type JWTPayload, jwtVerify, type JWTVerifyOptions } from 'jose';
import { ApiError } from '../../api/index.ts';
import { errorMessage, kib, secondMs } from '../../base/index.ts';
import type { Recipients } from '../oidc-config.ts';
import type { Provider, ProviderFacts } from './provider.ts';

const tokenLengthMax = 32 * kib;
/** The bound of OpenID Connect. It also keeps the cookie of a login small. */
const subjectLengthMax = 255;
export const clockSkewSeconds = 60;
const logoutEvent = 'http://schemas.openid.net/event/backchannel-logout';

export type TokenClaims = JWTPayload & { readonly sub: string; readonly exp: number };

export interface VerifiedToken {
  readonly claims: TokenClaims;
  /** The set that had its key. */
  readonly keys: ProviderFacts['keys'];
}

const refusal = (what: string): ApiError => new ApiError('unauthorized', `TOKEN_REFUSED: ${what}`);
const shown = (claim: unknown): string => (JSON.stringify(claim) ?? 'missing').slice(0, 200);

/** Prometheus repeats a write after 503, and drops its samples after 401. */
export const providerUnavailable = (what: string): ApiError =>
  new ApiError(
    'unavailable',
    `PROVIDER_UNAVAILABLE: ${what}; try again, or look for oidc-keys-not-read in the log of the node`,
  );

/** `atMs`: the time at which it must be valid. Throws ApiError. */
export async function verifyToken(
  token: string,
  recipients: Recipients,
  provider: Provider,
  atMs: number,
): Promise<VerifiedToken> {
  checkRecipient(checkForm(token, provider.issuer), recipients);
  const options = { issuer: provider.issuer, requiredClaims: ['exp', 'sub'], clockTolerance: clockSkewSeconds };
  let verified: VerifiedToken | undefined;
  const hasKey = async ({ keys }: ProviderFacts): Promise<boolean> => {
    const currentDate = new Date(atMs);
    const claims = await claimsOf(token, keys, { ...options, currentDate }).catch((error: unknown) => {
      throw refusal(reasonOf(error, currentDate));
    });
    verified = claims && { claims: claims as TokenClaims, keys };
    return verified !== undefined;
  };
  const isVerified = async (): Promise<boolean> =>
    verified !== undefined || (provider.facts !== undefined && hasKey(provider.facts));
  if (!(await isVerified()) && !(await provider.demand(hasKey)))
    throw providerUnavailable("the token's key is unknown, and the provider's keys can't be fetched now");
  await isVerified();
  if (!verified) throw refusal("the token's signature is not made with any key of the provider");
  return verified;
}

/** What needs no key. A token of another provider thus causes no fetch. Returns the claims, whose signature is not verified yet. */
function checkForm(token: string, issuer: string): JWTPayload {
  if (token.length > tokenLengthMax)
    throw refusal('the token has more than 32 KiB; let the provider put fewer claims into it');
  let header: { typ?: unknown; alg?: unknown } = {};
  let claims: JWTPayload = {};
  try {
    header = decodeProtectedHeader(token);
    claims = decodeJwt(token);
  } catch {
    throw refusal('the token is not a JWT');
  }
  const { iss, sub, events } = claims;
  if (iss !== issuer) throw refusal(`the token's issuer (iss) is ${shown(iss)}, and not ${shown(issuer)}`);
  if (typeof header.alg !== 'string' || /^(?:none|HS\d+)$/i.test(header.alg))
    throw refusal(`the token's algorithm (alg) is ${shown(header.alg)}; expected one with a public key, such as RS256`);
  if (typeof sub !== 'string' || sub === '' || sub.length > subjectLengthMax)
    throw refusal(`the token's subject (sub) is not a text of 1 to ${subjectLengthMax} characters`);
  const isForLogout = typeof header.typ === 'string' && /logout\+jwt$/i.test(header.typ);
  if (isForLogout || Object.hasOwn(Object(events), logoutEvent)) throw refusal('the token is a logout token');
  return claims;
}

function checkRecipient({ aud, client_id: clientId }: JWTPayload, { audiences, clientIds }: Recipients): void {
  const isListed = (list: readonly string[], claim: unknown): boolean => list.some((each) => each === claim);
  if (aud === undefined ? isListed(clientIds, clientId) : [aud].flat().some((each) => isListed(audiences, each)))
    return;
  if (aud === undefined && typeof clientId === 'string')
    throw refusal(
      `the token's audience (aud) is missing, and timbala.oidc.clients_without_audience does not list ${shown(clientId)}`,
    );
  const expected =
    audiences.length > 0 ? `expected one of ${audiences.join(', ')}` : 'timbala.oidc.audiences lists none';
  throw refusal(`the token's audience (aud) is ${shown(aud)}; ${expected}`);
}

/** Undefined if the set may lack the token's key. */
async function claimsOf(
  token: string,
  keys: ProviderFacts['keys'],
  options: JWTVerifyOptions,
): Promise<JWTPayload | undefined> {
  const { kid } = decodeProtectedHeader(token);
  for await (const key of keysFor(token, keys)) {
    try {
      return (await jwtVerify(token, key, options)).payload;
    } catch (error) {
      if (!(error instanceof errors.JWSSignatureVerificationFailed)) throw error;
    }
    if (kid !== undefined) throw new errors.JWSSignatureVerificationFailed();
  }
  return undefined;
}

/** Without `kid`, several keys match during a rotation. */
async function* keysFor(token: string, keys: ProviderFacts['keys']): AsyncGenerator<Awaited<ReturnType<typeof keys>>> {
  try {
    yield await keys(decodeProtectedHeader(token));
  } catch (error) {
    if (error instanceof errors.JWKSMultipleMatchingKeys) yield* error;
    else if (!(error instanceof errors.JWKSNoMatchingKey)) throw error;
  }
}

/** The library also throws TypeErrors for bad input, such as a key that is too short. */
function reasonOf(error: unknown, now: Date): string {
  if (error instanceof errors.JWSSignatureVerificationFailed) return "the token's signature is invalid";
  if (error instanceof errors.JOSENotSupported)
    return `the token's algorithm (alg) or header is not supported: ${error.message}`;
  if (!(error instanceof errors.JWTClaimValidationFailed || error instanceof errors.JWTExpired))
    return `the token is invalid: ${errorMessage(error)}`;
  const { claim, reason, payload } = error;
  if (reason !== 'check_failed') return `the token's claim ${claim} is ${reason}`;
  const seconds = Math.abs(Math.round(Number(payload[claim]) - now.getTime() / secondMs));
  const what = claim === 'exp' ? `has expired (exp) ${seconds} s ago` : `is valid (${claim}) only in ${seconds} s`;
  return `the token ${what}, by this node's time of ${now.toISOString()}`;
}
