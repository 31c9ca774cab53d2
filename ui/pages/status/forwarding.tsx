// The entries of `remote_write` on each member, so that an operator also sees that forwarding works, and what it leaves out.
import type { ListedForwarding, UnsentReason } from '../../../src/api/problem-pages.ts';
import { roughSpan } from '../../base/spans.ts';
import { Table } from '../../parts/table.tsx';

const states: Readonly<Record<ListedForwarding['state'], string>> = {
  working: '✓ Working',
  waiting: 'Nothing sent yet',
  behind: 'Behind',
  failing: 'Failing',
};

const reasons: Readonly<Record<UnsentReason, string>> = {
  pushed: 'pushed; to send such samples, add pushed: true to the entry in timbala.forward',
  from_timbala: 'from another Timbala or a command such as import; timbala forward sends them',
  native_histograms: 'native histograms; to send them, set send_native_histograms: true',
  custom_buckets: 'histograms with custom buckets, which remote write 1.0 lacks',
  filtered: 'dropped by write_relabel_configs',
  invalid: 'invalid, or without a name after relabeling',
  duplicate: 'with a timestamp that was sent already',
  out_of_order: 'older than the last sample of their series',
  out_of_bounds: 'over ten minutes ahead, or scraped or recorded over an hour late',
  too_old: 'older than sample_age_limit',
};

const spanText = (ms: number): string => (ms < 1000 ? 'under a second' : roughSpan(ms));

const queueText = ({ outageMsMax }: ListedForwarding): string =>
  outageMsMax === null ? 'not known yet' : `an outage of ${roughSpan(outageMsMax)}`;

const nodeColumn = { title: 'Node', cell: ({ node }: ListedForwarding) => <bdi>{node}</bdi> };
const columns = [
  { title: 'Receiver', cell: ({ name }: ListedForwarding) => <bdi>{name}</bdi> },
  {
    title: 'State',
    cell: (entry: ListedForwarding) => (
      <>
        {states[entry.state]}
        <p class="narrow quiet-text">Queue holds: {queueText(entry)}</p>
      </>
    ),
  },
  { title: 'Delay', cell: ({ delayMs }: ListedForwarding) => <span class="unbroken">{spanText(delayMs)}</span> },
  {
    title: 'Last accepted',
    cell: ({ acceptedAgoMs }: ListedForwarding) => (acceptedAgoMs === null ? '' : `${spanText(acceptedAgoMs)} ago`),
    isExtra: true,
  },
  {
    title: 'Samples sent',
    cell: ({ sentCount }: ListedForwarding) => sentCount.toLocaleString('en'),
    isNumber: true,
    isExtra: true,
  },
  {
    title: 'Rejected',
    cell: ({ rejectedCount }: ListedForwarding) => rejectedCount.toLocaleString('en'),
    isNumber: true,
    isExtra: true,
  },
  {
    title: 'Queue holds',
    cell: queueText,
    isExtra: true,
  },
];

interface UnsentRow {
  readonly name: string;
  readonly why: string;
  readonly count: number;
}

const unsentColumns = [
  { title: 'Receiver', cell: ({ name }: UnsentRow) => <bdi>{name}</bdi> },
  { title: 'Samples', cell: ({ count }: UnsentRow) => count.toLocaleString('en'), isNumber: true },
  { title: 'They were', cell: ({ why }: UnsentRow) => why },
];

/** The sums of all members. */
const unsentRowsOf = (entries: readonly ListedForwarding[]): UnsentRow[] =>
  [...Map.groupBy(entries, ({ name }) => name)].flatMap(([name, all]) =>
    Object.entries(reasons).flatMap(([reason, why]) => {
      const count = all.reduce((sum, { unsentCounts }) => sum + (unsentCounts[reason as UnsentReason] ?? 0), 0);
      return count > 0 ? { name, why, count } : [];
    }),
  );

export function ForwardingTable({ entries }: { readonly entries: readonly ListedForwarding[] }) {
  const unsent = unsentRowsOf(entries);
  return (
    <>
      <Table
        label="Forwarding"
        columns={entries.some(({ node }) => node !== '') ? columns.toSpliced(1, 0, nodeColumn) : columns}
        rows={entries}
        rowKey={({ name, node }) => JSON.stringify([name, node])}
      />
      {unsent.length > 0 && (
        <>
          <p>These samples have stayed behind since the start:</p>
          <Table
            label="Samples that were not forwarded"
            columns={unsentColumns}
            rows={unsent}
            rowKey={({ name, why }) => JSON.stringify([name, why])}
          />
        </>
      )}
    </>
  );
}
