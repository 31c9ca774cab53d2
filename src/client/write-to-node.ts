// Sends write requests to a running node, and repeats them while it is busy or restarts. An import also reads, because
// only that shows whether a stored value wins over one of its own.
import { hasCode, minuteMs, secondMs, TimbalaError } from '../base/index.ts';
import { type ClosedPast, Labels, type HalfOpenRange, type Rejection } from '../model/index.ts';
import { type Clock, sleep } from '../ports/index.ts';
import { importFlagsHeader, type ReadMatcher, reasonsHeader, skippedHeader, skippedIn } from '../wire/index.ts';
import {
  answerFailure,
  type AskedNode,
  failureText,
  jsonIn,
  type NodeAnswer,
  type NodeRequest,
  type RequestFailure,
  tryNode,
} from './asked-node.ts';

/** How long to repeat a request while the node is busy or restarts. */
const patienceMs = 10 * minuteMs;
const retryAfterMs = 2 * secondMs;
/** A request without series, as a snappy block. */
const emptyRequest = Uint8Array.of(0);

/** What a member says to a write after `timbala cluster decommission` or `remove`. It would say so for ever. */
const hasLeft = /WRITE_UNAVAILABLE: \S+ is (?:left|removed)\b/;

const unreadable = 'the import may not read here, so it could not tell whether a stored value wins over one of its own';
const readRemedy =
  'it needs the role read too (timbala token create NAME --role=import,read), and a proxy must pass this path';

interface WriteFailure extends RequestFailure {
  /** Undefined: there was no answer. */
  readonly status?: number;
}

/** What a node tells an import before it begins. */
export interface WriteConditions {
  /** The time that is closed for this user. */
  readonly closed: ClosedPast | undefined;
  /** Undefined from a node of 0.10.0. */
  readonly flags: Readonly<Record<string, string>> | undefined;
}

/** Checks that the node lets this user write and read. Throws IMPORT_REFUSED. */
export async function demandNode(node: AskedNode, clock: Clock): Promise<WriteConditions> {
  let headers: NodeAnswer['headers'] = new Headers();
  const ask = () => tryWrite(node, emptyRequest, 1, (told) => (headers = told));
  const failure = await ask();
  if (!Array.isArray(failure)) {
    // A node that is busy gives a code. A proxy that reaches no node gives none.
    if (!/^503 [A-Z_]+: /.test(failure.reason))
      throw new TimbalaError('IMPORT_REFUSED', `${node.url}: ${failureText(node, failure)}`);
    await repeating(`${node.url}/api/v1/write`, clock, [], ask);
  }
  await readFromNode(node, emptyRequest, clock);
  const told = <Value>(name: string): Value | undefined => jsonIn<Value>(headers.get(name) ?? '') ?? undefined;
  return { closed: told('x-timbala-closed-past'), flags: told(importFlagsHeader) };
}

/** Returns what the node has not stored. Throws IMPORT_REFUSED and HTTP_BODY_TOO_LARGE. */
export function writeToNode(node: AskedNode, body: Uint8Array, clock: Clock, version: 1 | 2 = 1): Promise<Rejection[]> {
  return repeating(`${node.url}/api/v1/write`, clock, [413], () => tryWrite(node, body, version));
}

/** The response of remote read. Throws the same errors. */
export function readFromNode(node: AskedNode, body: Uint8Array, clock: Clock): Promise<Uint8Array> {
  const type = 'application/x-protobuf';
  const request = { headers: { 'content-type': type, 'content-encoding': 'snappy' }, body };
  return reading(node, '/api/v1/read', request, type, clock);
}

/** The series that match one of the selectors at any time, as queries show them. Otherwise like `readFromNode`. */
export async function listSeries(node: AskedNode, selectors: readonly string[], clock: Clock): Promise<Labels[]> {
  const form = new URLSearchParams(selectors.map((selector): [string, string] => ['match[]', selector]));
  try {
    const response = await reading(node, '/api/v1/series', posted(form), 'application/json', clock);
    return (JSON.parse(response.toString()) as { data: Record<string, string>[] }).data.map(Labels.of);
  } catch (error) {
    if (!hasCode(error, 'HTTP_BODY_TOO_LARGE') || selectors.length === 1) throw error;
    const half = selectors.length >> 1;
    const first = await listSeries(node, selectors.slice(0, half), clock);
    return [...first, ...(await listSeries(node, selectors.slice(half), clock))];
  }
}

/** The floats of an instant vector. Otherwise like `readFromNode`. */
export async function queryNode(
  node: AskedNode,
  query: string,
  timeMs: number,
  clock: Clock,
): Promise<{ readonly labels: Labels; readonly value: number }[]> {
  const form = new URLSearchParams({ query, time: String(timeMs / secondMs) });
  const response = await reading(node, '/api/v1/query', posted(form), 'application/json', clock);
  type Row = { readonly metric: Record<string, string>; readonly value: readonly [number, string] };
  const { result } = (JSON.parse(response.toString()) as { data: { result: Row[] } }).data;
  return result.map(({ metric, value }) => ({ labels: Labels.of(metric), value: Number(value[1]) }));
}

const posted = (form: URLSearchParams): NodeRequest => ({
  headers: { 'content-type': 'application/x-www-form-urlencoded' },
  body: Buffer.from(`${form}`),
});

/** True only if the node says so, without a warning. Every failure is left to the reads that follow. */
export async function isEmptyAtNode(
  node: AskedNode,
  matchers: readonly ReadMatcher[],
  { startMs, endMs }: HalfOpenRange,
): Promise<boolean> {
  const texts = matchers.map(({ name, operator, value }) => JSON.stringify(name) + operator + JSON.stringify(value));
  const start = String(startMs / secondMs);
  const end = String((endMs - 1) / secondMs);
  const form = new URLSearchParams({ 'match[]': `{${texts.join()}}`, start, end, limit: '1' });
  const answer = await tryNode(node, `/api/v1/series?${form}`, {});
  return !('reason' in answer) && answer.body.toString() === '{"status":"success","data":[]}';
}

async function reading(
  node: AskedNode,
  path: string,
  request: NodeRequest,
  responseType: string,
  clock: Clock,
): Promise<Buffer> {
  const tryRead = async (): Promise<Buffer[] | WriteFailure> => {
    const answer = await tryNode(node, `${path}?partial_response=true`, { method: 'POST', ...request });
    if ('reason' in answer) return answer;
    const { status } = answer;
    if (status === 200 && answer.headers.get('content-type')?.startsWith(responseType)) return [answer.body];
    if (status < 400 || [401, 403, 404, 405].includes(status))
      return { status, reason: `${status}: ${unreadable}`, remedy: readRemedy };
    const failure = { status, ...answerFailure(node, status, answer.body.toString(), 'read') };
    if (!failure.reason.includes('READ_NOT_MEMBER')) return failure;
    // Only a write tells a member that has left from one that is starting.
    const written = await tryWrite(node, emptyRequest, 1);
    return Array.isArray(written) ? failure : written;
  };
  // A node gives 400 for a request that is too large, and 422 for a response.
  const [response] = await repeating(node.url + path, clock, [400, 413, 422], tryRead);
  return response as Buffer;
}

/** `tooLarge`: the statuses after which the caller should ask for less. */
async function repeating<Item>(
  place: string,
  clock: Clock,
  tooLarge: readonly (number | undefined)[],
  attempt: () => Promise<Item[] | WriteFailure>,
): Promise<Item[]> {
  const endMs = clock.monotonicMs() + patienceMs;
  for (;;) {
    const failure = await attempt();
    if (Array.isArray(failure)) return failure;
    const { status, reason } = failure;
    const remedy = hasLeft.test(reason)
      ? 'this member has left its cluster, so name another with --http-addr'
      : failure.remedy;
    const isTemporary =
      status === undefined ? remedy === undefined : (status >= 500 || status === 429) && !hasLeft.test(reason);
    if (!isTemporary || clock.monotonicMs() > endMs) {
      const text = remedy === undefined ? reason : `${reason}; ${remedy}`;
      throw new TimbalaError(tooLarge.includes(status) ? 'HTTP_BODY_TOO_LARGE' : 'IMPORT_REFUSED', `${place}: ${text}`);
    }
    await sleep(clock, retryAfterMs);
  }
}

async function tryWrite(
  node: AskedNode,
  body: Uint8Array,
  version: 1 | 2,
  onHeaders?: (headers: NodeAnswer['headers']) => void,
): Promise<Rejection[] | WriteFailure> {
  const headers = {
    'content-type': `application/x-protobuf${version === 2 ? ';proto=io.prometheus.write.v2.Request' : ''}`,
    'content-encoding': 'snappy',
    'x-prometheus-remote-write-version': version === 2 ? '2.0.0' : '0.1.0',
    [reasonsHeader]: 'true',
  };
  const answer = await tryNode(node, '/api/v1/write', { method: 'POST', headers, body });
  if ('reason' in answer) return answer;
  const { status, ok } = answer;
  onHeaders?.(answer.headers);
  const text = answer.body.toString();
  const skipped = skippedIn(status, answer.headers.get(skippedHeader), text);
  if (skipped) return skipped;
  // 200 alone is no success: the log-in page of a proxy has it.
  if (status === 204) return [];
  return { status, ...answerFailure(node, status, ok ? "is not a Timbala node's response to a write" : text, 'write') };
}
