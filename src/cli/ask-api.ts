// Requests of commands to the JSON API of a running node.
import { TimbalaError } from '../base/index.ts';
import {
  answerFailure,
  type AskedNode,
  codedErrorIn,
  connectionFailure,
  failureText,
  requestNode,
} from './asked-node.ts';

/**
 * Returns `data` of the answer. With a `body` it is a POST, which needs `role`. Throws CLUSTER_NOT_REACHED, and the errors of the node with
 * their codes.
 */
export async function askApi<Data>(
  node: AskedNode,
  path: string,
  body?: URLSearchParams | object,
  role = 'read',
): Promise<Data> {
  const isForm = body instanceof URLSearchParams;
  const posted = body && {
    method: 'POST',
    headers: { 'content-type': isForm ? 'application/x-www-form-urlencoded' : 'application/json' },
    body: Buffer.from(isForm ? body.toString() : JSON.stringify(body)),
  };
  const notReached = (text: string): TimbalaError => new TimbalaError('CLUSTER_NOT_REACHED', `${node.url}: ${text}`);
  const { status, text } = await requestNode(node, `/api/v1/${path}`, posted)
    .then(async (response) => ({ status: response.status, text: await response.text() }))
    .catch((error: unknown) => {
      throw notReached(failureText(node, connectionFailure(error)));
    });
  if (status === 204) return undefined as Data;
  if (status === 200 && text.startsWith('{"status":"success"')) return (JSON.parse(text) as { data: Data }).data;
  const coded = codedErrorIn(status, text);
  if (coded) throw coded;
  if (status === 404) throw notReached('404; name a node of release 0.3.0 or later');
  throw notReached(
    failureText(node, answerFailure(node, status, status === 200 ? 'is not the answer of a node' : text, role)),
  );
}
