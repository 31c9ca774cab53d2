// Lists the problems of a node for the status page, each with its remedy. The same facts are in its log, its readiness
// and its metrics.
import type { Problem, StorageStatusPage } from '../../api/index.ts';
import type { ClusterEvent, MemberState, RepairFailure } from '../../cluster/index.ts';
import { dayMs } from '../../base/index.ts';
import type { BugTally } from '../../ports/index.ts';
import type { ReplayReport } from '../../storage/index.ts';
import type { FileInForce } from '../common/feature.ts';
import type { OpenPort } from '../http/open-ports.ts';
import { sizeProblems, unreadableProblems } from './sample-problems.ts';

export interface ProblemSources {
  readonly isReady: boolean;
  readonly nowMs: number;
  readonly bugs: BugTally;
  /** Undefined unless the node has an entry in a cluster. */
  readonly memberState?: MemberState | undefined;
  /** Why an active member is not ready. */
  readonly hindrance?: string | undefined;
  readonly repairFailures?: readonly RepairFailure[] | undefined;
  /** Undefined if the ingester or the compactor did not answer. */
  readonly storage: StorageStatusPage | undefined;
  readonly generationsCount: number;
  /** Labels such as `prometheus_replica` in which alone some recent series differ, and those of `--replica-labels`. */
  readonly pairLabels: { readonly found: readonly string[]; readonly given: readonly string[] };
  readonly replay: ReplayReport | undefined;
  readonly queryWorkersDiedCount: number;
  readonly residentBytes: number;
  readonly memoryBytes: number;
  readonly openPorts: readonly OpenPort[];
  readonly file: Pick<FileInForce, 'placeOf'>;
  /** Of the configuration, of features, and of work that keeps failing. */
  readonly others?: readonly Problem[];
}

/** Long enough to buy another disk. */
const diskWarningMs = 14 * dayMs;
/** One accepts writes, one is written to parts, and one waits for that. */
const generationsMax = 3;

/** The most severe first. */
export function problemsOf(sources: ProblemSources): Problem[] {
  return bySeverity([
    ...readiness(sources),
    ...disk(sources),
    ...damage(sources),
    ...internalErrors(sources),
    ...repair(sources),
    ...(sources.storage ? sizeProblems(sources.storage, sources.memberState !== undefined) : []),
    ...memory(sources),
    ...(sources.others ?? []),
    ...access(sources),
    ...pairs(sources),
  ]);
}

export function bySeverity<Each extends Problem>(problems: readonly Each[]): Each[] {
  return [...problems.filter(({ level }) => level === 'error'), ...problems.filter(({ level }) => level === 'warning')];
}

export function eventProblems(events: readonly ClusterEvent[]): Problem[] {
  // A member may have lost several data directories.
  const distinct = new Map(events.map((event) => [event.what, event]));
  return [...distinct.values()].flatMap(({ level, what, risk, remedy }) =>
    level === 'info'
      ? []
      : {
          level,
          what,
          remedy: [remedy, risk, !remedy && 'See the Cluster page for details.'].filter(Boolean).join(' '),
        },
  );
}

function readiness({ isReady, memberState, hindrance, storage, replay }: ProblemSources): Problem[] {
  if (isReady) return [];
  const isReplaying = storage?.head.isReplaying ?? replay === undefined;
  // It is unready on purpose, so that load balancers stop sending to it.
  if (memberState === 'leaving' && !isReplaying && hindrance === undefined) return [];
  return [
    {
      level: 'error',
      what: isReplaying
        ? 'The node is not ready: it is replaying the WAL, and does not serve queries yet.'
        : `The node is not ready: ${hindrance ?? 'it is not an active member of its cluster'}.`,
      remedy: isReplaying ? 'Wait: it takes seconds to minutes.' : 'See the Cluster page for the reason.',
    },
  ];
}

function disk({ storage, generationsCount }: ProblemSources): Problem[] {
  if (!storage) {
    return [
      {
        level: 'error',
        what: 'The storage of this node does not respond.',
        remedy: 'Look at its log. If this does not change, restart the node.',
      },
    ];
  }
  const { forecast, nowMs } = storage;
  const problems: Problem[] = [];
  if (storage.disk.isFull) {
    problems.push({
      level: 'error',
      what: 'The disk is full: writes are refused.',
      remedy: 'Free some space, or restart the node with a lower --retention. The node then accepts writes again.',
    });
  } else if (forecast.outcome === 'full' && forecast.atMs - nowMs < diskWarningMs) {
    const days = Math.max(1, Math.round((forecast.atMs - nowMs) / dayMs));
    problems.push({
      level: 'warning',
      what: `The disk will be full in ${days} ${days === 1 ? 'day' : 'days'} at the growth rate of the last day.`,
      remedy:
        'Use a larger disk, or restart the node with a lower --retention. The Storage page shows what takes the space.',
    });
  }
  if (generationsCount > generationsMax) {
    problems.push({
      level: 'error',
      what: 'Recent samples are not being flushed to data files, so memory use and the WAL are growing.',
      remedy:
        'Look for flush-failed in the log, which has the reason. If there is none, the disk or the CPUs are too slow.',
    });
  }
  return problems;
}

function damage({ storage, replay, file }: ProblemSources): Problem[] {
  const problems = storage ? unreadableProblems(storage, file.placeOf(['timbala', 'bucket'])) : [];
  const damages = replay?.damage.filter(({ kind }) => kind === 'corrupt') ?? [];
  if (damages.length > 0) {
    problems.push({
      level: 'error',
      what: `The WAL was damaged in ${damages.length} ${damages.length === 1 ? 'place' : 'places'} at the start: samples may be missing.`,
      remedy: 'Look for log-damaged in the log, which names the file. Check the disk.',
    });
  }
  return problems;
}

function internalErrors({ bugs, nowMs }: ProblemSources): Problem[] {
  if (bugs.count === 0 || nowMs - bugs.lastMs > dayMs) return [];
  return [
    {
      level: 'warning',
      what: 'The node has had an internal error in the last day. This is a bug in Timbala, and some work may have failed.',
      remedy: 'Please report it, with the internal-error lines of the log and the file that timbala report creates.',
    },
  ];
}

function repair({ repairFailures = [] }: ProblemSources): Problem[] {
  return repairFailures.map(({ owner, reason }) => ({
    level: 'warning',
    what: `Repair${owner === undefined ? '' : ` with ${owner}`} keeps failing, so some samples may lack a copy: ${reason}.`,
    remedy: `Check the disk and the log of this node${owner === undefined ? '' : `, and of ${owner}`}. The node retries automatically.`,
  }));
}

function memory({ queryWorkersDiedCount, residentBytes, memoryBytes }: ProblemSources): Problem[] {
  const problems: Problem[] = [];
  if (residentBytes > memoryBytes) {
    problems.push({
      level: 'warning',
      what: 'The node uses more memory than its limit.',
      remedy: 'Raise --memory or the limit of its container, or send fewer series.',
    });
  }
  if (queryWorkersDiedCount > 0) {
    const times = queryWorkersDiedCount === 1 ? 'once' : `${queryWorkersDiedCount} times`;
    problems.push({
      level: 'warning',
      what: `A query took all memory of its worker, ${times} since the start.`,
      remedy: 'Look for query-worker-died in the log. Query fewer series, or shorter ranges.',
    });
  }
  return problems;
}

function pairs({ pairLabels: { found, given } }: ProblemSources): Problem[] {
  const missing = found.filter((name) => !given.includes(name));
  if (missing.length === 0) return [];
  return [
    {
      level: 'warning',
      what: `Some series differ only in the label ${missing.join(' or ')}. If an HA pair sends them, sums count them twice.`,
      remedy: `If so, start every node with --replica-labels=${[...given, ...missing].join()}. It applies to old samples, too.`,
    },
  ];
}

const sentence = (text: string): string => `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;

function access({ openPorts }: ProblemSources): Problem[] {
  return openPorts.map(({ reason, remedy }) => ({
    level: 'warning',
    what: sentence(reason),
    remedy: sentence(remedy),
  }));
}
