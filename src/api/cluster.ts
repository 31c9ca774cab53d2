// Cluster operations: the status as this node sees it, and the decisions that only an operator can make. These are
// to decommission this node, to take that back, and to remove a node that will not come back.
import type { HttpHandler } from '../ports/index.ts';
import { ApiError, invalidParameter } from './errors.ts';
import { readChangeParameters } from './parameters.ts';

export interface ClusterControl {
  /** Returns a value that can be sent as JSON. */
  status(): Promise<unknown>;
  decommission(isForced: boolean): Promise<void>;
  recommission(): Promise<void>;
  remove(node: string): Promise<void>;
}

/** Answers when the decision is on disk. The status shows its progress. */
export function decommissionHandler(control: ClusterControl): HttpHandler {
  return async (request) => {
    const force = (await readChangeParameters(request, { once: ['force'] })).get('force');
    if (!['', 'true', 'false'].includes(force)) {
      throw invalidParameter('force', `cannot parse ${JSON.stringify(force)}: "true" or "false" is expected`);
    }
    await control.decommission(force === 'true');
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
    const node = (await readChangeParameters(request, { once: ['node'] })).get('node');
    if (node === '') throw new ApiError('bad_data', 'the parameter node is missing: the name of the node to remove');
    await control.remove(node);
    return { status: 204, headers: {} };
  };
}
