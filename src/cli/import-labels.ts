// Stops an import of blocks or a WAL before its first sample, if its series would stand beside the node's series of the same targets and
// double their sums. The first writer decides a series' labels, and an import follows it or refuses.
//
// An example series *clashes* if the node lacks it, but has it with only more or only fewer labels. Another value of a label is another
// site's, and no clash. Both sides are compared as queries show them, without replica labels.
import { shellWord, TimbalaError } from '../base/index.ts';
import { exampleSeries, type ImportPlan, type ImportSource, type SeriesExamples } from '../import/index.ts';
import { Labels, Matcher, metricNameLabel, patternOf } from '../model/index.ts';
import type { Clock } from '../ports/index.ts';
import { ReplicaLabels } from '../promql/index.ts';
import { type AskedNode, listSeries } from '../client/index.ts';

export interface LabelCheck {
  readonly node: AskedNode;
  /** The node's `--replica-labels`. */
  readonly replicaLabels: readonly string[];
  /** The names in `--label`. The user has decided about these, unless the flag removes a label that the node has. */
  readonly named: readonly string[];
  readonly source: ImportSource;
  readonly clock: Clock;
  readonly tell: (text: string) => void;
}

/** The labels that one side has and the other lacks. */
interface Clash {
  readonly side: 'node' | 'import';
  readonly extra: Labels;
}

/** The values of each extra label, by its name. */
type ExtraValues = ReadonlyMap<string, readonly string[]>;

const targetNames = [metricNameLabel, 'job', 'instance'];
const valuesShownMax = 5;
/** Throws LABELS_DIFFER, IMPORT_REFUSED, and the errors of the source. */
export async function demandSameLabels(plan: ImportPlan, check: LabelCheck): Promise<void> {
  const replica = ReplicaLabels.withPods(check.replicaLabels);
  const decided = check.named.filter((name) => !plan.leftOutLabels.includes(name));
  const warnings = new Set<string>();
  for await (const examples of exampleSeries(check.source, plan)) {
    const shown = examples.series.filter((each) => each.has(metricNameLabel)).map((each) => replica.removeFrom(each));
    if (shown.length === 0) continue;
    const selectors = shown.map((labels) => relativesOf(labels.without(...replica.names)));
    const listed = await listSeries(check.node, selectors, check.clock);
    const stored = listed.map((labels) => replica.removeFrom(labels));
    const clashes = commonClashes(shown, stored);
    if (clashes.length === 0) continue;
    const { side } = clashes[0] as Clash;
    const extra = valuesOf(clashes);
    const undecided = new Map([...extra].filter(([name]) => !decided.includes(name)));
    if (undecided.size === 0) warnings.add(`Warning: ${finding(side, extra)}, so a sum over both counts both.\n`);
    else {
      const advice = side === 'node' ? adviceToAdd(undecided) : adviceToLeaveOut(undecided, examples, plan);
      const what = `${finding(side, undecided)}, so sums would double. Nothing was sent.`;
      throw new TimbalaError('LABELS_DIFFER', [what, ...advice].join('\n'));
    }
  }
  for (const warning of warnings) check.tell(warning);
}

/** Selects the series of the same metric and target whose other labels have these values, or are missing. */
function relativesOf(labels: Labels): string {
  const ofTarget = targetNames.map((name) => new Matcher(name, '=', labels.get(name)));
  const others = labels.without(...targetNames).entries();
  const optional = others.map(([name, value]) => new Matcher(name, '=~', patternOf([value, ''])));
  return `{${[...ofTarget, ...optional].join()},__ignore_usage__=""}`;
}

/** The clashes in the most common set of labels. Empty unless most of the examples that the node has in some form clash. */
function commonClashes(examples: readonly Labels[], stored: readonly Labels[]): Clash[] {
  const targetOf = (labels: Labels): string => labels.filter((name) => targetNames.includes(name)).key();
  const byTarget = Map.groupBy(stored, targetOf);
  const clashes: Clash[][] = [];
  let equalCount = 0;
  for (const example of examples) {
    const relatives = byTarget.get(targetOf(example)) ?? [];
    if (relatives.some((other) => other.equals(example))) equalCount++;
    else clashes.push(relatives.flatMap((other) => clashOf(example, other) ?? []));
  }
  if (clashes.filter(({ length }) => length > 0).length <= equalCount) return [];
  const kinds = Map.groupBy(clashes.flat(), ({ side, extra }) => `${side} ${extra.entries().map(([name]) => name)}`);
  return kinds.values().reduce((most, each) => (each.length > most.length ? each : most));
}

function clashOf(example: Labels, stored: Labels): Clash | undefined {
  const [side, more, fewer] =
    stored.size > example.size ? (['node', stored, example] as const) : (['import', example, stored] as const);
  if (fewer.entries().some(([name, value]) => more.get(name) !== value)) return undefined;
  return { side, extra: more.filter((name) => !fewer.has(name)) };
}

function valuesOf(clashes: readonly Clash[]): ExtraValues {
  const all = clashes.flatMap(({ extra }) => extra.entries());
  const byName = Map.groupBy(all, ([name]) => name);
  return new Map(byName.entries().map(([name, pairs]) => [name, [...new Set(pairs.map(([, value]) => value))].sort()]));
}

function finding(side: Clash['side'], extra: ExtraValues): string {
  const labels = [...extra].map(([name, values]) => {
    const shown = values.slice(0, valuesShownMax).map((value) => JSON.stringify(value));
    return `${name}=${[...shown, ...(values.length > valuesShownMax ? ['others'] : [])].join(' or ')}`;
  });
  return `the node has these series ${side === 'node' ? 'with' : 'without'} ${labels.join(' and ')}`;
}

const flagsOf = (extra: ExtraValues, valueOf: (values: readonly string[]) => string): string =>
  [...extra].map(([name, values]) => shellWord(`--label=${name}=${valueOf(values)}`)).join(' ');

function adviceToAdd(extra: ExtraValues): string[] {
  const same = flagsOf(extra, (values) => (values.length === 1 ? (values[0] as string) : 'VALUE'));
  return [
    `If they are the same targets, add ${same}.`,
    `If they are another site's, add ${flagsOf(extra, () => 'VALUE')} with that site's own value.`,
  ];
}

function adviceToLeaveOut(extra: ExtraValues, { labels }: SeriesExamples, { blocks }: ImportPlan): string[] {
  const valuesInBlocks = (name: string): Set<string | undefined> =>
    new Set(blocks.flatMap((block) => new Map(block.labels.external).get(name) ?? []));
  const names = [...extra.keys()];
  const leaving = flagsOf(extra, () => '');
  if (!names.every((name) => new Map(labels.external).has(name))) {
    return [
      'The series themselves have such a label, so it cannot be left out.',
      'If they are the same targets, scrape them with that label, and import again.',
      `To import them as they are, add ${leaving}.`,
    ];
  }
  const same = names.some((name) => valuesInBlocks(name).size > 1)
    ? "scrape them with timbala.store_external_labels: true, because other sites' blocks have other values"
    : `add ${leaving} to leave it out`;
  return [
    `If they are the same targets, ${same}.`,
    `If they are another site's, add ${flagsOf(extra, ([value]) => value as string)} to keep it.`,
  ];
}
