// Sends the calls of backups to a running node over HTTP.
import { RunningStore } from '../backup/index.ts';
import { TimbalaError } from '../base/index.ts';
import type { Clock, Random } from '../ports/index.ts';
import {
  answerFailure,
  codedErrorIn,
  failureText,
  nodeAt,
  notReached,
  type RequestFailure,
  tryNode,
} from './asked-node.ts';

/** Throws CLUSTER_NOT_REACHED if the address is invalid. */
export function connectRunning(httpAddress: string, clock: Clock, random: Random): RunningStore {
  const node = nodeAt(httpAddress);
  // A node that has never answered is probably not there. One that has may be restarting.
  let hasAnswered = false;
  const failed = (failure: RequestFailure, mayPass: boolean): TimbalaError =>
    mayPass && hasAnswered && failure.remedy === undefined
      ? new TimbalaError('SPAN_LOST', `${node.url}: ${failure.reason}`)
      : notReached(node, failure);
  const send = async (message: Uint8Array, isChange: boolean): Promise<Uint8Array> => {
    const headers = { 'content-type': 'application/octet-stream' };
    const path = `/api/v1/${isChange ? 'admin/restore' : 'backup'}`;
    const answer = await tryNode(node, path, { method: 'POST', headers, body: message });
    if ('reason' in answer) throw failed(answer, true);
    const { status, body, headers: told } = answer;
    if (status === 200 && told.get('content-type') === headers['content-type']) {
      hasAnswered = true;
      return new Uint8Array(body.buffer, body.byteOffset, body.length);
    }
    const text = status === 200 ? 'is not a response from a Timbala node' : body.toString();
    if (status === 413)
      throw new TimbalaError(
        'HTTP_BODY_TOO_LARGE',
        `${node.url}: ${failureText(node, answerFailure(node, status, text, ''))}`,
      );
    const coded = codedErrorIn(status, text, `${node.url}: `);
    if (coded) throw coded;
    throw failed(answerFailure(node, status, text, isChange ? 'admin' : 'backup'), status >= 500 || status === 429);
  };
  return new RunningStore({ place: node.url, send, clock, random });
}
