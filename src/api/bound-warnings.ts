// The warning for a selector that finds nothing because it spells a bound as Prometheus 2 does (promql/whole-bounds.ts).
import type { Matcher } from '../model/index.ts';
import type { QueryControl, TimeRange } from '../promql/index.ts';
import type { QueryContext } from './call.ts';

/** Each costs up to two look-ups in the index. */
const selectorsMax = 4;
const lookbackMs = 300_000;

/** `text` has been evaluated, so it parses. */
export async function boundWarnings(
  context: QueryContext,
  text: string,
  range: TimeRange,
  control: QueryControl,
): Promise<string[]> {
  const exists = async (matchers: readonly Matcher[]): Promise<boolean> => {
    const request = { selectors: [matchers], startMs: range.startMs - lookbackMs, endMs: range.endMs, limit: 1 };
    return (await context.view.series(request, control)).length > 0;
  };
  const warnings = new Set<string>();
  for (const { matchers, written, scraped } of context.engine.wholeBoundsIn(text).slice(0, selectorsMax)) {
    if (!(await exists(matchers)) && (await exists(matchers.map((each) => (each === written ? scraped : each)))))
      warnings.add(`no series has ${written}, but some have ${scraped}; scraped bounds are spelt as in Prometheus 3`);
  }
  return [...warnings];
}
