// What each metric costs on disk, and whether anybody reads it. It changes nothing: for the ticked rows, it prints a rule to copy.
import { useEffect, useRef, useState } from 'preact/hooks';
import type { TenantUsage, UsagePage } from '../../../src/api/status-pages.ts';
import { useLoaded } from '../../base/loaded.ts';
import { ask } from '../../base/node-api.ts';
import { counted } from '../../base/numbers.ts';
import { visible } from '../../base/series.ts';
import { Caveat } from '../../parts/caveat.tsx';
import { type Filters, SearchField, useFilters } from '../../parts/filters.tsx';
import { FailureNotice, Notice } from '../../parts/notice.tsx';
import { type Column, Table } from '../../parts/table.tsx';
import { CutNotice, DropAdvice } from './drop-advice.tsx';
import { pastedSelector } from './search.ts';
import {
  BroadWarning,
  bytesText,
  costColumns,
  dateOf,
  firstCount,
  keyOf,
  LastRead,
  NarrowFacts,
  rowsOf,
  tenantColumn,
  tenantColumns,
  type UsageRow,
} from './usage-rows.tsx';

const rowsMax = 1000;
const listTitles = { disk: 'Most disk', series: 'Most series', unread: 'Unread' } as const;
type List = keyof typeof listTitles;
const lists = Object.keys(listTitles) as List[];
/** The first is the least. The others outlast quarterly and yearly readers. */
const unreadDays = ['35', '100', '400'] as const;

export function Usage() {
  const filters = useFilters('usage', lists);
  const days = useFilters('unread_days', unreadDays);
  const { search, state: list = 'disk' } = filters;
  const parameters = {
    sort: list === 'series' ? 'series' : 'disk',
    unread_days: list === 'unread' ? (days.state ?? unreadDays[0]) : undefined,
    search: pastedSelector(search)?.metric || search,
    limit: rowsMax,
  };
  const { value, error, isLoading } = useLoaded(JSON.stringify(parameters), async (signal) => {
    const page = (await ask<UsagePage>('status/usage', parameters, signal)).data;
    return { page, rows: rowsOf(page), list, search };
  });
  const [ticked, setTicked] = useState<ReadonlyMap<string, UsageRow>>(new Map());
  const section = useRef<HTMLElement>(null);
  const [isLinkedTo] = useState(filters.state !== undefined);
  useEffect(() => {
    if (isLinkedTo && value) section.current?.scrollIntoView();
  }, [value !== undefined]);
  return (
    <section ref={section} class="usage" aria-busy={isLoading}>
      <Head filters={filters} days={days} />
      {error && <FailureNotice failure={error} />}
      {!value && !error && <p class="result-empty">Measuring data files …</p>}
      {value && <Overview {...value.page} />}
      {value && <Metrics {...value} ticked={ticked} onTick={setTicked} />}
      {value && ticked.size > 0 && <DropAdvice page={value.page} rows={[...ticked.values()]} />}
    </section>
  );
}

function Head({
  filters,
  days,
}: {
  readonly filters: Filters<List>;
  readonly days: Filters<(typeof unreadDays)[number]>;
}) {
  const { state: list = 'disk' } = filters;
  return (
    <div class="cardinality-head">
      <h2>Disk and reads</h2>
      <div class="range">
        <SearchField label="Filter metrics by name" placeholder="Filter by name" filters={filters} />
        {list === 'unread' && (
          <select
            aria-label="Time without reads"
            value={days.state ?? unreadDays[0]}
            onChange={({ currentTarget }) => days.setState(unreadDays[currentTarget.selectedIndex] ?? '')}
          >
            {unreadDays.map((each) => (
              <option key={each} value={each}>
                unread for {each} days
              </option>
            ))}
          </select>
        )}
        <div class="joined" role="group" aria-label="Listed metrics">
          {lists.map((each) => (
            <button key={each} type="button" aria-pressed={each === list} onClick={() => filters.setState(each)}>
              {listTitles[each]}
            </button>
          ))}
        </div>
      </div>
    </div>
  );
}

function Overview({ window, lack, tenants }: UsagePage) {
  const totalOf = (valueOf: (tenant: TenantUsage) => number | undefined): number =>
    tenants.reduce((sum, each) => sum + (valueOf(each) ?? 0), 0);
  const daysCount = Math.max(0, ...tenants.map(({ observedDaysCount }) => observedDaysCount));
  const unreadBytes = bytesText(totalOf((each) => each.unreadBytesPerDay));
  const unreadCount = totalOf((each) => each.unreadCount);
  const untrackedCount = totalOf((each) => each.untrackedCount);
  const estimatedCount = totalOf((each) => each.estimatedCount);
  const restarts = Map.groupBy(
    tenants,
    ({ restart }) => restart && `${dateOf(restart.dayMs)}, because ${restart.reason}`,
  );
  return (
    <>
      {lack && (
        <Notice kind="warning" title="No metric is marked as unread">
          The record of reads is incomplete: {lack}.
        </Notice>
      )}
      {[...restarts].map(
        ([when, own]) =>
          when &&
          !lack && (
            <Notice key={when} kind="info" title="Observation has begun again">
              Reads may be missing until {when}.
              {own.length < tenants.length && ` This concerns ${own.map(({ tenant }) => tenant).join(', ')}.`}
            </Notice>
          ),
      )}
      <CutNotice tenants={tenants} />
      <p>
        {window && <strong>About {bytesText(totalOf((each) => each.bytesPerDay))} a day for one copy. </strong>}
        {window && unreadCount > 0 && `Of that, ${unreadBytes} go to ${counted(unreadCount, 'unread metric')}. `}
        <span class="quiet-text">
          {window && `Measured on the samples of ${dateOf(window.startMs)}. `}
          A metric is unread if it has been here for {unreadDays[0]} observed days in which no query or rule has named
          it; {counted(daysCount, 'day has', 'days have')} been observed.{' '}
          {untrackedCount > 0 && `The node has no room to observe ${counted(untrackedCount, 'metric')}. `}
          Tick metrics to get a rule that drops them.
        </span>
      </p>
      {!window && <Caveat kind="unmeasured">Disk space is known once a whole day has been compacted.</Caveat>}
      {estimatedCount > 0 && (
        <Caveat kind="estimated">
          That day has no samples of {counted(estimatedCount, 'metric')}, whose disk space is estimated from the number
          of series.
        </Caveat>
      )}
      {tenants.length > 1 && (
        <Table
          label="Disk by tenant"
          columns={tenantColumns}
          rows={tenants}
          firstCount={firstCount}
          rowKey={({ tenant }) => tenant}
        />
      )}
    </>
  );
}

/** `list` and `search` are those that have brought the rows. */
interface MetricsProps {
  readonly page: UsagePage;
  readonly rows: readonly UsageRow[];
  readonly list: List;
  readonly search: string;
  readonly ticked: ReadonlyMap<string, UsageRow>;
  readonly onTick: (ticked: ReadonlyMap<string, UsageRow>) => void;
}

function Metrics({ page, rows, list, search, ticked, onTick }: MetricsProps) {
  const toggle = (row: UsageRow): void => {
    const next = new Map(ticked);
    onTick(next.delete(keyOf(row)) ? next : next.set(keyOf(row), row));
  };
  const hasTenants = page.tenants.length > 1;
  const columns: Column<UsageRow>[] = [
    {
      title: 'Metric',
      cell: (row) => (
        <>
          <label class="usage-metric">
            <input type="checkbox" checked={ticked.has(keyOf(row))} onChange={() => toggle(row)} />
            <bdi class="series-name">{visible(row.metric)}</bdi>
          </label>
          <NarrowFacts row={row} namesTenant={hasTenants} />
          <BroadWarning {...row} />
        </>
      ),
    },
    ...(hasTenants ? [{ ...tenantColumn, isExtra: true }] : []),
    ...costColumns,
    { title: 'Last read', cell: (row) => <LastRead {...row} />, isExtra: true },
  ];
  const unwarned = list === 'unread' ? rows.filter(({ broadReads }) => broadReads.length === 0) : [];
  const tickAll = (): void => onTick(new Map([...ticked, ...unwarned.map((row) => [keyOf(row), row] as const)]));
  const none = `No metric ${search === '' ? '' : 'with this name '}${list === 'unread' ? 'counts as unread' : 'gets samples'}.`;
  return (
    <>
      {rows.length === rowsMax && (
        <Caveat kind="cut">
          Only the first {rowsMax.toLocaleString('en')} are listed. Filter by name to find others.
        </Caveat>
      )}
      {rows.length === 0 ? (
        <p class="result-empty">{none}</p>
      ) : (
        <Table label="Disk by metric" columns={columns} rows={rows} firstCount={firstCount} rowKey={keyOf} />
      )}
      {unwarned.length + ticked.size > 0 && (
        <p class="range">
          {unwarned.length > 0 && (
            <button type="button" onClick={tickAll}>
              Tick all {unwarned.length.toLocaleString('en')}
              {unwarned.length < rows.length && ' without a warning'}
            </button>
          )}
          {ticked.size > 0 && (
            <button type="button" class="quiet" onClick={() => onTick(new Map())}>
              Clear ticks
            </button>
          )}
        </p>
      )}
    </>
  );
}
