// Why a read of a cluster does not go on as planned (docs/cluster.md#reads). Every layer names its reason with these words, which users see
// in an explanation and in a metric.
import { AssertionFailure, errorMessage, isBug, reportIfBug, TimbalaError } from '../base/index.ts';

/**
 * The sort of each reason.
 *
 * - `passing`: another attempt of the same read may succeed.
 * - `lasting`: the query takes a dearer way. With `copies_differ`, it does so only for the disputed partitions.
 * - `choice`: another way is better for this query, also in a healthy cluster. It is not counted as a fallback.
 */
export const fallbackSorts = {
  member_failed: 'passing',
  member_slow: 'passing',
  bucket_unavailable: 'passing',
  cluster_changed: 'passing',
  /** The recalled marks of a member no longer hold, also because it has restarted. */
  backlog_changed: 'passing',
  backlog: 'lasting',
  /** These three are as in a voucher (src/cluster/messages.ts). */
  recent_change: 'lasting',
  write_missed: 'lasting',
  write_pending: 'lasting',
  copies_differ: 'lasting',
  no_owner: 'lasting',
  old_member: 'lasting',
  scattered: 'lasting',
  inexact: 'lasting',
  too_large: 'lasting',
  timeout: 'lasting',
  query_error: 'lasting',
  data_unreadable: 'lasting',
  bug: 'lasting',
  all_local: 'choice',
  recent: 'choice',
  few_samples: 'choice',
  long_range: 'choice',
} as const;

export type FallbackReason = keyof typeof fallbackSorts;

export interface Fallback {
  readonly reason: FallbackReason;
  /** The other member that is the cause, if one is. */
  readonly member?: string | undefined;
  /** The message of an error. */
  readonly detail?: string | undefined;
}

/** The outcome of a shortcut that was not taken to its end. Nothing of it may be used. */
export interface Declined {
  readonly kind: 'declined';
  readonly fallback: Fallback;
}

export type Tried<Value> = { readonly kind: 'done'; readonly value: Value } | Declined;

export const declined = (fallback: Fallback): Declined => ({ kind: 'declined', fallback });

/** One read of a query, or several that went alike. */
export interface ReadNote {
  /** `push_down` stands for the requests `push-down` and `aggregate`. `one_owner` says what the vouchers did for the read after it. */
  readonly way: 'samples' | 'labels' | 'one_copy' | 'one_owner' | 'push_down' | 'comparison';
  readonly outcome: 'complete' | 'partial' | 'retried' | 'declined';
  /** Of a complete or partial read, it names a member that was left out. */
  readonly fallback?: Fallback | undefined;
  readonly count: number;
}

const reasonsByCode: readonly (readonly [RegExp, FallbackReason])[] = [
  [/^PROMQL_/, 'query_error'],
  [/^READ_SCATTERED$/, 'scattered'],
  [/^PARTIAL_INEXACT$/, 'inexact'],
  [/^QUERY_TOO_|^(?:READ_TOO_LARGE|FRAGMENT_TOO_LARGE|SAMPLES_NO_ROOM)$/, 'too_large'],
  [/^(?:QUERY_TIMEOUT|QUERY_CANCELLED|READ_CANCELLED|RPC_CLOSED)$/, 'timeout'],
  [/^BUCKET_UNAVAILABLE$/, 'bucket_unavailable'],
  [/^(?:READ_UNSETTLED|READ_NOT_MEMBER|CLUSTER_NOT_JOINED)$/, 'cluster_changed'],
  [/^FRAGMENT_UNKNOWN$/, 'old_member'],
  [/^FRAGMENT_|^DECODE_|^(?:ANSWER_CORRUPT|WANTED_INVALID|ASSERTION_FAILED)$/, 'bug'],
];

/** The reason for an error in a shortcut. It reports an error that no shortcut should meet as a bug. */
export function fallbackOf(error: unknown, member?: string): Fallback {
  const detail = errorMessage(error);
  const code = error instanceof TimbalaError ? (error.fields.causeCode ?? error.code) : 'ASSERTION_FAILED';
  const reason = reasonsByCode.find(([codes]) => codes.test(code))?.[1] ?? 'data_unreadable';
  if (reason === 'bug') reportIfBug(isBug(error) ? error : new AssertionFailure(`a shortcut has failed: ${detail}`));
  return { reason, member, detail };
}

/** The attempts of one read. All rounds of a push-down share these retries, and a comparison that begins again takes one. */
export const readAttemptsMax = 8;
