// Requests of commands to the JSON API of a running node.
import { reportIfBug, TimbalaError } from '../base/index.ts';
import { answerFailure, type AskedNode, askNode, codedErrorIn, jsonErrorIn, notReached } from './asked-node.ts';

/**
 * Returns `data` of the answer. With a `body` it is a POST, which needs `role`. Throws CLUSTER_NOT_REACHED, COMMAND_INVALID, and the errors
 * of the node with their codes.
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
  const answer = await askNode(node, `/api/v1/${path}`, posted);
  const status = answer.status;
  const text = answer.body.toString();
  if (status === 204) return undefined as Data;
  if (status === 200 && text.startsWith('{"status":"success"')) return (JSON.parse(text) as { data: Data }).data;
  const failure = answerFailure(node, status, status === 200 ? 'is not a response from a Timbala node' : text, role);
  // Prometheus's errors, such as that of a mistyped selector, have no code.
  const mistake = status === 400 ? jsonErrorIn(text) : undefined;
  throw (
    codedErrorIn(status, text) ?? (mistake ? new TimbalaError('COMMAND_INVALID', mistake) : notReached(node, failure))
  );
}

/** Empty if the node does not tell them, as to a user who may only write. */
export async function flagsOf(node: AskedNode): Promise<Readonly<Record<string, string>>> {
  return (await askApi<Readonly<Record<string, string>>>(node, 'status/flags').catch(reportIfBug)) ?? {};
}

export const replicaLabelsIn = (flags: Readonly<Record<string, string>>): string[] =>
  flags['replica-labels']?.match(/[^\s,]+/g) ?? [];

export const replicaLabelsOf = async (node: AskedNode): Promise<string[]> => replicaLabelsIn(await flagsOf(node));
