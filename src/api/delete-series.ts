// /api/v1/admin/tsdb/delete_series, as in Prometheus. In a cluster, a delete also hides matching samples that reach an
// owner later.
import { defaultTenant, type Matcher, ofTenants, sparingPresence, stemsIn, valueKindLabel } from '../model/index.ts';
import type { HttpHandler } from '../ports/index.ts';
import { optionalTimeParameter, type QueryContext } from './call.ts';
import type { StoredSelectors } from './delete-stems.ts';
import { selectorsParameter } from './discovery.ts';
import { ApiError, invalidParameter } from './errors.ts';
import { type Parameters, readChangeParameters } from './parameters.ts';
import type { SeriesRequest } from './series-sample.ts';

export interface DeleteSeriesDependencies {
  /** PromQL's parser, loaded when it is first needed. */
  frontEnd(): Promise<Pick<QueryContext, 'parse' | 'numbers'>>;
  /** Resolves when the delete is durable. A series is deleted if it matches all matchers of one selector. */
  deleteSeries(selectors: readonly (readonly Matcher[])[], startMs: number, endMs: number): Promise<void>;
  /** As `storedSelectors`, for the series of this tenant. */
  storedSelectors(request: SeriesRequest, tenant: string): Promise<StoredSelectors<readonly Matcher[]>>;
  /** Throws if this tenant must not delete now. */
  allowDelete(tenant: string): void;
  /** No stored sample is newer. */
  newestMs(): Promise<number>;
}

/** A larger number is in milliseconds, or a date without separators. As an end, it would delete more than its sender means. */
const secondsMax = 1e11;

export function deleteSeriesHandler({
  frontEnd,
  deleteSeries,
  storedSelectors,
  allowDelete,
  newestMs,
}: DeleteSeriesDependencies): HttpHandler {
  return async (request) => {
    const parameters = await readChangeParameters(request, { once: ['start', 'end'], repeated: ['match[]'] });
    const { selectors, startMs, endMs: askedEndMs } = deleteParameters(await frontEnd(), parameters);
    // A delete is remembered until its end has passed the retention, so it must have an end.
    const endMs = Math.min(askedEndMs, await newestMs());
    const { tenant = defaultTenant, isBound, isOperator } = request;
    if (startMs <= endMs) {
      const namesStems = selectors.some((matchers) => matchers.some(stemsIn));
      const stored = namesStems ? await storedSelectors({ selectors, startMs, endMs }, tenant) : { selectors };
      if ('refusal' in stored) throw invalidParameter('match[]', stored.refusal);
      if (isBound && !isOperator) allowDelete(tenant);
      await deleteSeries(
        stored.selectors.map((matchers) => ofTenants(matchers, [tenant])),
        startMs,
        endMs,
      );
    }
    return { status: 204, headers: {} };
  };
}

/** The range is open where a time is left out. */
export function deleteParameters(
  { parse, numbers }: Pick<QueryContext, 'parse' | 'numbers'>,
  parameters: Parameters,
): SeriesRequest {
  if (parameters.all('match[]').length === 0) throw new ApiError('bad_data', 'no match[] parameter provided');
  const startMs = optionalTimeParameter({ numbers }, { parameters }, 'start', Number.MIN_SAFE_INTEGER);
  const endMs = optionalTimeParameter({ numbers }, { parameters }, 'end', Number.MAX_SAFE_INTEGER);
  const selectors = selectorsParameter(parse, parameters, (reason) => invalidParameter('match[]', reason), 'kept');
  // A delete applies to the stored series, where this label would choose among floats, histograms and exemplars.
  if (selectors.flat().some(({ name }) => name === valueKindLabel)) {
    throw invalidParameter('match[]', `the label ${valueKindLabel} is reserved, and no series has it; leave it out`);
  }
  const mistaken = ['start', 'end'].find((name) => Number(parameters.get(name)) >= secondsMax);
  if (mistaken) throw invalidParameter(mistaken, 'a number means seconds, and this one is after the year 5000');
  if (endMs < startMs) throw invalidParameter('end', 'end timestamp must not be before start time');
  return { selectors: selectors.map(sparingPresence), startMs, endMs };
}
