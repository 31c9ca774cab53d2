// The token of a job that uses OAuth 2, with the grant for clients (RFC 6749, 4.4). All its targets share one. It stays in use until
// it expires or there is a new one, so neither a target that refuses it nor an issuer that fails takes other targets down.
import { composeText, errorFields, hourMs, maskedUrl, minuteMs, reportIfBug, secondMs } from '../../base/index.ts';
import type { ClientOptions, Clock, HttpClient, HttpClientAnswer } from '../../ports/index.ts';
import type { ClientSettings } from '../client-settings.ts';
import type { LogInSettings } from '../log-in.ts';

type Given = NonNullable<LogInSettings['oauth2']>;
type Fields = Readonly<Record<string, unknown>>;

export interface TokenPorts {
  readonly client: HttpClient;
  readonly clock: Clock;
  readonly userAgent: string;
  /** Reads the files that the settings name. */
  read(): Promise<{ readonly secret: string; readonly settings: ClientSettings }>;
}

/** Also how long a request that has failed stands for further ones. */
const timeoutMs = 10 * secondMs;
/** Between renewals that 401 causes. The pause doubles, because one target may refuse every token. */
const pauseMsMin = minuteMs;
const pauseMsMax = hourMs;
const redirectsMax = 10;
const reasonLengthMax = 200;

const isSuccess = ({ status }: HttpClientAnswer): boolean => status >= 200 && status < 300;

/** Older issuers respond in the encoding of forms. */
function fieldsOf({ body }: HttpClientAnswer): Fields {
  try {
    return Object(JSON.parse(body));
  } catch {
    return Object.fromEntries(new URLSearchParams(body.trim()));
  }
}

/** All times are monotonic. */
export class SharedToken {
  readonly #given: Given;
  readonly #ports: TokenPorts;
  #token: { readonly header: string; readonly endMs: number; readonly renewMs: number } | undefined;
  /** The last one. `endMs` is infinite while it runs. */
  #request: { readonly header: Promise<string>; endMs: number } | undefined;
  readonly #refusals = { lastMs: -Infinity, pauseMs: 0, nextRenewalMs: -Infinity };
  /** Issuers want the secret either in a header or in the form (RFC 6749, 2.3.1). The way that has worked is tried first. */
  #isSecretInForm = false;

  constructor(given: Given, ports: TokenPorts) {
    this.#given = given;
    this.#ports = ports;
  }

  /** For `Authorization`. Waits only if there is no valid token. */
  async header(): Promise<string> {
    const nowMs = this.#ports.clock.monotonicMs();
    const token = this.#token;
    if (!token || nowMs >= token.endMs) return await this.#renew();
    if (nowMs >= token.renewMs) this.#renew().catch(reportIfBug);
    return token.header;
  }

  /** A server has responded to this header with 401. The token may have been revoked. */
  noteRefusal(header: string): void {
    const nowMs = this.#ports.clock.monotonicMs();
    const refusals = this.#refusals;
    if (nowMs - refusals.lastMs > pauseMsMax) refusals.pauseMs = 0;
    refusals.lastMs = nowMs;
    if (header !== this.#token?.header || nowMs < refusals.nextRenewalMs) return;
    refusals.pauseMs = Math.min(pauseMsMax, Math.max(pauseMsMin, 2 * refusals.pauseMs));
    refusals.nextRenewalMs = nowMs + refusals.pauseMs;
    this.#renew().catch(reportIfBug);
  }

  #renew(): Promise<string> {
    const { clock } = this.#ports;
    const startMs = clock.monotonicMs();
    if (this.#request && startMs < this.#request.endMs) return this.#request.header;
    const take = (fields: Fields): string => {
      const header = `Bearer ${String(fields['access_token'])}`;
      const lifeMs = secondMs * (Number(fields['expires_in']) || Infinity);
      const renewMs = startMs + 0.9 * lifeMs;
      this.#token = { header, renewMs, endMs: Math.max(renewMs, startMs + lifeMs - timeoutMs) };
      request.endMs = startMs;
      return header;
    };
    const fail = (cause: unknown): never => {
      reportIfBug(cause);
      request.endMs = startMs + timeoutMs;
      const place = `no token from ${maskedUrl(this.#given.token_url)}`;
      throw new Error(composeText({ ...errorFields(cause), place }), { cause });
    };
    const request = { header: this.#fetch().then(take, fail), endMs: Infinity };
    return (this.#request = request).header;
  }

  /** The result has `access_token`. */
  async #fetch(): Promise<Fields> {
    const { client_id: id, scopes, endpoint_params: parameters } = this.#given;
    const { secret, settings } = await this.#ports.read();
    const ask = (isSecretInForm: boolean): Promise<HttpClientAnswer> => {
      const form = new URLSearchParams({
        grant_type: 'client_credentials',
        ...(scopes.length > 0 && { scope: scopes.join(' ') }),
        ...Object.fromEntries(parameters),
        ...(isSecretInForm && { client_id: id, client_secret: secret }),
      });
      const headers = {
        accept: 'application/json',
        'user-agent': this.#ports.userAgent,
        ...settings.headers,
        ...(!isSecretInForm && { authorization: `Basic ${btoa([id, secret].map(encodeURIComponent).join(':'))}` }),
      };
      return this.#post(String(form), { ...settings, headers });
    };
    const answers: HttpClientAnswer[] = [];
    for (const isSecretInForm of [this.#isSecretInForm, !this.#isSecretInForm]) {
      const answer = await ask(isSecretInForm);
      const fields = fieldsOf(answer);
      answers.push(answer);
      if (!isSuccess(answer) || typeof fields['access_token'] !== 'string' || fields['access_token'] === '') continue;
      this.#isSecretInForm = isSecretInForm;
      return fields;
    }
    // The way that the issuer does not know gets one of these errors, which would hide the real reason.
    const isVague = (answer: HttpClientAnswer): boolean =>
      [undefined, 'invalid_client', 'invalid_request'].some((error) => error === fieldsOf(answer)['error']);
    throw refusalOf(
      answers.reduce((best, answer) => (isVague(best) ? answer : best)),
      secret,
    );
  }

  async #post(form: string, options: ClientOptions): Promise<HttpClientAnswer> {
    for (let url = new URL(this.#given.token_url), count = 0; ; count++) {
      const answer = await this.#ports.client.post(
        url.href,
        'application/x-www-form-urlencoded',
        form,
        timeoutMs,
        options,
      );
      const { location } = answer.headers;
      // Other redirects would lose the form.
      if (![307, 308].includes(answer.status) || location === undefined || count === redirectsMax) return answer;
      const next = URL.parse(location, url.href);
      if (next?.hostname !== url.hostname || ![url.protocol, 'https:'].includes(next.protocol))
        throw new Error('it redirects to another host, or away from HTTPS; write the final address into token_url');
      url = next;
    }
  }
}

function refusalOf(answer: HttpClientAnswer, secret: string): Error {
  const { error, error_description: description } = fieldsOf(answer);
  const given = [error, description].filter((text) => typeof text === 'string').join(': ');
  const reason = (secret ? given.replaceAll(secret, '<secret>') : given).replaceAll(/[\s\p{Cc}]+/gu, ' ');
  const what = isSuccess(answer) ? 'the response has no access_token' : `server returned HTTP status ${answer.status}`;
  return new Error(`${what}${reason && ` (${reason.slice(0, reasonLengthMax)})`}; check the settings of oauth2`);
}
