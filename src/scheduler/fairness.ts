// How readers share a queue. A reader is a path: a tenant, its user, and that user's dashboard. Each level is shared only within the one
// above it, so a client that invents dashboards gains nothing against other users. The jobs of one reader keep their order of arrival.
//
// The groups are worked out from the jobs at each decision, so a name takes no memory after its last job.
import { present } from '../base/index.ts';
import type { JobQueue } from './jobs.ts';
import type { ScheduledJob } from './state.ts';

const levels: readonly ((scheduled: ScheduledJob) => string | undefined)[] = [
  ({ job }) => ('tenant' in job ? job.tenant : undefined),
  ({ job }) => (job.kind === 'query' ? job.user : undefined),
  ({ job }) => (job.kind === 'query' ? job.dashboard : undefined),
];

const isWaitingIn = ({ stage }: ScheduledJob, queue: JobQueue): boolean =>
  stage.name === 'queued' && stage.queue === queue;

export const waitingIn = (jobs: readonly ScheduledJob[], queue: JobQueue): ScheduledJob[] =>
  jobs.filter((each) => isWaitingIn(each, queue));

/** At each level, a free slot goes to the waiting group that holds the fewest, and among equal ones to the first in the queue. */
export function nextOf(waiting: readonly ScheduledJob[], holders: readonly ScheduledJob[]): ScheduledJob {
  let candidates = waiting;
  let rivals = holders;
  for (const nameOf of levels) {
    const held = Map.groupBy(rivals, nameOf);
    const countOf = (each: ScheduledJob): number => held.get(nameOf(each))?.length ?? 0;
    const first = candidates.find((each) => countOf(each) === 0);
    const name = nameOf(first ?? candidates.reduce((best, each) => (countOf(each) < countOf(best) ? each : best)));
    candidates = candidates.filter((each) => nameOf(each) === name);
    rivals = held.get(name) ?? [];
  }
  return present(candidates[0], 'a waiting job');
}

/**
 * Makes equal groups alternate. The waiting jobs of the tenant that has just got a slot go to the end of the queue. Those of the served
 * user go behind them, and those of the served dashboard come last.
 */
export function afterServing(jobs: readonly ScheduledJob[], served: ScheduledJob, queue: JobQueue): ScheduledJob[] {
  const names = levels.map((nameOf) => nameOf(served));
  const sharedLevelsCount = (each: ScheduledJob): number => {
    let count = 0;
    if (isWaitingIn(each, queue)) while (count < levels.length && levels[count]?.(each) === names[count]) count++;
    return count;
  };
  const places: ScheduledJob[][] = [[], ...levels.map(() => [])];
  for (const each of jobs) places[sharedLevelsCount(each)]?.push(each);
  return places.reduce((all, place) => all.concat(place));
}

/**
 * The job that a full queue refuses. If a group has two more waiting than that of `arrived`, it is the newest job of that group's longest
 * branch. The highest such level counts. Otherwise it is `arrived`.
 */
export function surplusOf(waiting: readonly ScheduledJob[], arrived: ScheduledJob): ScheduledJob {
  let branch = waiting;
  let isOwn = true;
  for (const nameOf of levels) {
    const groups = Map.groupBy(branch, nameOf);
    const longest = groups.values().reduce((most, each) => (each.length > most.length ? each : most), []);
    const own = groups.get(nameOf(arrived)) ?? [];
    isOwn &&= longest.length < own.length + 2;
    branch = isOwn ? own : longest;
  }
  return isOwn ? arrived : present(branch.at(-1), 'a waiting job');
}
