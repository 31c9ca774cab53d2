// Access by label: a *restricted* reader sees only the series that match any of some selectors (docs/operating/sign-on.md).
import { Matcher, type PlainSelector } from './matcher.ts';
import { patternOf } from './value-pattern.ts';

/** The selectors of a restricted reader. Neither the list nor a selector is empty. */
export type Permitted = readonly PlainSelector[];

const keyOf = (value: unknown): string => JSON.stringify(value);

/** Sorted, and each only once. */
function distinct<Item>(items: readonly Item[]): Item[] {
  const byKey = new Map(items.map((item) => [keyOf(item), item]));
  return [...byKey.keys()].sort().map((key) => byKey.get(key) as Item);
}

/** Fewer selectors for the same series, because each costs a selection. Those that differ only in one label's listed values join. */
export function joinSelectors(selectors: readonly PlainSelector[]): Permitted {
  const names = distinct(selectors.flat().map(([name]) => name));
  return names.reduce(joinedBy, distinct(selectors.map(distinct)));
}

/** The values that a matcher lists, by `=` or by a pattern such as `a|b`, which an earlier join may have made. */
function listedValues([name, operator, value]: PlainSelector[number]): readonly string[] | undefined {
  if (operator === '=') return [value];
  return operator === '=~' ? new Matcher(name, operator, value).alternatives : undefined;
}

function joinedBy(selectors: readonly PlainSelector[], name: string): PlainSelector[] {
  const split = selectors.map((selector) => {
    const listing = selector.find((matcher) => matcher[0] === name && listedValues(matcher));
    const rest = selector.filter((matcher) => matcher !== listing);
    return { selector, values: listing && listedValues(listing), rest };
  });
  const alike = Map.groupBy(split, ({ values, rest }) => keyOf([values === undefined, rest]));
  return [...alike.values()].flatMap((group): PlainSelector[] => {
    const [first] = group;
    const values = distinct(group.flatMap((each) => each.values ?? []));
    if (!first || group.length < 2 || values.length < 2) return first ? [first.selector] : [];
    return [distinct([...first.rest, [name, '=~', patternOf(values)] as const])];
  });
}
