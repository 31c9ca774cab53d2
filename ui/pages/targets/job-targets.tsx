// The targets of one job, those that are down first. Their addresses come from outside, so none is a link.
import { useState } from 'preact/hooks';
import type { ShownTarget, TargetsPage } from '../../../src/api/target-pages.ts';
import { useLoaded } from '../../base/loaded.ts';
import { ask, nodeNowMs } from '../../base/node-api.ts';
import { shortNumber } from '../../base/numbers.ts';
import { visible } from '../../base/series.ts';
import { formatDuration } from '../../base/time.ts';
import { Annotations, FailureNotice } from '../../parts/notice.tsx';
import { SeriesName } from '../../parts/series-name.tsx';
import { type Column, Table } from '../../parts/table.tsx';
import { withManualLinks } from '../../parts/manual-links.tsx';
import { Relabeling } from './relabeling.tsx';

const firstCount = 20;

const keyOf = ({ tenant, scrapeUrl, labels }: ShownTarget): string => JSON.stringify([tenant, scrapeUrl, labels]);

function lastText({ health, lastScrape, lastScrapeDuration, scrapeInterval }: ShownTarget): string {
  if (health === 'unknown') return `due within ${scrapeInterval}`;
  const ago = formatDuration(Math.max(0, Math.round((nodeNowMs() - Date.parse(lastScrape)) / 1000)));
  return `${ago} ago, took ${shortNumber(lastScrapeDuration, 'seconds', 2)}`;
}

const columnsWith = (showRelabeling: (target: ShownTarget) => void): Column<ShownTarget>[] => [
  { title: 'State', cell: ({ health }) => <span class={`targets-health targets-${health}`}>{health}</span> },
  {
    title: 'Target',
    cell: (target) => (
      <>
        <p>
          {target.tenant && `${target.tenant} · `}
          {target.scrapeUrl}{' '}
          <button type="button" class="link" onClick={() => showRelabeling(target)}>
            Relabeling
          </button>
        </p>
        <SeriesName labels={target.labels} />
        {target.lastError && <p class="targets-error">{withManualLinks(visible(target.lastError))}</p>}
      </>
    ),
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
      {owners.length > 1 && <p class="quiet-text">fails over to {owners.filter((name) => name !== node).join(', ')}</p>}
    </>
  ),
  isExtra: true,
};

interface JobTargetsProps {
  readonly job: string;
  readonly search: string;
  readonly health: ShownTarget['health'] | undefined;
  readonly refreshMs: number;
}

export function JobTargets({ job, search, health, refreshMs }: JobTargetsProps) {
  const question = { state: 'active', scrapePool: job, search, health };
  const { value, error } = useLoaded(
    JSON.stringify(question),
    (signal) => ask<TargetsPage>('targets', question, signal),
    refreshMs,
  );
  const [chosen, setChosen] = useState<ShownTarget>();
  if (error) return <FailureNotice failure={error} />;
  if (!value) return <p class="quiet-text">Loading …</p>;
  const rows = value.data.activeTargets.toSorted((a, b) => a.health.localeCompare(b.health));
  const columns = columnsWith(setChosen);
  return (
    <div class="targets-active">
      <Annotations warnings={value.warnings} infos={[]} />
      <Table
        label={`Targets of ${job}`}
        columns={rows[0]?.owners ? [...columns, nodeColumn] : columns}
        rows={rows}
        firstCount={firstCount}
        rowKey={keyOf}
      />
      {chosen && <Relabeling target={chosen} onClose={() => setChosen(undefined)} />}
    </div>
  );
}
