// The entries of retention by selector that are in force: what they hide, and until when that can be undone.
import { Link } from 'wouter-preact';
import { zone } from '../../base/settings.ts';
import { visible } from '../../base/series.ts';
import { exactSpan } from '../../base/spans.ts';
import { formatTime } from '../../base/time.ts';
import { type Column, Table } from '../../parts/table.tsx';
import type { ShownEntry } from '../../../src/api/status-pages.ts';

const time = (timeMs: number): string => formatTime(timeMs, zone.value).slice(0, 16);

const tenantColumn: Column<ShownEntry> = {
  title: 'Tenant',
  cell: ({ tenant }) => tenant ?? 'all',
  text: ({ tenant }) => tenant ?? '',
};

const columns: readonly Column<ShownEntry>[] = [
  {
    title: 'Series',
    cell: ({ match }) => (match === '' ? 'all' : <bdi class="series-name">{visible(match)}</bdi>),
    text: ({ match }) => match,
  },
  { title: 'Kept for', cell: ({ keepMs }) => exactSpan(keepMs) },
  { title: 'Hidden before', cell: ({ hiddenBeforeMs }) => time(hiddenBeforeMs) },
  {
    title: 'Removed before',
    cell: ({ removedBeforeMs }) => (removedBeforeMs === null ? 'nothing yet' : time(removedBeforeMs)),
  },
  { title: 'Can be undone until', cell: ({ undoUntilMs }) => time(undoUntilMs) },
];

export function EntriesInForce({ entries }: { readonly entries: readonly ShownEntry[] }) {
  if (entries.length === 0) {
    return (
      <p class="quiet-text">
        None. The <Link href="/settings">Settings</Link> page shows how to keep some series for a shorter time.
      </p>
    );
  }
  return (
    <>
      <p class="quiet-text">
        If several entries match a series, the shortest period wins. Samples that are hidden but not yet removed come
        back if you remove or lengthen their entry. The <Link href="/settings">Settings</Link> page shows where each
        entry is configured.
      </p>
      <Table
        label="Retention by selector"
        columns={entries.some(({ tenant }) => tenant !== null) ? [tenantColumn, ...columns] : columns}
        rows={entries}
        rowKey={({ tenant, match }) => `${tenant ?? ''} ${match}`}
      />
    </>
  );
}
