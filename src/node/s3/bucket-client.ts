// Signs requests to a bucket, and repeats those whose failure may pass. All of them can be repeated without harm.
// Its errors have no `cause` and no key, because they go to logs and status pages.
import { setTimeout as sleep } from 'node:timers/promises';
import { AwsV4Signer } from 'aws4fetch';
import { fallBackTo, minuteMs, reportIfBug, secondMs, TimbalaError } from '../../base/index.ts';
import { type AccessKeys, type ObjectPlace, withFiles } from '../../ports/index.ts';
import { operatorFiles } from '../operator-files.ts';
import { proxyFor, through } from '../outgoing/proxies.ts';
import type { Route } from '../outgoing/request.ts';
import { readTlsFiles } from '../outgoing/tls.ts';
import { type AccessKeySource, accessKeySource } from './access-keys.ts';
import { type AwsVariables, type BucketAddress, bucketAddress } from './bucket-address.ts';
import { type BucketAnswer, type BucketRequest, exchange, type ExchangeDeadlines } from './exchange.ts';
import { type BucketFailure, connectionFailure, listFailure, refusalOf, wrongAnswer } from './failures.ts';

export interface BucketPatience extends ExchangeDeadlines {
  /** One before each further attempt. Up to half of each is left out at random, so that clients spread. */
  readonly pausesMs: readonly number[];
}

/** The pauses outlast a quick restart of the server. An object of 32 MiB needs 20 kB/s. */
const usualPatience: BucketPatience = {
  idleMs: 30 * secondMs,
  wholeMs: 30 * minuteMs,
  pausesMs: [100, 500, 2000, 4000, 8000],
};
const reasonLengthMax = 300;

export interface BucketCall<Result> extends BucketRequest {
  /** For messages: a verb, and the object as the operator names it. */
  readonly action: 'list' | 'read' | 'write' | 'remove';
  readonly object: string;
  /** A status outside 200 to 299 that `read` understands. */
  readonly alsoStatus?: number;
  /** A string says what is wrong with the answer. */
  read(answer: BucketAnswer): { readonly result: Result } | string;
  /** Asked if a repetition is denied. A bucket that replaces no object does so if only the answer of an earlier attempt was lost. */
  earlierOutcome?(): Promise<{ readonly result: Result } | undefined>;
}

interface Secrets {
  readonly keys: AccessKeys;
  readonly route: Route;
}

export class BucketClient {
  readonly address: BucketAddress;
  readonly #keys: AccessKeySource;
  /** Reads the files each time, so that new certificates apply at once. Throws OBJECTS_INVALID. */
  readonly #routeTo: (url: string) => Promise<Route>;
  readonly #patience: BucketPatience;

  private constructor(
    address: BucketAddress,
    keys: AccessKeySource,
    routeTo: (url: string) => Promise<Route>,
    patience: BucketPatience,
  ) {
    this.address = address;
    this.#keys = keys;
    this.#routeTo = routeTo;
    this.#patience = patience;
  }

  /** Checks the settings, and sends nothing to the bucket. */
  static async open(place: ObjectPlace, variables: AwsVariables, patience = usualPatience): Promise<BucketClient> {
    const address = bucketAddress(place, variables);
    const files = { ...place, caFile: place.caFile ?? variables['AWS_CA_BUNDLE'] };
    const routeTo = async (url: string): Promise<Route> => ({
      tls: await withFiles(operatorFiles, ({ readText }) => readTlsFiles(files, 'OBJECTS_INVALID', readText)),
      proxy: proxyFor(new URL(url), {}, variables, 'OBJECTS_INVALID'),
    });
    const keys = await accessKeySource(place, address.region, variables, routeTo);
    const client = new BucketClient(address, keys, routeTo, patience);
    await client.#secrets();
    return client;
  }

  async call<Result>(call: BucketCall<Result>): Promise<Result> {
    for (let attempt = 1, hasOtherKeys = false; ; attempt++) {
      const pauseMs = this.#patience.pausesMs[attempt - 1];
      const secrets = await this.#secrets().catch((error: unknown) => {
        reportIfBug(error);
        // They were good at the start, so a file is probably being replaced.
        if (pauseMs === undefined) throw error;
      });
      if (secrets) {
        const outcome = await this.#attempt(call, secrets);
        if ('result' in outcome) return outcome.result;
        // Only once, because a role gives other keys each time. The refused attempt has had no effect, so it does not count.
        if (outcome.isOfKeys && !hasOtherKeys && (await this.#findsOtherKeys(secrets.keys))) {
          hasOtherKeys = true;
          attempt--;
          continue;
        }
        const isRepetitionDenied = attempt > 1 && outcome.code === 'OBJECTS_DENIED' && !outcome.mayPass;
        const earlier = isRepetitionDenied && (await call.earlierOutcome?.());
        if (earlier) return earlier.result;
        if (!outcome.mayPass || pauseMs === undefined) throw this.#error(call, outcome, secrets, attempt);
      }
      await sleep((pauseMs ?? 0) * (1 - Math.random() / 2));
    }
  }

  /** Keys that were refused may have been rotated. */
  async #findsOtherKeys(refused: AccessKeys): Promise<boolean> {
    this.#keys.forget?.();
    const keys = await this.#keys.read().catch(fallBackTo(refused));
    return keys.accessKeyId !== refused.accessKeyId || keys.secretAccessKey !== refused.secretAccessKey;
  }

  async #secrets(): Promise<Secrets> {
    return { route: await this.#routeTo(this.address.url), keys: await this.#keys.read() };
  }

  async #attempt<Result>(
    call: BucketCall<Result>,
    { keys, route }: Secrets,
  ): Promise<{ readonly result: Result } | BucketFailure> {
    let answer: BucketAnswer;
    try {
      const { method, url, headers = {} } = call;
      const signed = await new AwsV4Signer({
        ...keys,
        method,
        url,
        headers,
        service: 's3',
        region: this.address.region,
      }).sign();
      answer = await exchange({ ...call, headers: Object.fromEntries(signed.headers) }, this.#patience, route);
    } catch (error) {
      reportIfBug(error);
      return connectionFailure(error);
    }
    const isRefused = answer.status >= 300 && answer.status !== call.alsoStatus;
    const outcome = isRefused ? refusalOf(answer, this.address, this.#keys.name) : call.read(answer);
    const judged = typeof outcome === 'string' ? wrongAnswer(outcome) : outcome;
    return call.action === 'list' && 'code' in judged ? listFailure(judged, this.address) : judged;
  }

  #error(
    { action, object }: BucketCall<unknown>,
    failure: BucketFailure,
    { keys, route: { proxy } }: Secrets,
    attemptsCount: number,
  ): TimbalaError {
    if (failure.code === 'OBJECT_NOT_FOUND') return new TimbalaError(failure.code, `${object} does not exist`);
    let { reason } = failure;
    for (const secret of [keys.sessionToken, keys.secretAccessKey, keys.accessKeyId]) {
      if (secret) reason = reason.replaceAll(secret, '<secret>');
    }
    reason = reason.replaceAll(/[\s\p{Cc}]+/gu, ' ').slice(0, reasonLengthMax);
    const attempts = attemptsCount > 1 ? `, after ${attemptsCount} attempts` : '';
    const { origin, hostname } = new URL(this.address.url);
    const direct = proxy && failure.code === 'OBJECTS_FAILED' ? `. For no proxy, add ${hostname} to NO_PROXY` : '';
    return new TimbalaError(
      failure.code,
      `can't ${action} ${object} at ${origin}${through(proxy)}: ${reason}${attempts}; ${failure.remedy}${direct}`,
    );
  }
}
