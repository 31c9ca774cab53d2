// The entries of `remote_write` on each member, so that an operator also sees that forwarding works.
import type { ListedForwarding } from '../../../src/api/problem-pages.ts';
import { roughSpan } from '../../base/spans.ts';
import { Table } from '../../parts/table.tsx';

const states: Readonly<Record<ListedForwarding['state'], string>> = {
  working: '✓ Working',
  waiting: 'Nothing sent yet',
  behind: 'Behind',
  failing: 'Failing',
};

const spanText = (ms: number): string => (ms < 1000 ? 'under a second' : roughSpan(ms));

const nodeColumn = { title: 'Node', cell: ({ node }: ListedForwarding) => <bdi>{node}</bdi> };
const columns = [
  { title: 'Receiver', cell: ({ name }: ListedForwarding) => <bdi>{name}</bdi> },
  { title: 'State', cell: ({ state }: ListedForwarding) => states[state] },
  { title: 'Delay', cell: ({ delayMs }: ListedForwarding) => spanText(delayMs) },
  {
    title: 'Last accepted',
    cell: ({ acceptedAgoMs }: ListedForwarding) => (acceptedAgoMs === null ? '' : `${spanText(acceptedAgoMs)} ago`),
    isExtra: true,
  },
  { title: 'Samples sent', cell: ({ sentCount }: ListedForwarding) => sentCount.toLocaleString('en'), isNumber: true },
  {
    title: 'Rejected',
    cell: ({ rejectedCount }: ListedForwarding) => rejectedCount.toLocaleString('en'),
    isNumber: true,
    isExtra: true,
  },
];

export function ForwardingTable({ entries }: { readonly entries: readonly ListedForwarding[] }) {
  return (
    <Table
      label="Forwarding"
      columns={entries.some(({ node }) => node !== '') ? columns.toSpliced(1, 0, nodeColumn) : columns}
      rows={entries}
      rowKey={({ name, node }) => JSON.stringify([name, node])}
    />
  );
}
