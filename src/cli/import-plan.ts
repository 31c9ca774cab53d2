// The plan of `timbala import DIRECTORY` as text: sources, times, labels, what is left out, and what is assumed.
import { count, minuteMs, timeText } from '../base/index.ts';
import {
  type Assumptions,
  type ImportPlan,
  ownReplicaLabel,
  type PlannedBlock,
  type PlannedHead,
  mimirTenantLabel,
} from '../import/index.ts';

/** A bucket may have thousands of blocks that are left out for the same harmless reason. */
const namedMax = 5;

export const inFolder = (folder: string): string => (folder === '' ? '' : ` in ${folder}`);

export function planText(plan: ImportPlan, path: string): string {
  const sources = Map.groupBy(plan.blocks, (each) =>
    JSON.stringify([each.folder, each.labels, each.meta.resolutionMs]),
  );
  const hidden = Map.groupBy(plan.hidden, ({ reason }) => reason);
  const lines = [
    ...[...sources.values()].map(blocksLine),
    ...plan.heads.map(headLine),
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
  const { folder, labels, meta } = blocks[0] as PlannedBlock;
  const endMs = blocks.reduce((latestMs, each) => Math.max(latestMs, each.meta.maxTimeMs), -Infinity);
  const samplesCount = blocks.reduce((sum, each) => sum + each.meta.samplesCount, 0);
  const what =
    meta.resolutionMs > 0 ? `downsampled to ${meta.resolutionMs / minuteMs} min` : count(samplesCount, 'sample');
  const times = `${timeText(meta.minTimeMs)} to ${timeText(endMs)}`;
  return `${count(blocks.length, 'block')}${inFolder(folder)}, ${times}, ${what}${labelsText(labels)}`;
}

function headLine({ folder, labels, fromMs }: PlannedHead): string {
  const times = fromMs === -Infinity ? 'all its samples' : `samples from ${timeText(fromMs)} on, and late ones`;
  return `the WAL${inFolder(folder)}, ${times}${labelsText(labels)}`;
}

function labelsText({ external, added }: PlannedHead['labels']): string {
  const all = [...external, ...added.filter(([name]) => !external.some(([other]) => other === name))];
  const pairs = all.map(([name, value]) => `${name}=${JSON.stringify(value)}`);
  return all.length === 0 ? '' : `, with {${pairs.join(', ')}}`;
}

function* notes({ blocks, heads, replicaLabels }: ImportPlan): Generator<string> {
  if (blocks.some(({ meta }) => meta.resolutionMs > 0)) {
    yield (
      'Downsampled blocks are read only for times that no finer block has. Counters keep their increase, and gauges get ' +
      'sum ÷ count. These blocks are read once before anything is sent, to tell the two apart.'
    );
  }
  for (const [name, isRenamed] of replicaLabels) {
    yield isRenamed
      ? `The label ${name} tells replicas apart. It is stored as ${ownReplicaLabel}, so that queries see one series. ` +
        `If senders still use ${name}, the nodes need --replica-labels=${name}.`
      : `The label ${name} seems to name a replica. It is stored as it is; with --replica-labels=${name}, nodes hide it.`;
  }
  const all = [...blocks, ...heads];
  if (all.some(({ labels }) => labels.external.some(([name]) => name === mimirTenantLabel))) {
    yield `The label ${mimirTenantLabel} keeps the directories apart. For other labels, import each directory alone with --label.`;
  }
}
