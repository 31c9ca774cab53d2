// The names of all metrics, searched as somebody types: in the browser, so that 100,000 names answer at once.
import { ask, type Answer } from './node-api.ts';

export interface MetricMetadata {
  readonly type: string;
  readonly unit: string;
  readonly help: string;
}

/** How long names are kept before they are asked for again. */
export const namesKeptMs = 30_000;
/** The same for a name that is missing, because its metric may have just begun. */
export const youngNamesMs = 5_000;
const metadataKeptMs = 5 * 60_000;
/** So many types and helps are asked for at once, a megabyte or so; those of other metrics one by one. */
const metadataMax = 10_000;

export class MetricNames {
  readonly names: readonly string[];
  readonly warnings: readonly string[];
  readonly #lowered: readonly string[];

  constructor(names: readonly string[], warnings: readonly string[] = []) {
    this.names = names;
    this.warnings = warnings;
    this.#lowered = names.map((name) => name.toLowerCase());
  }

  /**
   * Names that hold every word of `text`, in any order: first those that begin with it, then those with a word that does, then
   * others; each group as it was.
   */
  search(text: string, countMax: number): { readonly found: readonly string[]; readonly count: number } {
    const words = text.toLowerCase().split(/\s+/).filter(Boolean);
    const [first = ''] = words;
    const groups: [string[], string[], string[]] = [[], [], []];
    let count = 0;
    for (const [index, lowered] of this.#lowered.entries()) {
      if (!words.every((word) => lowered.includes(word))) continue;
      count++;
      const at = lowered.indexOf(first);
      const group = groups[at === 0 ? 0 : /[a-z0-9]/.test(lowered[at - 1] ?? '') ? 2 : 1];
      if (group.length < countMax) group.push(this.names[index] ?? '');
    }
    return { found: groups.flat().slice(0, countMax), count };
  }

  /** Names that somebody may have meant who wrote `text`, the nearest first. */
  meantBy(text: string, countMax: number): string[] {
    const typosMax = Math.min(3, Math.floor((text.length + 1) / 4));
    return this.names
      .map((name) => ({ name, typos: typosBetween(text, name, typosMax) }))
      .filter(({ typos }) => typos <= typosMax)
      .sort((a, b) => a.typos - b.typos)
      .slice(0, countMax)
      .map(({ name }) => name);
  }
}

/** Insertions, deletions, replacements and exchanges of neighbours; `max` + 1 where there are more than `max`. */
function typosBetween(from: string, to: string, max: number): number {
  if (Math.abs(from.length - to.length) > max) return max + 1;
  let beforeLast: number[] = [];
  let last = Array.from({ length: to.length + 1 }, (_, index) => index);
  for (let i = 1; i <= from.length; i++) {
    const row = [i];
    for (let j = 1; j <= to.length; j++) {
      const replaced = (last[j - 1] ?? 0) + (from[i - 1] === to[j - 1] ? 0 : 1);
      const isExchanged = from[i - 1] === to[j - 2] && from[i - 2] === to[j - 1];
      const exchanged = isExchanged ? (beforeLast[j - 2] ?? Infinity) + 1 : Infinity;
      row.push(Math.min((last[j] ?? 0) + 1, (row[j - 1] ?? 0) + 1, replaced, exchanged));
    }
    if (Math.min(...row) > max) return max + 1;
    beforeLast = last;
    last = row;
  }
  return last[to.length] ?? max + 1;
}

let names: { readonly promise: Promise<MetricNames>; readonly atMs: number } | undefined;

/** Shared by the editor and the page of metrics. Throws ApiFailure. */
export function metricNames(ageMsMax = namesKeptMs): Promise<MetricNames> {
  if (names && performance.now() - names.atMs < ageMsMax) return names.promise;
  const promise = ask<string[]>('label/__name__/values').then(({ data, warnings }) => new MetricNames(data, warnings));
  names = { promise, atMs: performance.now() };
  promise.catch(() => (names = undefined));
  return promise;
}

type MetadataByMetric = Readonly<Record<string, readonly MetricMetadata[]>>;
const single = new Map<string, Promise<MetricMetadata | undefined>>();
let bulk: { readonly promise: Promise<MetadataByMetric>; readonly atMs: number } | undefined;

/** Of most metrics: enough to describe a list. */
export function commonMetadata(): Promise<MetadataByMetric> {
  if (!bulk || performance.now() - bulk.atMs > metadataKeptMs) {
    const promise = ask<MetadataByMetric>('metadata', { limit: metadataMax }).then(({ data }) => data);
    bulk = { promise, atMs: performance.now() };
    promise.catch(() => (bulk = undefined));
  }
  return bulk.promise;
}

/** Series of histograms and summaries carry the name of their metric with one of these. */
const suffixes = /_(?:bucket|count|sum|total|created)$/;

/** Names under which the metadata of a series may be known. */
export const metadataNames = (name: string): string[] => [...new Set([name, name.replace(suffixes, '')])];

/** Type, unit and help of one metric, as its sender told them. Undefined where nobody did since the node has started. */
export function metadataOf(name: string): Promise<MetricMetadata | undefined> {
  let promise = single.get(name);
  if (!promise) {
    promise = findMetadata(name);
    single.set(name, promise);
    // A sender may tell it later.
    promise.then(
      (found) => found ?? single.delete(name),
      () => single.delete(name),
    );
  }
  return promise;
}

async function findMetadata(name: string): Promise<MetricMetadata | undefined> {
  for (const metric of metadataNames(name)) {
    const { data }: Answer<MetadataByMetric> = await ask('metadata', { metric });
    const [found] = data[metric] ?? [];
    if (found) return found;
  }
  return undefined;
}
