// Sends the calls of backups to a running node over HTTP.
import { RunningStore } from '../backup/index.ts';
import { TimbalaError } from '../base/index.ts';
import type { Clock, Random } from '../ports/index.ts';
import {
  answerFailure,
  codedErrorIn,
  connectionFailure,
  failureText,
  nodeAt,
  type RequestFailure,
  requestNode,
} from './asked-node.ts';

/** Throws CLUSTER_NOT_REACHED if the address is invalid. */
export function connectRunning(httpAddress: string, clock: Clock, random: Random): RunningStore {
  const node = nodeAt(httpAddress);
  // A node that has never answered is probably not there. One that has may be restarting.
  let hasAnswered = false;
  const failed = (failure: RequestFailure, mayPass: boolean): TimbalaError =>
    mayPass && hasAnswered && failure.remedy === undefined
      ? new TimbalaError('SPAN_LOST', `${node.url}: ${failure.reason}`)
      : new TimbalaError('CLUSTER_NOT_REACHED', `${node.url}: ${failureText(node, failure)}`);
  const send = async (message: Uint8Array, isChange: boolean): Promise<Uint8Array> => {
    const headers = { 'content-type': 'application/octet-stream' };
    const path = `/api/v1/${isChange ? 'admin/restore' : 'backup'}`;
    const { status, type, body } = await requestNode(node, path, { method: 'POST', headers, body: message })
      .then(async (response) => ({
        status: response.status,
        type: response.headers.get('content-type'),
        body: new Uint8Array(await response.arrayBuffer()),
      }))
      .catch((error: unknown) => {
        throw failed(connectionFailure(error), true);
      });
    if (status === 200 && type === headers['content-type']) {
      hasAnswered = true;
      return body;
    }
    const text = status === 200 ? 'is not the answer of a node' : Buffer.from(body).toString();
    const coded = codedErrorIn(status, text, `${node.url}: `);
    if (coded) throw coded;
    if (status === 404) throw failed({ reason: '404', remedy: 'name a node of release 0.3.0 or later' }, false);
    throw failed(answerFailure(node, status, text, isChange ? 'admin' : 'backup'), status >= 500 || status === 429);
  };
  return new RunningStore({ place: node.url, send, clock, random });
}
