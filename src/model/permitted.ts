// Access by label: a *restricted* reader sees only the series that match any of some selectors (docs/operating/sign-on.md).
import { type Matcher, matchersOf, patternOf, type PlainSelector } from './matcher.ts';

/** The selectors of a restricted reader. Neither the list nor a selector is empty. */
export type Permitted = readonly PlainSelector[];

const keyOf = (value: unknown): string => JSON.stringify(value);

/** Sorted, and each only once. */
function distinct<Item>(items: readonly Item[]): Item[] {
  const byKey = new Map(items.map((item) => [keyOf(item), item]));
  return [...byKey.keys()].sort().map((key) => byKey.get(key) as Item);
}

/** Fewer selectors for the same series, because each costs a selection. Those that differ only in the value of one `=` become one. */
export function joinSelectors(selectors: readonly PlainSelector[]): Permitted {
  const names = distinct(selectors.flat().map(([name]) => name));
  return names.reduce(joinedBy, distinct(selectors.map(distinct)));
}

function joinedBy(selectors: readonly PlainSelector[], name: string): PlainSelector[] {
  const split = selectors.map((selector) => {
    const equal = selector.find(([each, operator]) => each === name && operator === '=');
    return { selector, value: equal?.[2], rest: selector.filter((matcher) => matcher !== equal) };
  });
  const alike = Map.groupBy(split, ({ value, rest }) => keyOf([value === undefined, rest]));
  return [...alike.values()].flatMap((group): PlainSelector[] => {
    const [first] = group;
    const values = distinct(group.flatMap(({ value }) => value ?? []));
    if (!first || values.length < 2) return first ? [first.selector] : [];
    return [distinct([...first.rest, [name, '=~', patternOf(values)] as const])];
  });
}

/** They hold for every permitted series, and perhaps for others. */
export function commonMatchers([first = [], ...others]: Permitted): Matcher[] {
  const keys = others.map((selector) => new Set(selector.map(keyOf)));
  return matchersOf(first.filter((matcher) => keys.every((ofOther) => ofOther.has(keyOf(matcher)))));
}
