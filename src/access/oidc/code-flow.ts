// The requests of the authorization code flow with PKCE. This file is loaded at the first login of a browser.
import * as client from 'openid-client';
import { ApiError } from '../../api/index.ts';
import { errorMessage, errorText, reportIfBug } from '../../base/index.ts';
import { isSafeUrl, type LoginClient } from '../oidc-config.ts';
import type { ClaimSet } from './claims.ts';
import { type Provider, providerBytesMax, type ProviderPorts, providerWaitMs } from './provider.ts';
import { clockSkewSeconds, providerUnavailable } from './verify-token.ts';

/** What binds the provider's response to the browser that has begun the login. */
export interface LoginSecrets {
  readonly state: string;
  readonly nonce: string;
  readonly verifier: string;
}

export interface FlowOptions {
  readonly provider: Provider;
  readonly login: LoginClient;
  readonly callbackUrl: URL;
  readonly http: ProviderPorts['client'];
}

export const loginRefusal = (what: string): ApiError => new ApiError('unauthorized', `LOG_IN_REFUSED: ${what}`);

/** A refusal that concerns all users, and that no visitor can cause. */
export class RefusalOfNode extends ApiError {}

/** Returns where the browser logs in. Throws ApiError. */
export async function beginFlow(options: FlowOptions): Promise<{ readonly url: URL; readonly secrets: LoginSecrets }> {
  const secrets = {
    state: client.randomState(),
    nonce: client.randomNonce(),
    verifier: client.randomPKCECodeVerifier(),
  };
  const url = client.buildAuthorizationUrl(await configurationOf(options), {
    redirect_uri: options.callbackUrl.href,
    scope: options.login.scopes.join(' '),
    state: secrets.state,
    nonce: secrets.nonce,
    code_challenge: await client.calculatePKCECodeChallenge(secrets.verifier),
    code_challenge_method: 'S256',
  });
  return { url, secrets };
}

/** Exchanges the code in the query of the callback. The signature of the ID token is not verified yet. Throws ApiError. */
export async function exchangeCode(
  options: FlowOptions,
  queryText: string,
  { state, nonce, verifier }: LoginSecrets,
): Promise<{ readonly idToken: string; readonly accessToken: string }> {
  const url = Object.assign(new URL(options.callbackUrl), { search: queryText });
  const checks = { expectedState: state, expectedNonce: nonce, pkceCodeVerifier: verifier, idTokenExpected: true };
  const failures: unknown[] = [];
  // A provider authenticates the client before it uses the code up.
  for (const method of methodsToTry(options)) {
    const configuration = await configurationOf(options, authentications[method](options.login));
    try {
      const tokens = await client.authorizationCodeGrant(configuration, url, checks);
      acceptedMethods.set(options.login, method);
      return { idToken: tokens.id_token ?? '', accessToken: tokens.access_token };
    } catch (error) {
      if (!refusesClient(error)) throw failureOf(error, 'the provider');
      failures.push(error);
    }
  }
  const remedy =
    'check client_id and the secret, and register the client for client_secret_basic or client_secret_post';
  // A visitor can cause `invalid_request`, and then a method for which the client is not registered is refused too.
  const telling = acceptedMethods.has(options.login) ? failures.slice(0, 1) : failures;
  const failure = telling.at(-1);
  const said = failure instanceof client.ResponseBodyError ? ` with ${saidIn(failure)}` : '';
  const refusal = loginRefusal(`the provider refuses this node${said}; ${remedy}`);
  const isOfVisitor = (each: unknown): boolean =>
    each instanceof client.ResponseBodyError && each.error === 'invalid_request';
  throw telling.some(isOfVisitor) ? refusal : new RefusalOfNode(refusal.type, refusal.message);
}

/**
 * The claims at the UserInfo endpoint, where many providers have the groups. Empty if there is no such endpoint. Throws ApiError.
 */
export async function fetchUserInfo(options: FlowOptions, accessToken: string, subject: string): Promise<ClaimSet> {
  const configuration = await configurationOf(options);
  if (!configuration.serverMetadata().userinfo_endpoint) return {};
  return client.fetchUserInfo(configuration, accessToken, subject).catch((error: unknown) => {
    const failure = failureOf(error, "the provider's UserInfo endpoint");
    throw [401, 403].includes(statusIn(error) ?? 0) ? new RefusalOfNode(failure.type, failure.message) : failure;
  });
}

const authentications = {
  client_secret_post: ({ secret }: LoginClient) => client.ClientSecretPost(secret),
  // The library also escapes dashes and dots, which many providers do not decode.
  client_secret_basic:
    ({ id, secret }: LoginClient): client.ClientAuth =>
    (_server, _client, _body, headers) =>
      headers.set('authorization', `Basic ${btoa([id, secret].map(encodeURIComponent).join(':'))}`),
};
type Method = keyof typeof authentications;

const acceptedMethods = new WeakMap<LoginClient, Method>();

/** The discovery document says which methods the provider offers, but not for which one this client is registered. */
function methodsToTry({ provider, login }: FlowOptions): Method[] {
  const listed = [provider.facts?.discovery['token_endpoint_auth_methods_supported']].flat();
  const offered = (Object.keys(authentications) as Method[]).filter((method) => listed.includes(method));
  // Basic is the default of OpenID Connect Discovery.
  const methods: Method[] = offered.length > 0 ? offered : ['client_secret_basic', 'client_secret_post'];
  return methods[1] === acceptedMethods.get(login) ? methods.toReversed() : methods;
}

function refusesClient(error: unknown): boolean {
  if (error instanceof client.ResponseBodyError)
    return error.status === 401 || ['invalid_client', 'unauthorized_client', 'invalid_request'].includes(error.error);
  return error instanceof client.WWWAuthenticateChallengeError || statusIn(error) === 401;
}

async function configurationOf(
  options: FlowOptions,
  authentication?: client.ClientAuth,
): Promise<client.Configuration> {
  const { provider, login } = options;
  if (!provider.facts) await provider.demand(() => true);
  const discovery = provider.facts?.discovery;
  if (!discovery) throw providerUnavailable('the provider has not responded to this node yet');
  for (const name of [
    'authorization_endpoint',
    'token_endpoint',
    ...(discovery['userinfo_endpoint'] ? ['userinfo_endpoint'] : []),
  ])
    if (!isSafeUrl(discovery[name])) throw loginRefusal(`the ${name} of the provider is not a URL with https://`);
  const metadata = { [client.clockTolerance]: clockSkewSeconds };
  const configuration = new client.Configuration(
    discovery as client.ServerMetadata,
    login.id,
    metadata,
    authentication,
  );
  // The endpoints were checked above, where loopback is allowed.
  client.allowInsecureRequests(configuration);
  configuration[client.customFetch] = (url, request) => send(options, url, request);
  return configuration;
}

async function send(
  { provider, http }: FlowOptions,
  url: string,
  request: client.CustomFetchOptions,
): Promise<Response> {
  const unavailable = (what: string): ApiError => new ApiError('unavailable', `PROVIDER_UNAVAILABLE: ${what}`);
  const { 'content-type': type = '', ...headers } = request.headers;
  const options = { ...provider.connection, headers, bodyLengthMax: providerBytesMax };
  const sent =
    request.method === 'GET'
      ? provider.get(url, headers)
      : http.post(url, type, (request.body as URLSearchParams).toString(), providerWaitMs, options);
  const answer = await sent.catch((error: unknown) => {
    reportIfBug(error);
    throw unavailable(request.method === 'GET' ? `${url}: ${errorText(error)}` : errorText(error));
  });
  if (answer.status >= 500 || answer.status === 429) throw unavailable(`${url}: HTTP status ${answer.status}`);
  return new Response(answer.body || null, answer);
}

const saidIn = ({ error, error_description }: client.ResponseBodyError | client.AuthorizationResponseError): string =>
  JSON.stringify([error, error_description].filter(Boolean).join(': ').slice(0, 300));

/** Of a response that the library has refused for its status. */
function statusIn(error: unknown): number | undefined {
  const { cause } = error as Error;
  if (error instanceof client.WWWAuthenticateChallengeError) return error.status;
  return cause instanceof Response && !cause.ok ? cause.status : undefined;
}

/** The library wraps the errors of requests and checks, and the innermost one says most. */
function failureOf(error: unknown, sender: string): ApiError {
  if (error instanceof ApiError) return error;
  if (error instanceof client.ResponseBodyError || error instanceof client.AuthorizationResponseError) {
    const cause = error.error === 'invalid_grant' ? '; the code may have been used already, or have expired' : '';
    return loginRefusal(`${sender} says ${saidIn(error)}${cause}`);
  }
  const status = statusIn(error);
  const { cause } = error as Error;
  if (status !== undefined) return loginRefusal(`${sender} responds with HTTP status ${status}`);
  if (cause instanceof Error) return failureOf(cause, sender);
  return loginRefusal(`the response of ${sender} is invalid: ${errorMessage(error)}`);
}
