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

export interface ShownTrace {
  readonly traceId: string;
  readonly startTime: string;
  readonly spans: readonly object[];
}

/** `find` takes the ids in lower-case hexadecimal digits. The parameter `spanId` chooses one of the requests. */
export function traceHandler(
  find: (traceId: string, spanId: string, tenants: Tenants) => Promise<ShownTrace | undefined>,
): HttpHandler {
  return async (request) => {
    const { id = '' } = request.parameters;
    const spanId = new Parameters(request.queryText).get('spanId').toLowerCase();
    const found = await find(id.toLowerCase(), spanId, overseenBy(request));
    if (found) return successAnswer(found);
    const which = `${spanId ? `request ${JSON.stringify(spanId)} of ` : ''}trace ${JSON.stringify(id)}`;
    const what = `no ${which} is kept: only the node that got the request keeps its trace, for a short time`;
    return errorAnswer(new ApiError('not_found', what));
  };
}

/** `kept`: the requests of the trace, in the order of their start. */
export function shownTrace(traceId: string, spanId: string, kept: readonly KeptTrace[]): ShownTrace | undefined {
  const requests = kept.filter(({ trace }) => !spanId || trace.rootId === spanId);
  const [first] = requests;
  if (!first) return undefined;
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
  return { traceId, startTime: new Date(first.startedMs).toISOString(), spans };
}
