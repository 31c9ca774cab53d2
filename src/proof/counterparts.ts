// Which of Timbala's series stand for each series of the foreign side.
//
// Two series are *relatives* if they agree in every label that both have. So a label that only one side has does not matter, and another
// site's value excludes a series. Each of Timbala's series belongs only to its closest relatives. Otherwise `x{}` could hide a lost
// `x{path="/"}` with the same values.
import { Labels, Matcher, patternOf, podLabel, podStemOf, replicaLabelName } from '../model/index.ts';
import type { ReplicaLabels } from '../promql/index.ts';
import { parseGoFloat } from '../promql/numbers/index.ts';

/** One series as users see it, with the labels that each side stores. */
export interface Counterparts {
  /** The foreign side has one for each server that has scraped it. */
  readonly servers: readonly Labels[];
  readonly copies: readonly Labels[];
  /** True if a copy is as close to another foreign series. It can stand for only one of them. */
  readonly isContested: boolean;
}

export interface Naming {
  /** Timbala's. */
  readonly replicaLabels: ReplicaLabels;
  /** The labels that the foreign side hides from its users. */
  readonly foreignReplicaNames: readonly string[];
  /** The external labels of a Prometheus, which does not show them on its series. */
  readonly externalLabels: Labels;
}

interface Named {
  readonly stored: Labels;
  /** Without the labels of servers, and with one spelling of bounds. */
  readonly identity: Labels;
  /** What queries show of the name of the Operator's pod. It is empty for the first shard. */
  readonly shownStem: string;
}

const boundNames = ['le', 'quantile'];
/** VictoriaMetrics refuses a query of more than 16 KiB. */
export const patternLengthMax = 2000;
const matchersMax = 4;

const namesOf = (labels: Labels): string[] => labels.pairs.filter((_, at) => at % 2 === 0);
const spellingOf = (labels: Labels): string => boundNames.map((name) => labels.get(name)).join();
const isWithin = (some: Labels, more: Labels): boolean =>
  some.entries().every(([name, value]) => more.get(name) === value);

/** Matchers for these series and few others. With `mayLack`, they also select series that lack a label. */
function matchersOfAll(series: readonly Labels[], mayLack: boolean, isUsable: (name: string) => boolean): Matcher[] {
  const patterns = namesOf(series[0] ?? Labels.empty).flatMap((name) => {
    const values = new Set(series.map((labels) => labels.get(name)));
    if (values.has('') || !isUsable(name)) return [];
    const pattern = patternOf(mayLack ? values.add('') : values);
    return pattern.length > patternLengthMax ? [] : [{ name, pattern }];
  });
  const isShort = ({ pattern }: { pattern: string }): boolean => pattern.length < patternLengthMax / 20;
  const chosen = [...patterns.filter(isShort), ...patterns.filter((each) => !isShort(each)).slice(0, matchersMax)];
  return chosen.map(({ name, pattern }) => new Matcher(name, '=~', pattern));
}

export class SeriesPairing {
  readonly #naming: Naming;

  constructor(naming: Naming) {
    this.#naming = naming;
  }

  /** False for labels that the sides may name or spell differently. */
  readonly isComparable = (name: string): boolean => !this.#mayNameServer(name) && !boundNames.includes(name);

  /** Selects these series on their own side. */
  matchersFor(series: readonly Labels[]): Matcher[] {
    return matchersOfAll(series, false, (name) => !this.#mayNameServer(name));
  }

  /** Selects in Timbala all relatives of these foreign series, but not the series of a hundred other sites. */
  matchersForRelatives(theirs: readonly Labels[]): Matcher[] {
    const identities = theirs.map((labels) => this.#ofForeign(labels).identity);
    return matchersOfAll(identities, true, this.isComparable);
  }

  pair(theirs: readonly Labels[], ours: readonly Labels[]): Counterparts[] {
    const foreign = theirs.map((labels) => this.#ofForeign(labels));
    const own = ours.map((labels) => this.#named(labels, labels, this.#naming.replicaLabels.names));
    const copiesOf = this.#closestCopies(foreign, own);
    const series = Map.groupBy(foreign, (each) => {
      const shows = (name: string) => copiesOf.get(each)?.some(({ identity }) => identity.has(name)) ?? true;
      return each.identity.filter((name) => !this.#mayNameServer(name) || shows(name)).key();
    });
    const found = Array.from(series.values(), (servers) => ({
      servers: servers.map(({ stored }) => stored),
      copies: [...new Set(servers.flatMap((each) => copiesOf.get(each) ?? []))].map(({ stored }) => stored),
    }));
    const claims = Map.groupBy(
      found.flatMap(({ copies }) => copies),
      (copy) => copy,
    );
    return found.map((each) => ({ ...each, isContested: each.copies.some((copy) => claims.get(copy)?.length !== 1) }));
  }

  /** Two series that Timbala's queries show for this one, so that sums count it twice. Undefined if there are none. */
  twinsOf({ servers, copies }: Counterparts): readonly [Labels, Labels] | undefined {
    const shown = copies.map((labels) => this.#naming.replicaLabels.removeFrom(labels));
    const hasBothSpellings = new Set(servers.map(spellingOf)).size > 1;
    const essenceOf = (labels: Labels): Labels => labels.filter((name) => name === podLabel || this.isComparable(name));
    const areTwins = (some: Labels, more: Labels): boolean =>
      !some.equals(more) &&
      (spellingOf(some) === spellingOf(more) || !hasBothSpellings) &&
      isWithin(essenceOf(some), essenceOf(more));
    for (const some of shown) {
      const more = shown.find((other) => areTwins(some, other));
      if (more) return [some, more];
    }
    return undefined;
  }

  #mayNameServer(name: string): boolean {
    const { replicaLabels, foreignReplicaNames } = this.#naming;
    return replicaLabelName.test(name) || replicaLabels.names.includes(name) || foreignReplicaNames.includes(name);
  }

  #ofForeign(stored: Labels): Named {
    const { externalLabels, foreignReplicaNames, replicaLabels } = this.#naming;
    const added = externalLabels.entries().filter(([name]) => name === podLabel || !this.#mayNameServer(name));
    const labels = added.length > 0 ? Labels.of([...added, ...stored.entries()]) : stored;
    return this.#named(stored, labels, [...replicaLabels.names, ...foreignReplicaNames]);
  }

  #named(stored: Labels, labels: Labels, serverNames: readonly string[]): Named {
    let identity = labels.without(...serverNames);
    // The Operator's shards differ in nothing but the stem of their pods' names.
    const stem = this.#naming.replicaLabels.areOfPods ? podStemOf(labels.get(podLabel)) : '';
    if (stem !== '') identity = identity.with(podLabel, stem);
    for (const name of boundNames) {
      const bound = identity.has(name) ? parseGoFloat(identity.get(name)) : undefined;
      if (bound !== undefined) identity = identity.with(name, `${bound}`);
    }
    return { stored, identity, shownStem: this.#naming.replicaLabels.removeFrom(labels).get(podLabel) };
  }

  /** A metric has few sets of label names. For each pair of such sets, the series are joined by the labels in both. */
  #closestCopies(foreign: readonly Named[], own: readonly Named[]): Map<Named, Named[]> {
    const byNames = (all: readonly Named[]): Named[][] => [
      ...Map.groupBy(all, ({ identity }) => namesOf(identity).join('\0')).values(),
    ];
    const namesIn = (group: readonly Named[]) => new Set(namesOf(group[0]?.identity ?? Labels.empty));
    const closest = new Map<Named, { distance: number; relatives: Named[] }>();
    const ownGroups = byNames(own);
    for (const theirs of byNames(foreign)) {
      for (const ours of ownGroups) {
        const shared = namesIn(theirs).intersection(namesIn(ours));
        const oneSided = namesIn(theirs).symmetricDifference(namesIn(ours));
        // A server's label must not decide: its series is as close as that of a server without one.
        const distance = [...oneSided].filter((name) => !this.#mayNameServer(name)).length;
        const keyOf = ({ identity }: Named): string => identity.filter((name) => shared.has(name)).key();
        const byKey = Map.groupBy(theirs, keyOf);
        for (const copy of ours) {
          const relatives = byKey.get(keyOf(copy));
          const known = closest.get(copy);
          if (!relatives || distance > (known?.distance ?? Infinity)) continue;
          const tied = distance === known?.distance ? known.relatives : [];
          closest.set(copy, { distance, relatives: [...tied, ...relatives] });
        }
      }
    }
    const copiesOf = new Map<Named, Named[]>();
    for (const [copy, { relatives }] of closest) {
      // A series without a pod's name is the first shard's, unless there are only others.
      const ofShard = relatives.filter(({ shownStem }) => shownStem === copy.shownStem);
      for (const each of ofShard.length > 0 ? ofShard : relatives) copiesOf.getOrInsert(each, []).push(copy);
    }
    return copiesOf;
  }
}
