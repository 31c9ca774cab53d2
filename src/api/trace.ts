// One of the last traces, as a tree of spans for each of its requests: each step with its node and its duration.
import type { Trace } from '../base/index.ts';
import type { Tenants } from '../model/index.ts';
import type { HttpHandler } from '../ports/index.ts';
import { ApiError, errorAnswer, successAnswer } from './errors.ts';
import { Parameters } from './parameters.ts';
import { overseenBy } from './tenants.ts';

export interface KeptTrace {
  readonly startedMs: number;
  readonly trace: Trace;
}

/**
 * `find` takes the trace id in lower-case hexadecimal digits, and returns the requests in the order of their start. The
 * parameter `spanId` chooses one of them.
 */
export function traceHandler(find: (traceId: string, tenants: Tenants) => readonly KeptTrace[]): HttpHandler {
  return (request) => {
    const { id = '' } = request.parameters;
    const spanId = new Parameters(request.queryText).get('spanId').toLowerCase();
    const requests = find(id.toLowerCase(), overseenBy(request)).filter(
      ({ trace }) => !spanId || trace.rootId === spanId,
    );
    const [first] = requests;
    if (!first) {
      const which = `${spanId ? `request ${JSON.stringify(spanId)} of ` : ''}trace ${JSON.stringify(id)}`;
      const what = `no ${which} is kept here: only the node that got the request keeps its trace, for a short time`;
      return errorAnswer(new ApiError('not_found', what));
    }
    const all = requests.flatMap(({ trace }) => trace.spans);
    const positions = new Map(all.map((span, position) => [span, position]));
    const spans = all.map(({ name, node, parent, rootId, startMs, endMs, attributes, error }) => ({
      name,
      /** Empty for the node that got the request. */
      node,
      parent: parent ? positions.get(parent) : null,
      ...(parent ? {} : { spanId: rootId }),
      startMs: startMs - first.trace.root.startMs,
      durationMs: endMs === undefined ? null : endMs - startMs,
      attributes,
      error: error ?? '',
    }));
    return successAnswer({ traceId: id.toLowerCase(), startTime: new Date(first.startedMs).toISOString(), spans });
  };
}
