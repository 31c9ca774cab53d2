// Jobs of scraping that the cluster would lose with one member or one zone. Samples have three copies, but each job is only on the members
// whose file has it. While none of them runs, its targets have no `up` either, so no alert notices.
import type { ListedProblem } from '../../api/index.ts';
import type { MemberJobs } from '../common/feature.ts';

export interface ScrapingMember {
  readonly name: string;
  /** Empty if it has none. */
  readonly zone: string;
  /** Undefined if it has not told them. */
  readonly jobs: MemberJobs | undefined;
}

const namedMax = 5;

/** `members`: all active ones. */
export function jobProblems(members: readonly ScrapingMember[]): ListedProblem[] {
  if (members.some(({ jobs }) => !jobs)) return [];
  const exempt = new Set(members.flatMap(({ jobs }) => jobs?.exempt ?? []));
  const names = new Set(members.flatMap(({ jobs }) => jobs?.shared ?? [])).difference(exempt);
  const holdersOf = (job: string): ScrapingMember[] => members.filter(({ jobs }) => jobs?.shared.includes(job));
  const byHolders = Map.groupBy([...names].sort(), (job) =>
    holdersOf(job)
      .map(({ name }) => name)
      .join(),
  );
  return [...byHolders.values()].flatMap((jobs): ListedProblem[] => {
    const holders = holdersOf(jobs[0] ?? '');
    const zone = holders[0]?.zone ?? '';
    const isInZone = (member: ScrapingMember): boolean => member.zone === zone;
    const isOfOneMember = holders.length === 1 && members.length > 1;
    if (!isOfOneMember && (zone === '' || !holders.every(isInZone) || members.every(isInZone))) return [];
    const more = jobs.length > namedMax ? ` and ${jobs.length - namedMax} more` : '';
    const named = `the ${jobs.length > 1 ? 'jobs' : 'job'} ${jobs.slice(0, namedMax).join(', ')}${more}`;
    const who = isOfOneMember ? 'this member scrapes' : `members in the zone ${zone} scrape`;
    return [
      {
        level: 'warning',
        ...(isOfOneMember && { topic: 'scraping' }),
        what: `Only ${who} ${named}. While ${isOfOneMember ? 'it' : 'that zone'} is down, the targets have no samples and no "up".`,
        remedy: `Give ${isOfOneMember ? 'another member' : 'a member in another zone'} --scrape=on and the same jobs.`,
        nodes: holders.map(({ name }) => name).sort(),
      },
    ];
  });
}
