// The discovery document and the keys of the OpenID Connect provider. The last good ones stay in use for as long as it is away, so an
// outage stops only those with a new key. Nothing but a token with an unknown key, or a login, waits for a fetch.
import { createLocalJWKSet, type JSONWebKeySet } from 'jose';
import { errorText, mib, minuteMs, reportIfBug, secondMs, utf8Text } from '../../base/index.ts';
import type { Clock, HttpClient, HttpClientAnswer, Log, StreamingClient, Timer } from '../../ports/index.ts';
import { isSafeUrl, type OidcSettings } from '../oidc-config.ts';

const refreshMs = 5 * minuteMs;
/** Anybody can send a token with an unknown key, so such fetches keep this distance. */
const demandGapMs = 10 * secondMs;
export const providerWaitMs = 5 * secondMs;
export const providerBytesMax = mib;

export interface ProviderPorts {
  readonly clock: Clock;
  readonly log: Log;
  readonly client: HttpClient & StreamingClient;
}

export interface ProviderFacts {
  readonly discovery: Readonly<Record<string, unknown>>;
  /** It is the same object for as long as the keys are the same. */
  readonly keys: ReturnType<typeof createLocalJWKSet>;
}

export class Provider {
  readonly issuer: string;
  connection: OidcSettings['connection'];
  /** Undefined until the first fetch has succeeded. */
  facts: ProviderFacts | undefined;
  /** Why the last fetch has failed. Undefined if it has not. */
  failure: string | undefined;
  readonly #ports: ProviderPorts;
  readonly #closed = new AbortController();
  #keysText = '';
  #fetching: Promise<boolean> | undefined;
  #demandedMs = -Infinity;
  #timer: Timer | undefined;

  constructor({ issuer, connection }: OidcSettings, ports: ProviderPorts) {
    this.issuer = issuer;
    this.connection = connection;
    this.#ports = ports;
    void this.#fetch();
  }

  /**
   * Tries to get newer facts until `suffice` holds. Resolves with false if that is not possible now. With true, they either suffice, or
   * are what the provider has said after this call began.
   */
  async demand(suffice: (facts: ProviderFacts) => boolean | Promise<boolean>): Promise<boolean> {
    const running = this.#fetching;
    // A provider that has just failed is not awaited a second time.
    if (running && !(await running)) return false;
    const { facts } = this;
    // The fetch of another caller may begin and end while `suffice` verifies a signature.
    if ((facts && (await suffice(facts))) || this.facts !== facts) return true;
    const nowMs = this.#ports.clock.monotonicMs();
    if (nowMs < this.#demandedMs + demandGapMs) return this.#fetching ?? false;
    this.#demandedMs = nowMs;
    return this.#fetch();
  }

  /** After a reload. The new settings may end a failure. */
  connectBy(connection: OidcSettings['connection']): void {
    this.connection = connection;
    if (this.failure !== undefined) void this.#fetch();
  }

  close(): void {
    this.#timer?.cancel();
    this.#closed.abort(new Error('the provider is no longer used'));
  }

  /** Never rejects. */
  #fetch(): Promise<boolean> {
    this.#timer?.cancel();
    return (this.#fetching ??= this.#tryFetch().finally(() => {
      this.#fetching = undefined;
      if (!this.#closed.signal.aborted) this.#timer = this.#ports.clock.setTimer(refreshMs, () => void this.#fetch());
    }));
  }

  async #tryFetch(): Promise<boolean> {
    const { log } = this.#ports;
    const { issuer, failure: before } = this;
    const isNews = this.facts === undefined || before !== undefined;
    try {
      this.facts = await this.#fetchFacts();
      this.failure = undefined;
      if (isNews) log.info('oidc-keys-read', { issuer });
      return true;
    } catch (error) {
      reportIfBug(error);
      const reason = (this.failure = errorText(error));
      const consequence = this.facts
        ? 'the previous keys stay in use'
        : 'its tokens get 503, and its users cannot log in';
      if (reason !== before && !this.#closed.signal.aborted)
        log.warn('oidc-keys-not-read', { issuer, reason, consequence });
      return false;
    }
  }

  async #fetchFacts(): Promise<ProviderFacts> {
    const discovery = await this.#getJson(
      `${this.issuer.replace(/\/$/, '')}/.well-known/openid-configuration`,
      'application/json',
    );
    const { issuer, jwks_uri: keysUrl } = discovery;
    if (issuer !== this.issuer)
      throw new Error(`the provider calls itself ${JSON.stringify(issuer)}; timbala.oidc.issuer must be exactly that`);
    if (!isSafeUrl(keysUrl)) throw new Error('the jwks_uri of the provider is not a URL with https://');
    // Kubernetes serves its keys only in the type of RFC 7517.
    const keySet = await this.#getJson(keysUrl, 'application/json, application/jwk-set+json');
    if (!Array.isArray(keySet['keys']) || keySet['keys'].length === 0) throw new Error(`${keysUrl} lists no keys`);
    const text = JSON.stringify(keySet);
    const keys =
      this.facts && text === this.#keysText ? this.facts.keys : createLocalJWKSet(keySet as unknown as JSONWebKeySet);
    this.#keysText = text;
    return { discovery, keys };
  }

  async #getJson(url: string, accept: string): Promise<Record<string, unknown>> {
    try {
      const { status, body } = await this.get(url, { accept });
      if (status === 200) return { ...(JSON.parse(body) as object) };
      throw new Error(`HTTP status ${status}${statusAdvice(status)}`);
    } catch (cause) {
      reportIfBug(cause);
      throw new Error(`${url}: ${cause instanceof SyntaxError ? 'the response is not JSON' : errorText(cause)}`, {
        cause,
      });
    }
  }

  /** The response has only the headers that OAuth gives a meaning. Throws if it is late, incomplete or too large. */
  async get(url: string, headers: Readonly<Record<string, string>>): Promise<HttpClientAnswer> {
    const { client, clock } = this.#ports;
    const late = new AbortController();
    const timer = clock.setTimer(providerWaitMs, () =>
      late.abort(new Error('no complete response within five seconds')),
    );
    const pieces: Uint8Array[] = [];
    let head = { status: 0, headers: {} };
    let sizeBytes = 0;
    try {
      await client.get(
        new URL(url),
        { ...this.connection, headers },
        AbortSignal.any([this.#closed.signal, late.signal]),
        {
          onHead(status, header) {
            const given = ['content-type', 'www-authenticate'].filter((name) => header(name));
            head = { status, headers: Object.fromEntries(given.map((name) => [name, header(name)])) };
            return true;
          },
          onData(piece) {
            if ((sizeBytes += piece.length) > providerBytesMax) throw new Error('the response has more than 1 MiB');
            pieces.push(piece);
          },
        },
      );
      return { ...head, body: utf8Text(Buffer.concat(pieces)) };
    } finally {
      timer.cancel();
    }
  }
}

function statusAdvice(status: number): string {
  if (status === 401 || status === 403)
    return '; the provider must serve this without a login, or for the certificate in tls_config';
  return status >= 300 && status < 400 ? '; redirects are not followed' : '';
}
