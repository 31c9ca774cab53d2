// The two steps of the authorization code flow with PKCE. This file is loaded at the first login of a browser.
import * as client from 'openid-client';
import { ApiError } from '../../../api/index.ts';
import { errorMessage, hasCode } from '../../../base/index.ts';
import { isSafeUrl, type LoginClient } from '../oidc-config.ts';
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

/** Exchanges the code in the query of the callback. Returns the ID token, whose signature is not verified yet. Throws ApiError. */
export async function endFlow(
  options: FlowOptions,
  queryText: string,
  { state, nonce, verifier }: LoginSecrets,
): Promise<string> {
  const configuration = await configurationOf(options);
  const url = Object.assign(new URL(options.callbackUrl), { search: queryText });
  const checks = { expectedState: state, expectedNonce: nonce, pkceCodeVerifier: verifier, idTokenExpected: true };
  try {
    return (await client.authorizationCodeGrant(configuration, url, checks)).id_token ?? '';
  } catch (error) {
    throw failureOf(error);
  }
}

async function configurationOf({ provider, login, http }: FlowOptions): Promise<client.Configuration> {
  if (!provider.facts) await provider.demand(() => true);
  const discovery = provider.facts?.discovery;
  if (!discovery) throw providerUnavailable('the provider has not responded to this node yet');
  for (const name of ['authorization_endpoint', 'token_endpoint'])
    if (!isSafeUrl(discovery[name])) throw loginRefusal(`the ${name} of the provider is not a URL with https://`);
  const configuration = new client.Configuration(discovery as client.ServerMetadata, login.id, {
    client_secret: login.secret,
    [client.clockTolerance]: clockSkewSeconds,
  });
  // The endpoints were checked above, where loopback is allowed.
  client.allowInsecureRequests(configuration);
  configuration[client.customFetch] = async (url, { headers: { 'content-type': type = '', ...headers }, body }) => {
    const options = { ...provider.connection, headers, bodyLengthMax: providerBytesMax };
    const answer = await http.post(url, type, (body as URLSearchParams).toString(), providerWaitMs, options);
    return new Response(answer.body, answer);
  };
  return configuration;
}

const remedies: Readonly<Record<string, string>> = {
  invalid_client: '; check client_id and the secret, and register the client for client_secret_post',
  invalid_grant: '; the code may have been used already, or have expired',
};

/** The library wraps the errors of requests and checks, and the innermost one says most. */
function failureOf(error: unknown): ApiError {
  if (error instanceof client.ResponseBodyError || error instanceof client.AuthorizationResponseError) {
    const said = [error.error, error.error_description].filter(Boolean).join(': ').slice(0, 300);
    return loginRefusal(
      `the provider says ${JSON.stringify(said)}${Object.hasOwn(remedies, error.error) ? remedies[error.error] : ''}`,
    );
  }
  if (error instanceof client.WWWAuthenticateChallengeError)
    return loginRefusal(`the provider refuses this node${remedies['invalid_client']}`);
  if (hasCode(error, 'HTTP_NOT_SENT'))
    return new ApiError('unavailable', `PROVIDER_UNAVAILABLE: ${errorMessage(error)}`);
  const { cause } = error as Error;
  if (cause instanceof Error) return failureOf(cause);
  return loginRefusal(`the response of the provider is invalid: ${errorMessage(error)}`);
}
