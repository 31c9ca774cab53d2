// Lets the caller of a long loop end it, as a query does at its timeout.

/** Throws if the work should stop. */
export type Check = () => void;

export const noCheck: Check = () => undefined;

const callsPerCheck = 1024;

/** A check reads the clock. Loops whose steps take a few microseconds at most call this one, which passes on only some of the calls. */
export function throttled(check: Check): Check {
  let callsLeft = callsPerCheck;
  return () => {
    if (--callsLeft > 0) return;
    callsLeft = callsPerCheck;
    check();
  };
}

/** Sorts in place. */
export function sortChecked<Item>(items: Item[], compare: (a: Item, b: Item) => number, check: Check): Item[] {
  const tick = throttled(check);
  return items.sort((a, b) => {
    tick();
    return compare(a, b);
  });
}

export function mapChecked<Item, Result>(items: Iterable<Item>, map: (item: Item) => Result, check: Check): Result[] {
  const tick = throttled(check);
  const results: Result[] = [];
  for (const item of items) {
    tick();
    results.push(map(item));
  }
  return results;
}
