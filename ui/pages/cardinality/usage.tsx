// What each metric costs on disk, and whether anybody reads it. It changes nothing: for the ticked rows, it prints a rule to copy.
import { useState } from 'preact/hooks';
import type { BroadRead, MetricUsage, TenantUsage, UsageCosts, UsagePage } from '../../../src/api/status-pages.ts';
import { useLoaded } from '../../base/loaded.ts';
import { ask } from '../../base/node-api.ts';
import { shortNumber } from '../../base/numbers.ts';
import { visible } from '../../base/series.ts';
import { formatTime } from '../../base/time.ts';
import { FailureNotice, Notice } from '../../parts/notice.tsx';
import { type Column, Table } from '../../parts/table.tsx';
import { TextToCopy } from '../../parts/text-to-copy.tsx';
import { counted } from './cardinality.ts';
import { limitsText, relabelText } from './drop-rules.ts';

const rowsMax = 1000;
const firstCount = 10;
const unreadDaysMin = 30;
const choices = {
  'Most disk': { sort: 'disk' },
  'Most series': { sort: 'series' },
  Unread: { sort: 'disk', unread_days: unreadDaysMin },
} as const;

const keyOf = ({ tenant, metric }: MetricUsage): string => `${tenant} ${metric}`;
const dateOf = (timeMs: number): string => formatTime(timeMs, 'utc').slice(0, 10);
const bytesText = (bytes: number | undefined): string => (bytes === undefined ? '' : shortNumber(bytes, 'bytes', 3));

const tenantColumn: Column<{ readonly tenant: string }> = {
  title: 'Tenant',
  cell: ({ tenant }) => <span class="unbroken">{tenant}</span>,
};
const costColumns: Column<UsageCosts>[] = [
  {
    title: 'Active series',
    cell: ({ activeCount }) => activeCount.toLocaleString('en'),
    isNumber: true,
    isExtra: true,
  },
  { title: 'Disk per day', cell: ({ bytesPerDay }) => bytesText(bytesPerDay), isNumber: true },
];
const tenantColumns: Column<TenantUsage>[] = [
  tenantColumn,
  ...costColumns,
  {
    title: 'Unread per day',
    cell: ({ unreadCount, unreadBytesPerDay }) => unreadCount > 0 && bytesText(unreadBytesPerDay),
    isNumber: true,
  },
];

function LastRead({ lastReadMs, unreadDaysCount }: MetricUsage) {
  if (unreadDaysCount !== undefined) return <strong>not in {unreadDaysCount} days</strong>;
  return lastReadMs === undefined ? (
    <span class="quiet-text">none seen</span>
  ) : (
    <span class="unbroken">{dateOf(lastReadMs)}</span>
  );
}

export function Usage() {
  const [choice, setChoice] = useState<keyof typeof choices>('Most disk');
  const [ticked, setTicked] = useState<ReadonlyMap<string, MetricUsage>>(new Map());
  const { value, error, isLoading } = useLoaded(
    choice,
    async (signal) => (await ask<UsagePage>('status/usage', { ...choices[choice], limit: rowsMax }, signal)).data,
  );
  const toggle = (row: MetricUsage): void => {
    const next = new Map(ticked);
    setTicked(next.delete(keyOf(row)) ? next : next.set(keyOf(row), row));
  };
  const hasTenants = (value?.tenants.length ?? 0) > 1;
  const columns: Column<MetricUsage>[] = [
    {
      title: 'Metric',
      cell: (row) => (
        <label class="usage-metric">
          <input type="checkbox" checked={ticked.has(keyOf(row))} onChange={() => toggle(row)} />
          <bdi class="series-name">{visible(row.metric)}</bdi>
        </label>
      ),
    },
    ...(hasTenants ? [tenantColumn] : []),
    ...costColumns,
    { title: 'Last read', cell: (row) => <LastRead {...row} /> },
  ];
  return (
    <section class="usage" aria-busy={isLoading}>
      <div class="cardinality-head">
        <h2>Disk and reads</h2>
        <div class="joined" role="group" aria-label="Listed metrics">
          {(Object.keys(choices) as (keyof typeof choices)[]).map((each) => (
            <button key={each} type="button" aria-pressed={each === choice} onClick={() => setChoice(each)}>
              {each}
            </button>
          ))}
        </div>
      </div>
      {error && <FailureNotice failure={error} />}
      {!value && !error && <p class="result-empty">Measuring data files …</p>}
      {value?.lack && (
        <Notice kind="warning" title="No metric is marked as unread">
          The record of reads is incomplete: {value.lack}.
        </Notice>
      )}
      {value && <Summary {...value} />}
      {value && hasTenants && (
        <Table
          label="Disk by tenant"
          columns={tenantColumns}
          rows={value.tenants}
          firstCount={firstCount}
          rowKey={({ tenant }) => tenant}
        />
      )}
      {value && value.metrics.length > 0 && (
        <Table label="Disk by metric" columns={columns} rows={value.metrics} firstCount={firstCount} rowKey={keyOf} />
      )}
      {value?.metrics.length === 0 && choice === 'Unread' && <p class="result-empty">No metric counts as unread.</p>}
      {value && choice === 'Unread' && value.metrics.length > 0 && (
        <p>
          <button type="button" onClick={() => setTicked(new Map(value.metrics.map((row) => [keyOf(row), row])))}>
            Tick all {value.metrics.length.toLocaleString('en')}
          </button>
        </p>
      )}
      {value && ticked.size > 0 && <DropRule page={value} metrics={[...ticked.values()]} />}
    </section>
  );
}

function Summary({ window, tenants }: UsagePage) {
  const totalOf = (valueOf: (tenant: TenantUsage) => number | undefined): number =>
    tenants.reduce((sum, each) => sum + (valueOf(each) ?? 0), 0);
  const daysCount = Math.max(0, ...tenants.map(({ observedDaysCount }) => observedDaysCount));
  const unreadBytes = bytesText(totalOf((each) => each.unreadBytesPerDay));
  const unreadCount = totalOf((each) => each.unreadCount);
  return (
    <p>
      {window && <strong>About {bytesText(totalOf((each) => each.bytesPerDay))} a day for one copy. </strong>}
      {window &&
        unreadCount > 0 &&
        `Of that, ${unreadBytes} go to ${counted(unreadCount, 'unread metric', 'unread metrics')}. `}
      <span class="quiet-text">
        {window
          ? `Measured on the data files until ${dateOf(window.endMs - 1)}. `
          : 'Disk space is known once a whole day has been compacted. '}
        A metric is unread if no query or rule has named it in {unreadDaysMin} observed days;{' '}
        {counted(daysCount, 'day has', 'days have')} been observed. Tick metrics to get a rule that drops them.
      </span>
    </p>
  );
}

const broadColumns: Column<BroadRead>[] = [
  {
    title: 'Selector',
    cell: ({ selector }) =>
      selector ? <bdi class="series-name">{visible(selector)}</bdi> : 'A read of several tenants',
  },
  { title: 'User', cell: ({ user }) => <bdi>{visible(user)}</bdi> },
  { title: 'Last read', cell: ({ lastReadMs }) => <span class="unbroken">{dateOf(lastReadMs)}</span> },
];

function DropRule({ page, metrics }: { readonly page: UsagePage; readonly metrics: readonly MetricUsage[] }) {
  const broadReads = page.broadReads.filter(({ tenant }) => metrics.some((each) => each.tenant === tenant));
  const usedCount = metrics.filter(({ unreadDaysCount }) => unreadDaysCount === undefined).length;
  return (
    <div class="usage-rule">
      <h3>Drop {counted(metrics.length, 'metric', 'metrics')}</h3>
      <Notice
        kind={usedCount > 0 ? 'warning' : 'info'}
        title={
          usedCount > 0
            ? `${counted(usedCount, 'ticked metric is', 'ticked metrics are')} not marked as unread`
            : 'Check before you drop'
        }
      >
        Timbala knows queries, not dashboards. A dashboard that nobody opened has read nothing, and neither has the
        template of an alert that never fired.
      </Notice>
      {broadReads.length > 0 && (
        <>
          <p>
            These broad reads, such as federation or exports, name no metric or most of them. They may need what you
            drop.
          </p>
          <Table
            label="Broad reads"
            columns={broadColumns}
            rows={broadReads}
            firstCount={firstCount}
            rowKey={(row) => broadReads.indexOf(row)}
          />
        </>
      )}
      <p>Add this to the configuration file of every node. It drops new samples, and keeps those that are stored.</p>
      <TextToCopy text={limitsText(metrics, page.areTenantsOn)} />
      <p>
        Or add this to the scrape jobs, which saves more CPU time. It also stops forwarding these metrics, and does not
        affect recording rules.
      </p>
      <TextToCopy text={relabelText(metrics, page.areTenantsOn)} />
    </div>
  );
}
