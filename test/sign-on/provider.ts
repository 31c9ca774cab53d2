// A real OpenID Connect provider on loopback. Any name logs in without a password, and is a member of the groups that it lists
// with commas. As OpenID Connect says, the groups are only at UserInfo.
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { text } from 'node:stream/consumers';
import { type Configuration, Provider } from 'oidc-provider';
import { freePort } from '../support/ports.ts';

export const clientSecret = 'of the test';

const newKey = (kid: string) => ({
  ...generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey.export({ format: 'jwk' }),
  kid,
});

export class TestProvider {
  readonly issuer: string;
  /** Of the access tokens of senders. */
  tokenSeconds = 300;
  issuedCount = 0;
  /** May change the response of the token endpoint, or delay it. */
  onTokens: ((body: Record<string, string>) => unknown) | undefined;
  /** May respond in its place, and then returns true. */
  intercept: ((request: IncomingMessage, response: ServerResponse) => unknown) | undefined;
  readonly #callbackUrl: string;
  readonly #server = createServer((request, response) => void this.#serve(request, response));
  #keys = [newKey('key-0')];
  #provider: Provider;

  private constructor(port: number, callbackUrl: string) {
    this.issuer = `http://127.0.0.1:${port}`;
    this.#callbackUrl = callbackUrl;
    this.#provider = this.#create();
  }

  static async start(callbackUrl = 'http://127.0.0.1/unused'): Promise<TestProvider> {
    const provider = new TestProvider(await freePort(), callbackUrl);
    await provider.resume();
    return provider;
  }

  /** The section `timbala.oidc` for it. */
  settings(more: object = {}): object {
    const grants = [
      { claims: { groups: 'platform' }, roles: ['admin'] },
      { claims: { groups: 'shop' }, roles: ['read'], series: ['{namespace="shop"}'] },
      { claims: { client_id: 'sender' }, roles: ['write'] },
    ];
    return { issuer: this.issuer, audiences: ['timbala'], grants, ...more };
  }

  /** An access token of the client `sender`. */
  async senderToken(audience = 'timbala'): Promise<string> {
    const form = {
      grant_type: 'client_credentials',
      client_id: 'sender',
      client_secret: clientSecret,
      resource: `urn:${audience}`,
    };
    const response = await fetch(`${this.issuer}/token`, { method: 'POST', body: new URLSearchParams(form) });
    return ((await response.json()) as { access_token: string }).access_token;
  }

  /** It signs with a new key at once, and still publishes the one before. */
  rotate(): void {
    this.#keys = [newKey(`key-${this.issuedCount + 1}`), ...this.#keys.slice(0, 1)];
    this.#provider = this.#create();
  }

  async resume(): Promise<void> {
    await once(this.#server.listen(Number(new URL(this.issuer).port), '127.0.0.1'), 'listening');
  }

  stop(): void {
    this.#server.close().closeAllConnections();
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    if (await this.intercept?.(request, response)) return;
    if (!request.url?.startsWith('/interaction/')) return this.#provider.callback()(request, response);
    if (request.method === 'GET')
      return void response
        .setHeader('content-type', 'text/html')
        .end('<form method="post"><label>Account <input name="account"></label></form>');
    const accountId = new URLSearchParams(await text(request)).get('account');
    const denial = { error: 'access_denied', error_description: '<b>No</b>' };
    return this.#provider.interactionFinished(request, response, accountId ? { login: { accountId } } : denial);
  }

  #create(): Provider {
    const common = { client_secret: clientSecret, token_endpoint_auth_method: 'client_secret_post' } as const;
    const configuration: Configuration = {
      jwks: { keys: this.#keys },
      cookies: { keys: ['of the test'] },
      clients: [
        { ...common, client_id: 'browser', redirect_uris: [this.#callbackUrl] },
        { ...common, client_id: 'sender', grant_types: ['client_credentials'], response_types: [], redirect_uris: [] },
      ],
      pkce: { required: () => true },
      claims: { profile: ['preferred_username', 'groups'], email: ['email'] },
      findAccount: (_, accountId) => ({
        accountId,
        claims: () => ({ sub: accountId, preferred_username: `Head of ${accountId}`, groups: accountId.split(',') }),
      }),
      // Nobody is asked for consent.
      async loadExistingGrant({ oidc }) {
        const grant = new oidc.provider.Grant({ clientId: oidc.client?.clientId, accountId: oidc.session?.accountId });
        grant.addOIDCScope('openid profile email');
        await grant.save();
        return grant;
      },
      ttl: {
        ClientCredentials: () => this.tokenSeconds,
        AccessToken: 300,
        IdToken: 86_400,
        Interaction: 600,
        Session: 600,
        Grant: 600,
      },
      features: {
        devInteractions: { enabled: false },
        clientCredentials: { enabled: true },
        resourceIndicators: {
          defaultResource: (_, { clientId }) => (clientId === 'sender' ? 'urn:timbala' : undefined) as string,
          getResourceServerInfo: (_, resource) => ({
            scope: '',
            audience: resource.slice('urn:'.length),
            accessTokenFormat: 'jwt',
          }),
        },
      },
    };
    const provider = new Provider(this.issuer, configuration);
    provider.use(async (context, next) => {
      await next();
      if (context.path !== '/token') return;
      this.issuedCount++;
      await this.onTokens?.(context.body as Record<string, string>);
    });
    return provider;
  }
}
