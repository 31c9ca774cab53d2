// Finds selectors that name a whole bound as Prometheus 2 stores it, such as le="1". A scrape stores le="1.0", as in Prometheus 3, so such
// a selector silently finds nothing after a move.
import { Matcher, patternOf } from '../model/index.ts';
import { type Expression, selectorsOf } from './parse/index.ts';

export interface WholeBound {
  readonly matchers: readonly Matcher[];
  /** One of them, and the same with the spelling that a scrape stores. */
  readonly written: Matcher;
  readonly scraped: Matcher;
}

/** Larger ones are stored with an exponent. */
const isWhole = (text: string): boolean => /^-?\d{1,6}$/.test(text);

/** False for most queries, without parsing them. */
export const mayHaveWholeBound = (text: string): boolean =>
  /\b(?:le|quantile)["'`]?\s*=~?\s*["'`](?:[^"'`]*[(|])?-?\d+["'`|)]/.test(text);

export function wholeBoundsIn(expression: Expression): WholeBound[] {
  return selectorsOf(expression).flatMap(({ matchers }) =>
    matchers.flatMap((written) => {
      const { name, operator, value } = written;
      if (name !== 'le' && name !== 'quantile') return [];
      const values =
        operator === '='
          ? [value]
          : operator === '=~'
            ? value.split(/[(|)]/).filter((each) => written.matches(each))
            : [];
      const missed = values.flatMap((each) => (isWhole(each) && !written.matches(`${each}.0`) ? `${each}.0` : []));
      if (missed.length === 0) return [];
      const scraped =
        missed.length === 1 ? new Matcher(name, '=', missed.join()) : new Matcher(name, '=~', patternOf(missed));
      return { matchers, written, scraped };
    }),
  );
}
