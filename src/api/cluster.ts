// Cluster operations: the status as this node sees it, and the decisions that only an operator can make. These are
// to decommission this node, to take that back, and to remove a node that will not come back.
import type { HttpHandler } from '../ports/index.ts';
import { ApiError, invalidParameter, successAnswer } from './errors.ts';
import { type Parameters, readChangeParameters } from './parameters.ts';
import type { RoomPage } from './status-pages.ts';

export interface ClusterControl {
  /** Returns a value that can be sent as JSON. */
  status(): Promise<unknown>;
  /** Without a name: without this node. */
  roomWithout(node: string | undefined): Promise<RoomPage>;
  decommission(isForced: boolean, allowsFullDisk: boolean): Promise<void>;
  recommission(): Promise<void>;
  remove(node: string, allowsFullDisk: boolean): Promise<void>;
}

function switchIn(parameters: Parameters, name: string): boolean {
  const text = parameters.get(name);
  if (['', 'true', 'false'].includes(text)) return text === 'true';
  throw invalidParameter(name, `cannot parse ${JSON.stringify(text)}: "true" or "false" is expected`);
}

export function roomHandler(control: ClusterControl): HttpHandler {
  return async (request) => {
    // With a mistyped parameter, the answer would be about this node and not about the one that is to go.
    const parameters = await readChangeParameters(request, { once: ['node'] });
    return successAnswer(await control.roomWithout(parameters.get('node') || undefined));
  };
}

/** Answers when the decision is on disk. The status shows its progress. */
export function decommissionHandler(control: ClusterControl): HttpHandler {
  return async (request) => {
    const parameters = await readChangeParameters(request, { once: ['force', 'allow_full_disk'] });
    await control.decommission(switchIn(parameters, 'force'), switchIn(parameters, 'allow_full_disk'));
    return { status: 204, headers: {} };
  };
}

export function recommissionHandler(control: ClusterControl): HttpHandler {
  return async (request) => {
    await readChangeParameters(request, { once: [] });
    await control.recommission();
    return { status: 204, headers: {} };
  };
}

export function removeHandler(control: ClusterControl): HttpHandler {
  return async (request) => {
    const parameters = await readChangeParameters(request, { once: ['node', 'allow_full_disk'] });
    const node = parameters.get('node');
    if (node === '') throw new ApiError('bad_data', 'the parameter node is missing: the name of the node to remove');
    await control.remove(node, switchIn(parameters, 'allow_full_disk'));
    return { status: 204, headers: {} };
  };
}
