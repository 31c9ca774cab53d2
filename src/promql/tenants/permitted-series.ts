// The series that match any selector of a restricted reader, and no others. The selectors become matchers of each request, so the storage
// never reads another series, and its cached lists, which are keyed by matchers, need to know nothing of readers.
import { type Matcher, matchersOf, mergedList, type Permitted } from '../../model/index.ts';
import type { StoredSeries } from '../kinds/united-kinds.ts';
import type { LabelRequest, Queryable, SelectRequest } from '../queryable.ts';

type Estimate = NonNullable<Queryable['estimate']>;

/** Each request once for each selector. */
const narrowedBy = (requests: readonly SelectRequest[], selectors: readonly (readonly Matcher[])[]): SelectRequest[] =>
  requests.flatMap((request) => selectors.map((more) => ({ ...request, matchers: [...request.matchers, ...more] })));

/** `permitted` is undefined if the reader is not restricted. */
export function selectPermitted(select: Queryable['select'], permitted: Permitted | undefined): Queryable['select'] {
  if (!permitted) return select;
  const selectors = permitted.map(matchersOf);
  const step = JSON.stringify(permitted);
  return async (requests, control) => {
    const selections = await select(narrowedBy(requests, selectors), control);
    return requests.map((_, index) => {
      const ofRequest = selections.slice(index * selectors.length, (index + 1) * selectors.length);
      return {
        series: mergedList(
          ofRequest.map(({ series }) => series),
          step,
          () => control.check(),
        ),
      };
    });
  };
}

/** An estimate decides how a query is read, which Explain shows. So it must not count hidden series. It counts overlaps twice. */
export function estimatePermitted(estimate: Estimate, permitted: Permitted | undefined): Estimate {
  if (!permitted) return estimate;
  return async (requests, control) => {
    const counts = await estimate(narrowedBy(requests, permitted.map(matchersOf)), control);
    return counts && requests.map(() => counts.splice(0, permitted.length).reduce((sum, count) => sum + count));
  };
}

/** All that the view reads, except fragments: their request has the selectors. */
export function permittedSeries(stored: StoredSeries, permitted: Permitted | undefined): StoredSeries {
  if (!permitted) return stored;
  const narrowed = <Request extends LabelRequest>(request: Request): Request => {
    const asked = request.selectors.length > 0 ? request.selectors : [[]];
    const selectors = permitted.map(matchersOf).flatMap((more) => asked.map((matchers) => [...matchers, ...more]));
    return { ...request, selectors };
  };
  return {
    select: selectPermitted(stored.select.bind(stored), permitted),
    series: (request, control) => stored.series(narrowed(request), control),
    labelNames: (request, control) => stored.labelNames(narrowed(request), control),
    labelValues: (name, request, control) => stored.labelValues(name, narrowed(request), control),
    nodesOf: async (series) => stored.nodesOf?.(series) ?? [],
  };
}
