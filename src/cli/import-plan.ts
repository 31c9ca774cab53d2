// The plan of `timbala import DIRECTORY` as text: sources, times, labels, what is left out, and what is assumed.
import { count, durationText, hourMs, minuteMs, secondMs, sizeText, sumOf, timeText } from '../base/index.ts';
import {
  type Assumptions,
  derivedReplica,
  hiddenIn,
  type ImportPlan,
  ownReplicaLabel,
  type PlannedBlock,
  type PlannedHead,
  mimirTenantLabel,
} from '../import/index.ts';
import { replicaLabelName } from '../model/index.ts';

/** A bucket may have thousands of blocks that are left out for the same harmless reason. */
const namedMax = 5;

export const inFolder = (folder: string): string => (folder === '' ? '' : ` in ${folder}`);

export function planText(plan: ImportPlan, path: string): string {
  const sources = Map.groupBy(plan.blocks, (each) =>
    JSON.stringify([each.folder, each.origin, each.meta.resolutionMs]),
  );
  const hidden = Map.groupBy(plan.hidden, ({ reason }) => reason);
  const lines = [
    ...[...sources.values()].map(blocksLine),
    ...plan.heads.map(headLine),
    ...(plan.stored.length > 0 ? [`stored already, by the receipt: ${count(plan.stored.length, 'block')}`] : []),
    ...[...hidden].map(([reason, blocks]) => {
      const names = blocks.slice(0, namedMax).map(({ directory }) => directory || path);
      const more = blocks.length > namedMax ? ` and ${count(blocks.length - namedMax, 'other')}` : '';
      return `left out, ${reason}: ${names.join(', ')}${more}`;
    }),
    ...plan.incomplete.map(({ directory, reason }) => `cannot be read: ${directory || path}: ${reason}`),
  ];
  return [`Plan for ${path}:`, ...lines.map((line) => `  ${line}`), ...notes(plan), ''].join('\n');
}

/** Names every metric, because the user can check only what is named. Empty if nothing was assumed. */
export function assumptionsText({ againstName, byName, mixed }: Assumptions): string {
  const lists = [
    ['counters, because they rise like counters, though their names do not say so', againstName.counter],
    ['gauges, because they fall like gauges, though their names are those of counters', againstName.gauge],
    ['counters by their names, because their values do not tell', byName.counter],
    ['gauges by their names, because their values do not tell', byName.gauge],
    ['counters in some series, and gauges in others', mixed],
  ] as const;
  const lines = lists.flatMap(([what, names]) => (names.length > 0 ? `  ${what}: ${names.join(', ')}` : []));
  if (lines.length === 0) return '';
  const advice =
    'To decide otherwise, add --counter=REGEX or --gauge=REGEX. Samples that were sent must be deleted first.';
  return ['In downsampled blocks, these metrics are treated as', ...lines, advice, ''].join('\n');
}

function blocksLine(blocks: readonly PlannedBlock[]): string {
  const { folder, origin, meta } = blocks[0] as PlannedBlock;
  const endMs = blocks.reduce((latestMs, each) => Math.max(latestMs, each.meta.maxTimeMs), -Infinity);
  const samplesCount = blocks.reduce((sum, each) => sum + each.meta.samplesCount, 0);
  const what =
    meta.resolutionMs > 0 ? `downsampled to ${meta.resolutionMs / minuteMs} min` : count(samplesCount, 'sample');
  const times = `${timeText(meta.minTimeMs)} to ${timeText(endMs)}`;
  return `${count(blocks.length, 'block')}${inFolder(folder)}, ${times}, ${what}${labelsText(origin)}`;
}

function headLine({ folder, origin, fromMs }: PlannedHead): string {
  const times = fromMs === -Infinity ? 'all its samples' : `samples from ${timeText(fromMs)} on, and late ones`;
  return `the WAL${inFolder(folder)}, ${times}${labelsText(origin)}`;
}

function labelsText({ external, added }: PlannedHead['origin']): string {
  const all = [...external, ...added];
  const pairs = all.map(([name, value]) => `${name}=${JSON.stringify(value)}`);
  return all.length === 0 ? '' : `, with {${pairs.join(', ')}}`;
}

/** What one series takes for each hour that is made of downsampled blocks, if it was scraped every 15 seconds. */
const derivedHour = { samplesCount: 240, sizeBytes: 41 };
const samplesPerSecond = 3e6;

function derivedNote(blocks: readonly PlannedBlock[]): string {
  const hoursIn = (some: readonly PlannedBlock[]): number =>
    sumOf(some, ({ meta }) => (meta.samplesCount * meta.resolutionMs) / hourMs);
  // Of the servers of a pair, only one supplies each hour.
  const pairs = Map.groupBy(
    blocks,
    ({ origin }) => `${origin.external.filter(([name]) => !hiddenIn(origin).names.includes(name))}`,
  );
  const hoursCount = sumOf([...pairs.values()], (ofPair) =>
    Math.max(
      ...Map.groupBy(ofPair, ({ origin }) => `${origin.external}`)
        .values()
        .map(hoursIn),
    ),
  );
  const startMs = blocks[0]?.meta.minTimeMs ?? 0;
  const endMs = blocks.reduce((latestMs, { meta }) => Math.max(latestMs, meta.maxTimeMs), -Infinity);
  const size = sizeText(hoursCount * derivedHour.sizeBytes);
  const time = durationText((secondMs * hoursCount * derivedHour.samplesCount) / samplesPerSecond);
  return (
    `Downsampled blocks fill the empty hours from ${timeText(startMs)} to ${timeText(endMs)}, as ${ownReplicaLabel}="${derivedReplica}". ` +
    `Each window gets as many samples as it had. At a scrape interval of 15 s, they take about ${size} before replication, ` +
    `and ${time} on one thread. These blocks are read once before, to tell counters from gauges.`
  );
}

function* notes({ blocks, heads }: ImportPlan): Generator<string> {
  const derived = blocks.filter(({ origin }) => origin.isDerived);
  if (derived.length > 0) yield derivedNote(derived);
  const movedIn = ({ meta, origin }: PlannedBlock): string[] =>
    (meta.externalLabels ?? []).flatMap(([name]) =>
      replicaLabelName.test(name) && !origin.isDerived && !new Map(origin.external).has(name) ? name : [],
    );
  for (const name of new Set(blocks.flatMap(movedIn))) {
    yield (
      `The label ${name} names a replica. It is stored as ${ownReplicaLabel}, so that queries see one series. ` +
      `If senders still use ${name}, the nodes need --replica-labels=${name}.`
    );
  }
  if ([...blocks, ...heads].some(({ origin }) => origin.external.some(([name]) => name === mimirTenantLabel))) {
    yield `The label ${mimirTenantLabel} keeps the directories apart. For other labels, import each directory alone with --label.`;
  }
}
