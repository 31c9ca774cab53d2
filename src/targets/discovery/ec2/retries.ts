// What a refusal of AWS means, and how often a request is repeated. EC2 throttles all clients of an account together, so a list of many
// pages would seldom end if one refusal failed it.
import { hasCode, reportIfBug, secondMs } from '../../../base/index.ts';
import { sleepUnlessAborted } from '../../../ports/index.ts';
import { StatusError } from '../../client/job-client.ts';
import type { SourcePorts } from '../source.ts';

const throttlingCodes = /Throttl|RequestLimitExceeded|TooManyRequests/;
/** The pauses add up to less than a minute for a throttled request, and to less than four seconds for a server that fails. */
const repeatsMax = { throttled: 8, failed: 4 };
const firstPauseMs = secondMs / 4;
const pauseMsMax = 20 * secondMs;

/** It has only the code that AWS gives it, because AWS's message may quote a key. */
export class AwsRefusal extends Error {
  /** `denied`: the same request would be refused again, for its keys or its content. */
  readonly kind: 'throttled' | 'failed' | 'denied';
  readonly retryAfterMs: number;

  constructor(action: string, status: number, body: string, retryAfter: string | undefined) {
    const [, code = 'an error'] = /<Code>([\w.]{1,100})</.exec(body) ?? [];
    const isThrottled = status === 429 || throttlingCodes.test(code);
    const { message, retryAfterMs } = new StatusError(status, retryAfter);
    const remedy = 'the account makes too many requests; raise refresh_interval, or set filters';
    super(`${action} fails with ${code}: ${isThrottled ? remedy : message}`);
    this.kind = isThrottled ? 'throttled' : status >= 500 && status !== 501 ? 'failed' : 'denied';
    this.retryAfterMs = retryAfterMs;
  }
}

const kindOf = (error: unknown): AwsRefusal['kind'] =>
  error instanceof AwsRefusal ? error.kind : hasCode(error, 'HTTP_NOT_SENT') ? 'failed' : 'denied';

/** Whether the same request may succeed later, with the same keys. */
export const mayPass = (error: unknown): boolean => kindOf(error) !== 'denied';

/** Throws the error of the last attempt, or the reason of `stop`. */
export async function withRetries<Result>(
  attempt: () => Promise<Result>,
  stop: AbortSignal,
  { clock, random }: Pick<SourcePorts, 'clock' | 'random'>,
): Promise<Result> {
  const repeats = { throttled: 0, failed: 0 };
  for (;;) {
    stop.throwIfAborted();
    try {
      return await attempt();
    } catch (error) {
      reportIfBug(error);
      const kind = kindOf(error);
      if (kind === 'denied' || repeats[kind] === repeatsMax[kind]) throw error;
      // Members that were refused together must not come back together.
      const pauseMs = firstPauseMs * 2 ** repeats[kind]++ * (1 - random.float() / 2);
      const askedMs = error instanceof AwsRefusal ? error.retryAfterMs : 0;
      await sleepUnlessAborted(clock, Math.min(pauseMsMax, Math.max(pauseMs, askedMs)), stop);
    }
  }
}
