// The targets of the whole cluster, job by job, and why a target or a metric is missing.
import { useState } from 'preact/hooks';
import type { ShownJob } from '../../../src/api/target-pages.ts';
import { useLoaded } from '../../base/loaded.ts';
import { ask } from '../../base/node-api.ts';
import { visible } from '../../base/series.ts';
import { Annotations, FailureNotice, Notice } from '../../parts/notice.tsx';
import { DroppedTargets } from './dropped-targets.tsx';
import { JobTargets } from './job-targets.tsx';
import { MetricSearch } from './metric-search.tsx';

const refreshMs = 5_000;
/** With more jobs, only those with a target that is down are open at first. */
const openJobsMax = 3;

const totalOf = ({ upCount, downCount, unknownCount }: ShownJob): number => upCount + downCount + unknownCount;

function Job({ job, opens }: { readonly job: ShownJob; readonly opens: boolean }) {
  const [isOpen, setOpen] = useState(opens || job.downCount > 0);
  return (
    <details class="targets-job" open={isOpen} onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>
        <bdi>{visible(job.name)}</bdi>
        <span class={`targets-health ${job.downCount > 0 ? 'targets-down' : ''}`}>
          {totalOf(job) === 0 ? 'no targets' : `${job.upCount} of ${totalOf(job)} up`}
        </span>
      </summary>
      {job.place && <p class="quiet-text">From {job.place}</p>}
      {isOpen && totalOf(job) > 0 && <JobTargets job={job.name} refreshMs={refreshMs} />}
      {isOpen && Boolean(job.droppedCount) && <DroppedTargets job={job.name} count={job.droppedCount ?? 0} />}
    </details>
  );
}

export default function TargetsPage() {
  const { value, error } = useLoaded(
    'jobs',
    (signal) => ask<readonly ShownJob[]>('status/jobs', {}, signal),
    refreshMs,
  );
  const jobs = value?.data ?? [];
  return (
    <>
      <h1>Targets</h1>
      {error && <FailureNotice failure={error} />}
      {!value && !error && <p class="result-empty">Loading …</p>}
      {value && <Annotations warnings={value.warnings} infos={[]} />}
      {jobs
        .flatMap(({ problems = [] }) => problems)
        .map(({ what, remedy }) => (
          <Notice key={what} kind="warning" title={what}>
            {remedy}
          </Notice>
        ))}
      {value && jobs.length === 0 && (
        <Notice kind="info" title="Nothing is scraped">
          Start the node with <code>--config-file=prometheus.yml --scrape=on</code>. It then scrapes the jobs in{' '}
          <code>scrape_configs</code>.
        </Notice>
      )}
      {jobs.length > 0 && <MetricSearch />}
      {jobs.map((job) => (
        <Job key={job.name} job={job} opens={jobs.length <= openJobsMax} />
      ))}
    </>
  );
}
