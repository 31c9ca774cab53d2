// How tenants share a queue. Within a tenant, the order is that of arrival.
import type { JobQueue } from './jobs.ts';
import type { ScheduledJob } from './state.ts';

const tenantOf = ({ job }: ScheduledJob): string => ('tenant' in job ? job.tenant : '');

export const waitingIn = (jobs: readonly ScheduledJob[], queue: JobQueue): ScheduledJob[] =>
  jobs.filter(({ stage }) => stage.name === 'queued' && stage.queue === queue);

/** A free slot goes to the waiting tenant that holds the fewest, and among equal ones to the first in the queue. */
export function nextOf(waiting: readonly ScheduledJob[], holders: readonly ScheduledJob[]): ScheduledJob {
  const held = Map.groupBy(holders, tenantOf);
  const countOf = (each: ScheduledJob): number => held.get(tenantOf(each))?.length ?? 0;
  return waiting.reduce((best, each) => (countOf(each) < countOf(best) ? each : best));
}

/** The other waiting jobs of a tenant that has just got a slot go to the end of the queue, so that equal tenants alternate. */
export function afterServing(jobs: readonly ScheduledJob[], served: ScheduledJob, queue: JobQueue): ScheduledJob[] {
  const moved = new Set(waitingIn(jobs, queue).filter((each) => tenantOf(each) === tenantOf(served)));
  return [...jobs.filter((each) => !moved.has(each)), ...moved];
}

/** The job that a full queue refuses: the newest of the tenant with the most, if that has two more than the tenant of `arrived`. */
export function surplusOf(waiting: readonly ScheduledJob[], arrived: ScheduledJob): ScheduledJob {
  const byTenant = Map.groupBy(waiting, tenantOf);
  const longest = byTenant.values().reduce((most, each) => (each.length > most.length ? each : most));
  const ownCount = byTenant.get(tenantOf(arrived))?.length ?? 0;
  return (longest.length > ownCount + 1 ? longest.at(-1) : undefined) ?? arrived;
}
