// The targets of one job, those that are down first. Their addresses come from outside, so none is a link.
import type { ShownTarget, TargetsPage } from '../../../src/api/target-pages.ts';
import { useLoaded } from '../../base/loaded.ts';
import { ask, nodeNowMs } from '../../base/node-api.ts';
import { shortNumber } from '../../base/numbers.ts';
import { visible } from '../../base/series.ts';
import { formatDuration } from '../../base/time.ts';
import { FailureNotice } from '../../parts/notice.tsx';
import { SeriesName } from '../../parts/series-name.tsx';
import { type Column, Table } from '../../parts/table.tsx';

const keyOf = ({ tenant, scrapeUrl, labels }: ShownTarget): string => JSON.stringify([tenant, scrapeUrl, labels]);

function lastText({ health, lastScrape, lastScrapeDuration, scrapeInterval }: ShownTarget): string {
  if (health === 'unknown') return `due within ${scrapeInterval}`;
  const ago = formatDuration(Math.max(0, Math.round((nodeNowMs() - Date.parse(lastScrape)) / 1000)));
  return `${ago} ago, in ${shortNumber(lastScrapeDuration, 'seconds', 2)}`;
}

const columns: readonly Column<ShownTarget>[] = [
  {
    title: 'State',
    cell: ({ health }) => (
      <span class={`targets-health targets-${health}`}>{health === 'unknown' ? 'waiting' : health}</span>
    ),
    text: ({ health }) => health,
  },
  {
    title: 'Target',
    cell: ({ scrapeUrl, labels, lastError, tenant }) => (
      <>
        <p>
          {tenant && `${tenant} · `}
          {scrapeUrl}
        </p>
        <SeriesName labels={labels} />
        {lastError && <p class="targets-error">{visible(lastError)}</p>}
      </>
    ),
    text: (target) => keyOf(target) + target.lastError,
  },
  { title: 'Last scrape', cell: (target) => <span class="unbroken">{lastText(target)}</span>, isExtra: true },
  {
    title: 'Samples',
    cell: ({ samplesCount }) => samplesCount.toLocaleString('en'),
    compare: (a, b) => a.samplesCount - b.samplesCount,
    isNumber: true,
    isExtra: true,
  },
];

const nodeColumn: Column<ShownTarget> = {
  title: 'Scraped by',
  cell: ({ owners = [], node = owners[0] }) => (
    <>
      {node}
      {owners.length > 1 && <p class="quiet-text">else {owners.filter((name) => name !== node).join(', ')}</p>}
    </>
  ),
  text: ({ node = '' }) => node,
  isExtra: true,
};

export function JobTargets({ job, refreshMs }: { readonly job: string; readonly refreshMs: number }) {
  const { value, error } = useLoaded(
    job,
    (signal) => ask<TargetsPage>('targets', { state: 'active', scrapePool: job }, signal),
    refreshMs,
  );
  if (error) return <FailureNotice failure={error} />;
  const rows = [...(value?.data.activeTargets ?? [])].sort((a, b) => a.health.localeCompare(b.health));
  return (
    <Table
      label={`Targets of ${job}`}
      columns={rows[0]?.owners ? [...columns, nodeColumn] : columns}
      rows={rows}
      rowKey={keyOf}
    />
  );
}
