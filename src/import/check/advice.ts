// The words in which an import refuses. Operators paste what they are told, so a printed delete is narrow, and only shows what it would do.
import { hourMs, shellWord, TimbalaError } from '../../base/index.ts';
import { type Labels, Matcher, patternOf, podLabel, podStemOf } from '../../model/index.ts';
import { boundText } from '../../wire/text/index.ts';
import type { ComparedHours } from '../checked-sender.ts';
import { type PlannedBlock, rangeOfBlock } from '../plan.ts';
import { hiddenIn, type ImportOrigin, ownReplicaLabel } from '../stored-labels.ts';
import { commonRange, hourStartOf, hullOf, type SourceRange } from '../time-ranges.ts';
import type { Conflict } from './conflicts.ts';

/** The values of each label in which the two sides differ, by its name. */
export type DifferingValues = ReadonlyMap<string, readonly string[]>;

const valuesShownMax = 5;

export const exactTimeText = (timeMs: number): string => new Date(timeMs).toISOString();

export const refusal = (what: string, advice: readonly string[]): TimbalaError =>
  new TimbalaError('LABELS_DIFFER', [`${what}. These samples were not sent.`, ...advice].join('\n'));

export function valuesOf(all: readonly Labels[]): DifferingValues {
  const byName = Map.groupBy(
    all.flatMap((labels) => labels.entries()),
    ([name]) => name,
  );
  return new Map(byName.entries().map(([name, pairs]) => [name, [...new Set(pairs.map(([, value]) => value))].sort()]));
}

export function labelsText(differing: DifferingValues): string {
  const labels = [...differing].map(([name, values]) => {
    const shown = values.slice(0, valuesShownMax).map((value) => JSON.stringify(value));
    return `${name}=${[...shown, ...(values.length > valuesShownMax ? ['others'] : [])].join(' or ')}`;
  });
  return labels.join(' and ');
}

export const finding = (side: Conflict['side'], differing: DifferingValues): string =>
  `the node has these series ${side === 'node' ? 'with' : 'without'} ${labelsText(differing)}`;

const flagsOf = (differing: DifferingValues, valueOf: (values: readonly string[]) => string): string =>
  [...differing].map(([name, values]) => shellWord(`--label=${name}=${valueOf(values)}`)).join(' ');

export function adviceToAdd(extra: DifferingValues, removed: readonly string[]): string[] {
  const flags = flagsOf(new Map([...extra].filter(([name]) => removed.includes(name))), () => '');
  if (flags !== '') return [`If they are the same targets, remove ${flags}.`];
  const same = flagsOf(extra, (values) => (values.length === 1 ? (values[0] as string) : 'VALUE'));
  return [
    `If they are the same targets, add ${same}.`,
    `If they are another site's, add ${flagsOf(extra, () => 'VALUE')} with that site's own value.`,
  ];
}

/** `all`: the origins of the whole source. */
export function adviceToLeaveOut(extra: DifferingValues, origin: ImportOrigin, all: readonly ImportOrigin[]): string[] {
  const valuesIn = (name: string): Set<string> =>
    new Set(all.flatMap(({ external }) => new Map(external).get(name) ?? []));
  const names = [...extra.keys()];
  const leaving = flagsOf(extra, () => '');
  if (!names.every((name) => new Map(origin.external).has(name))) {
    return [
      'The series themselves have such a label, so it cannot be left out.',
      'If they are the same targets, scrape them with that label, and import again.',
      `To import them as they are, add ${leaving}.`,
    ];
  }
  // The node hides the number of a pod, so its stem is one value.
  const hasSeveral = (name: string): boolean =>
    hiddenIn(origin).names.includes(name)
      ? new Set([...valuesIn(name)].map(podStemOf)).size > 1
      : valuesIn(name).size > 1;
  const same = names.some(hasSeveral)
    ? "scrape them with timbala.store_external_labels: true, because other sites' blocks have other values"
    : `add ${leaving} to leave it out`;
  return [
    `If they are the same targets, ${same}.`,
    `If they are another site's, add ${flagsOf(extra, ([value]) => value as string)} to keep it.`,
  ];
}

export function adviceForReplicas(differing: DifferingValues): string[] {
  const ofPair = `If that label names the servers of a pair, start the nodes with --replica-labels=${[...differing.keys()].join()}.`;
  if (differing.has(podLabel)) return [ofPair];
  return [
    ofPair,
    `If it tells other things apart, such as the replicas of a database, add ${flagsOf(differing, () => '')}.`,
  ];
}

export function adviceForSpelling(stored: DifferingValues, { normalizesBounds }: ImportOrigin): string[] {
  const isNormal = [...stored.values()].flat().every((value) => boundText(value) === value);
  if (isNormal)
    return [
      'Prometheus 2 stores bounds as targets write them. To spell them as the node does, add --normalize-bounds.',
    ];
  if (normalizesBounds) return ['Its senders spell bounds as Prometheus 2 does, so remove --normalize-bounds.'];
  return [
    'Its senders spell bounds as Prometheus 2 does. End the import where they have begun, with --end.',
    'In a text, bounds keep their spelling if you remove the lines # TYPE.',
  ];
}

export const adviceForMoments = [
  `If another server has scraped them, add --label=${ownReplicaLabel}=old, with another name for each server. Queries then show one copy.`,
];

/** Selects these series and their like: those with the same values of these labels. */
export function selectorOf(series: readonly Labels[], names: Iterable<string>): Matcher[] {
  return Array.from(new Set(names), (name) => {
    const values = new Set(series.map((labels) => labels.get(name)));
    return values.size === 1 ? new Matcher(name, '=', [...values].join()) : new Matcher(name, '=~', patternOf(values));
  });
}

export const namesIn = ({ external, added }: ImportOrigin): string[] => [...external, ...added].map(([name]) => name);

export function deleteAdvice(matchers: readonly Matcher[], { startMs, endMs }: SourceRange): string[] {
  const selector = shellWord(`{${['__name__!=""', ...matchers].join()}}`);
  return [
    `  timbala delete ${selector} --start=${exactTimeText(startMs)} --end=${exactTimeText(endMs)} --dry-run`,
    'Make a backup, and check that the source has all that this shows. Then run it without --dry-run.',
  ];
}

/** For the downsampled blocks of a job, most of whose hours are thin. */
export function earlierImportText({ thinSeries, thinRange }: ComparedHours, blocks: readonly PlannedBlock[]): string {
  const names = blocks.flatMap(({ origin }) => [...namesIn(origin), ...hiddenIn(origin).names]);
  const { startMs, endMs } = hullOf(blocks.map(({ meta }) => rangeOfBlock(meta)));
  // The last window of a block has the time of its last sample, and so does not show as thin.
  const range = commonRange(
    { ...thinRange, endMs: thinRange.endMs + hourMs },
    { startMs, endMs: hourStartOf(endMs) + hourMs - 1 },
  );
  const lines = [
    'SAMPLES_DIFFER: the node has one sample for each downsampled window, as releases before 0.11.0 have imported them. ' +
      'Such samples lack their weight and their peaks. To replace them, delete them, and import again:',
    ...deleteAdvice(selectorOf([...thinSeries.values()], ['job', ...names]), range),
  ];
  return lines.join('\n');
}
