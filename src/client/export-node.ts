// The requests of `timbala export` to a running node. They are repeated while the node is busy or restarts.
import { minuteMs, secondMs, TimbalaError } from '../base/index.ts';
import { exportFramesType, type ExportNode } from '../export/index.ts';
import type { IncomingAnswer, OutgoingRequest } from '../node/index.ts';
import { type Clock, sleep } from '../ports/index.ts';
import {
  answerFailure,
  type AskedNode,
  codedErrorIn,
  connectionFailure,
  errorIn,
  failureText,
  type RequestFailure,
  requestNode,
} from './asked-node.ts';

const patienceMs = 5 * minuteMs;
const retryAfterMs = 2 * secondMs;
/** What a node of 0.10.0 answers, or a proxy that passes on only the routes of such a node. */
const withoutRoute = [403, 404, 405];

export interface ExportAsking {
  readonly clock: Clock;
  /** If true, samples may be missing. Otherwise, missing samples are an error. Undefined: the command has no such flag. */
  readonly isPartial?: boolean;
  /** Reports why samples may be missing. May be called several times with the same text. */
  readonly warn: (warning: string) => void;
}

function unanswerable(body: string): TimbalaError {
  const coded = codedErrorIn(422, body);
  return coded?.code === 'EXPORT_INCOMPLETE' ? coded : new TimbalaError('EXPORT_TOO_LARGE', errorIn(body));
}

/** Throws EXPORT_INCOMPLETE, EXPORT_REFUSED, EXPORT_TOO_LARGE. */
export function exportNodeAt(node: AskedNode, { clock, isPartial, warn }: ExportAsking): ExportNode {
  // An error before the first samples is most likely permanent.
  let hasGivenSamples = false;
  const ask = async <Answer>(
    path: string,
    init: OutgoingRequest,
    take: (response: IncomingAnswer) => Promise<Answer>,
    alsoTaken: readonly number[] = [],
  ): Promise<Answer> => {
    const endMs = clock.monotonicMs() + patienceMs;
    for (;;) {
      let failure: RequestFailure;
      try {
        const response = await requestNode(node, `/api/v1/${path}`, init);
        if (response.ok || alsoTaken.includes(response.status)) return await take(response);
        const body = await response.text();
        if (response.status === 422) throw unanswerable(body);
        if (response.status < 500) throw refused(answerFailure(node, response.status, body, 'read'));
        const reason = errorIn(body);
        const isIncomplete = reason.startsWith('READ_INCOMPLETE');
        failure = {
          reason,
          remedy: isIncomplete && isPartial === false ? 'to export the available samples, add --partial' : undefined,
        };
      } catch (cause) {
        if (cause instanceof TimbalaError) throw cause;
        failure = connectionFailure(cause);
      }
      if (!hasGivenSamples || clock.monotonicMs() > endMs) throw refused(failure);
      await sleep(clock, retryAfterMs);
    }
  };
  const refused = (failure: RequestFailure): TimbalaError =>
    new TimbalaError('EXPORT_REFUSED', `${node.url}: ${failureText(node, failure)}`);
  return {
    ask: async (path, form) => {
      form.set('partial_response', String(isPartial ?? false));
      const { data, warnings = [] } = await ask(
        `${path}?${form.toString()}`,
        {},
        async (response) =>
          JSON.parse(await response.text()) as { readonly data: unknown; readonly warnings?: readonly string[] },
      );
      // With a limit, the warnings also say that there are more results.
      if (!form.has('limit')) for (const warning of warnings) warn(warning);
      return data;
    },
    stream: async (body) => {
      const headers = { 'content-type': 'application/x-protobuf', 'content-encoding': 'snappy' };
      const init = { method: 'POST', headers, body };
      const answer = await ask(`read?partial_response=${isPartial ?? false}`, init, async (response) => response.body);
      hasGivenSamples = true;
      return answer;
    },
    lines: (form) => {
      form.set('partial_response', String(isPartial ?? false));
      const headers = { 'content-type': 'application/x-www-form-urlencoded', accept: exportFramesType };
      const take = async (response: IncomingAnswer) => {
        if (response.headers.get('content-type') !== exportFramesType) return void (await response.bytes());
        hasGivenSamples = true;
        return response.body;
      };
      return ask('export', { method: 'POST', headers, body: Buffer.from(form.toString()) }, take, withoutRoute);
    },
  };
}
