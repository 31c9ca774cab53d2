// Which of Timbala's series stand for those of the foreign side, and which labels results may differ in. Both follow from `up`.
//
// Timbala's own metrics and other sites are excluded. Series that merely lack an external label are not, unless they are other targets:
// they may be the very series that double a sum.
import { parse } from 'yaml';
import { Labels, Matcher, ownJob, patternOf, replicaLabelName } from '../model/index.ts';
import { expressionToString, parseExpression, selectorsOf } from '../promql/parse/index.ts';
import type { Interval, Side } from './side.ts';

export interface ComparedScope {
  /** What the selectors of each side get. */
  readonly foreign: readonly Matcher[];
  readonly timbala: readonly Matcher[];
  /** The labels that only one side has on `up`, and replica labels. */
  readonly ignoredNames: readonly string[];
  /** The labels that tell the servers of a pair apart. */
  readonly serverNames: readonly string[];
}

const notOwn = new Matcher('job', '!=', ownJob);

export const targetOf = (labels: Labels): Labels => labels.filter((name) => name === 'job' || name === 'instance');

const valuesOf = (series: readonly Labels[], name: string) => new Set(series.map((labels) => labels.get(name)));
const namesOf = (series: readonly Labels[]) => new Set(series.flatMap((labels) => Object.keys(labels.toObject())));

/** `config`: the YAML of a Prometheus. Other servers show their external labels on every series. */
export async function findScope(
  foreign: Side,
  timbala: Side,
  interval: Interval,
  config: string | undefined,
): Promise<ComparedScope> {
  const all = await foreign.series('up', interval);
  const theirs = all.filter((labels) => notOwn.matchesLabels(labels));
  const ours = await timbala.series(`up{${notOwn}}`, interval);
  const external =
    config === undefined
      ? (theirs[0] ?? Labels.empty).without('job', 'instance').filter((name) => valuesOf(theirs, name).size === 1)
      : Labels.of(parse(config, { schema: 'failsafe' })?.global?.external_labels ?? {});
  const targets = new Set(theirs.map((labels) => targetOf(labels).key()));
  const otherSites = external.entries().flatMap(([name, value]) => {
    const unlabelled = ours.filter((labels) => !labels.has(name));
    const areTheirs =
      2 * unlabelled.filter((labels) => targets.has(targetOf(labels).key())).length >= unlabelled.length;
    const others = valuesOf(ours, name).difference(valuesOf(theirs, name).add(value).add(''));
    if (!areTheirs && unlabelled.length < ours.length) others.add('');
    return replicaLabelName.test(name) || others.size === 0 ? [] : new Matcher(name, '!~', patternOf(others));
  });
  const inScope = ours.filter((labels) => otherSites.every((matcher) => matcher.matchesLabels(labels)));
  const replicaNames = [...namesOf([...theirs, ...ours, external])].filter((name) => replicaLabelName.test(name));
  const oneSided = inScope.length === 0 ? [] : namesOf(theirs).symmetricDifference(namesOf(inScope));
  return {
    foreign: all.length > theirs.length ? [notOwn] : [],
    timbala: [notOwn, ...otherSites],
    ignoredNames: [...new Set([...oneSided, ...replicaNames])],
    serverNames: [...new Set(['__replica__', 'prometheus_replica', ...replicaNames])],
  };
}

/** Adds the matchers to each selector of the query. Throws the errors of the parser. */
export function narrowed(query: string, added: readonly Matcher[]): string {
  if (added.length === 0) return query;
  const expression = parseExpression(query);
  for (const selector of selectorsOf(expression)) {
    // A second matcher of a name would remove that label from the result of `absent`.
    const isImplied = (matcher: Matcher): boolean =>
      selector.matchers.some(
        ({ name, operator, value }) => name === matcher.name && operator === '=' && matcher.matches(value),
      );
    Object.assign(selector, { matchers: [...selector.matchers, ...added.filter((matcher) => !isImplied(matcher))] });
  }
  return expressionToString(expression);
}
