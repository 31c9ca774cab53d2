// The targets of the whole cluster, job by job, and why a target or a metric is missing. The node searches and counts, and only open jobs
// are fetched: with their discovered labels, all targets together may take tens of megabytes.
import type { ShownJob, ShownTarget } from '../../../src/api/target-pages.ts';
import { hasWords, wordsOf } from '../../../src/base/word-search.ts';
import { useLoaded } from '../../base/loaded.ts';
import { ask } from '../../base/node-api.ts';
import { visible } from '../../base/series.ts';
import { FilterBar, useFilters } from '../../parts/filters.tsx';
import { Fold } from '../../parts/fold.tsx';
import { useGrowth } from '../../parts/growth.tsx';
import { Annotations, FailureNotice, Notice } from '../../parts/notice.tsx';
import { RefusedFiles } from '../../parts/problem-list.tsx';
import { DroppedTargets } from './dropped-targets.tsx';
import { JobTargets } from './job-targets.tsx';
import { MetricSearch } from './metric-search.tsx';

const refreshMs = 5_000;
/** With more jobs, only so many of those with a target that is down are open at first. */
const openJobsMax = 3;
/** One broken discovery may give every job a problem. */
const firstProblemsCount = 5;

const totalOf = ({ upCount, downCount, unknownCount }: ShownJob): number => upCount + downCount + unknownCount;

function healthText(job: ShownJob, isSearched: boolean): string {
  if (totalOf(job) === 0) return 'no targets';
  const [up, total] = [job.upCount, totalOf(job)].map((count) => count.toLocaleString('en'));
  if (job.unknownCount === totalOf(job)) return `${total} not scraped yet`;
  return isSearched ? `${total} found, ${up} up` : `${up} of ${total} up`;
}

interface JobProps {
  readonly job: ShownJob;
  readonly search: string;
  readonly health: ShownTarget['health'] | undefined;
  readonly opens: boolean;
}

function Job({ job, search, health, opens }: JobProps) {
  const summary = (
    <>
      <bdi>{visible(job.name)}</bdi>
      <span class={`targets-health ${job.downCount > 0 ? 'targets-down' : ''}`}>{healthText(job, search !== '')}</span>
    </>
  );
  return (
    <Fold class="targets-job" summary={summary} opens={opens}>
      {job.place && <p class="quiet-text">Defined in {job.place}</p>}
      {totalOf(job) > 0 && <JobTargets job={job.name} search={search} health={health} refreshMs={refreshMs} />}
      {Boolean(job.droppedCount) && <DroppedTargets job={job.name} count={job.droppedCount ?? 0} />}
    </Fold>
  );
}

function Problems({ kind, jobs }: { readonly kind: 'error' | 'warning'; readonly jobs: readonly ShownJob[] }) {
  const all = jobs.flatMap(({ problems = [] }) => problems);
  const [drawnCount, end] = useGrowth(all.length, firstProblemsCount);
  return (
    <>
      {all.slice(0, drawnCount).map(({ what, remedy }, index) => (
        <Notice key={index} kind={kind} title={what}>
          {remedy}
        </Notice>
      ))}
      {end}
    </>
  );
}

export default function TargetsPage() {
  const filters = useFilters('health', ['down', 'up', 'unknown']);
  const { value, error } = useLoaded(
    filters.search,
    async (signal) => {
      const { search } = filters;
      return { search, ...(await ask<readonly ShownJob[]>('status/jobs', { search }, signal)) };
    },
    refreshMs,
  );
  // While a new search is under way, the list stays that of the one before.
  const { data = [], warnings = [], search = '' } = value ?? {};
  const health = filters.state;
  const jobs = data.filter(({ isRejected }) => !isRejected);
  const shown = jobs
    .filter((job) => (health ? job[`${health}Count`] > 0 : totalOf(job) > 0 || hasWords([job.name], wordsOf(search))))
    .sort((a, b) => Math.sign(b.downCount) - Math.sign(a.downCount));
  return (
    <>
      <h1>Targets</h1>
      {error && <FailureNotice failure={error} />}
      {!value && !error && <p class="result-empty">Loading …</p>}
      <RefusedFiles />
      <Problems kind="error" jobs={data.filter(({ isRejected }) => isRejected)} />
      <Annotations warnings={warnings} infos={[]} />
      <Problems kind="warning" jobs={jobs} />
      {value && data.length === 0 && (
        <Notice kind="info" title="Nothing is scraped">
          To scrape the jobs in <code>scrape_configs</code>, start the node with{' '}
          <code>--config-file=prometheus.yml --scrape=on</code>. See docs/operating/scraping.md.
        </Notice>
      )}
      {jobs.length > 0 && (
        <div class="targets-tools">
          <FilterBar
            label="Search targets"
            placeholder="Search jobs, URLs, labels and errors"
            filters={filters}
            countOf={(each) => jobs.reduce((sum, job) => sum + job[`${each}Count`], 0)}
          />
          <MetricSearch />
        </div>
      )}
      {jobs.length > 0 && shown.length === 0 && (
        <p class="result-empty">No active target matches these filters. Dropped targets are listed under their job.</p>
      )}
      <div class={error ? 'last-response' : ''}>
        {shown.map((job, index) => (
          <Job
            key={job.name}
            job={job}
            search={search}
            health={health}
            opens={shown.length <= openJobsMax || (index < openJobsMax && job.downCount > 0)}
          />
        ))}
      </div>
    </>
  );
}
