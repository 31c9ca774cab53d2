// Active series against their limits, and the metrics that grow fastest, each with the label that makes it grow and who sends it.
import { useState } from 'preact/hooks';
import { Link } from 'wouter-preact';
import type { LimitsPage, MetricStatus, SeriesStatus } from '../../../src/api/status-pages.ts';
import { labelParameter } from '../../base/address.ts';
import { useLoaded } from '../../base/loaded.ts';
import { ask } from '../../base/node-api.ts';
import { nameLabel, visible } from '../../base/series.ts';
import { Caveat } from '../../parts/caveat.tsx';
import { FailureNotice } from '../../parts/notice.tsx';
import { SeriesName } from '../../parts/series-name.tsx';
import { type Column, Table } from '../../parts/table.tsx';

const refreshMs = 10_000;
const firstRowsCount = 3;

const written = (count: number): string => count.toLocaleString('en');
const useOf = ({ activeCount, limit }: SeriesStatus): string =>
  limit === undefined ? written(activeCount) : `${written(activeCount)} of ${written(limit)}`;

const tenantColumn: Column<SeriesStatus> = {
  title: 'Tenant',
  cell: ({ tenant }) => <span class="unbroken">{tenant}</span>,
  text: ({ tenant }) => tenant,
};
const countColumns: Column<SeriesStatus>[] = [
  { title: 'Active', cell: (status) => <span class="active-use">{useOf(status)}</span>, isNumber: true },
  { title: 'New', cell: ({ gainedCount }) => written(gainedCount), isNumber: true, isExtra: true },
  {
    title: 'Refused',
    cell: ({ refusedCount }) => (refusedCount > 0 ? written(refusedCount) : ''),
    isNumber: true,
  },
];

const senderOf = ({ sender, example }: MetricStatus): string | undefined =>
  sender ? visible(`${sender.user} ${sender.address}`.trim()) : example && 'a rule';

const unknown = (text: string) => <span class="quiet-text unbroken">{text}</span>;

const metricColumns = (hasTenants: boolean): Column<MetricStatus>[] => [
  ...(hasTenants ? [{ ...tenantColumn, isExtra: true }] : []),
  { title: 'Metric (example series)', cell: (status) => <Grower status={status} namesTenant={hasTenants} /> },
  {
    title: 'Label',
    cell: ({ label, example }) =>
      label === undefined ? (
        unknown(example ? 'too few series to tell' : 'not known')
      ) : (
        <bdi class="series-name unbroken">{visible(label)}</bdi>
      ),
    isExtra: true,
  },
  {
    title: 'Sender',
    cell: (status) => (status.example ? <bdi class="unbroken">{senderOf(status)}</bdi> : unknown('not known')),
    isExtra: true,
  },
  ...countColumns,
];

/** On a phone it also has what the columns Tenant, Label and Sender would say, so that the numbers stay in sight. */
function Grower({ status, namesTenant }: { readonly status: MetricStatus; readonly namesTenant: boolean }) {
  const { tenant, metric, example, isClosed, isFlood, label } = status;
  const causes = [
    namesTenant && `tenant ${tenant}`,
    label && `label ${visible(label)}`,
    example && `from ${senderOf(status)}`,
  ];
  return (
    <>
      {(isClosed || isFlood) && <span class="badge active-state">{isClosed ? 'at a limit' : 'cardinality spike'}</span>}
      {metric === '' && 'Many names, such as '}
      <SeriesName labels={example ?? { __name__: metric }} />
      {!example && metric !== '' && (
        <>
          {' '}
          <Link href={`/cardinality?${new URLSearchParams({ [labelParameter(nameLabel)]: metric })}`}>
            Show its labels
          </Link>
        </>
      )}
      <p class="narrow quiet-text">{causes.filter(Boolean).join(', ')}</p>
    </>
  );
}

export function ActiveSeries() {
  const { value, error } = useLoaded(
    '',
    async (signal) => (await ask<LimitsPage>('status/limits', {}, signal)).data,
    refreshMs,
  );
  const [isWhole, setIsWhole] = useState(false);
  if (!value) return error ? <FailureNotice failure={error} /> : null;
  const { tenants, growing, isComplete } = value;
  const [first] = tenants;
  if (!first) return null;
  const hasSeveral = tenants.length > 1;
  const shown = <Row,>(rows: readonly Row[]): readonly Row[] => (isWhole ? rows : rows.slice(0, firstRowsCount));
  return (
    <section class="active-series">
      <h2>Active series</h2>
      <p>
        {!hasSeveral && <strong>{`${useOf(first)}${first.limit === undefined ? ', without a limit. ' : '. '}`}</strong>}
        <span class="quiet-text">
          A series is active if it had a sample in the last 20 minutes. New and refused series are counted over the last
          hour.
        </span>
      </p>
      {!isComplete && <Caveat kind="cut">There are more active series than a node can count.</Caveat>}
      {hasSeveral && (
        <Table
          label="Tenants"
          columns={[tenantColumn, ...countColumns]}
          rows={shown(tenants)}
          rowKey={({ tenant }) => tenant}
        />
      )}
      {shown(growing).some(({ example }) => !example) && (
        <Caveat kind="cut">
          A node notes examples, labels and senders while new series arrive. It forgets them at a restart, and keeps
          none for metrics that grow little.
        </Caveat>
      )}
      {growing.length > 0 && (
        <Table
          label="Fastest growth"
          columns={metricColumns(hasSeveral)}
          rows={shown(growing)}
          rowKey={({ tenant, metric }) => `${tenant} ${metric}`}
        />
      )}
      {Math.max(tenants.length, growing.length) > firstRowsCount && (
        <p>
          <button type="button" class="link" onClick={() => setIsWhole(!isWhole)}>
            {isWhole ? 'Show fewer' : 'Show more'}
          </button>
        </p>
      )}
    </section>
  );
}
