// The targets of one job, those that are down first. Their addresses come from outside, so none is a link.
import { useState } from 'preact/hooks';
import type { ShownTarget, TargetsPage } from '../../../src/api/target-pages.ts';
import { useLoaded } from '../../base/loaded.ts';
import { ask, nodeNowMs } from '../../base/node-api.ts';
import { shortNumber } from '../../base/numbers.ts';
import { overdueAgeMs } from '../../base/overdue.ts';
import { visible } from '../../base/series.ts';
import { roughSpan } from '../../base/spans.ts';
import { formatDuration, parseDuration } from '../../base/time.ts';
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

function Overdue({ target, askedMs }: { readonly target: ShownTarget; readonly askedMs: number }) {
  const ageMs = overdueAgeMs(target.lastScrape, parseDuration(target.scrapeInterval) ?? 0, askedMs);
  return ageMs ? (
    <p class="targets-error">Its scrape is overdue, so its state is that of {roughSpan(ageMs)} ago.</p>
  ) : null;
}

const columnsWith = (askedMs: number, showRelabeling: (target: ShownTarget) => void): Column<ShownTarget>[] => [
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
        <Overdue target={target} askedMs={askedMs} />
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
    async (signal) => ({ askedMs: nodeNowMs(), ...(await ask<TargetsPage>('targets', question, signal)) }),
    refreshMs,
  );
  const [chosen, setChosen] = useState<ShownTarget>();
  if (!value) return error ? <FailureNotice failure={error} /> : <p class="quiet-text">Loading …</p>;
  const rows = value.data.activeTargets.toSorted((a, b) => a.health.localeCompare(b.health));
  const columns = columnsWith(value.askedMs, setChosen);
  return (
    <div class="targets-active">
      {/* The page says once that the node does not respond, and how old its data is. */}
      {error && error.type !== 'unreachable' && <FailureNotice failure={error} />}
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
