// Says what has become of a metric in the last scrapes. Targets of one job with the same outcome share a row.
import { Fragment } from 'preact';
import { useState } from 'preact/hooks';
import type { MetricFate } from '../../../src/api/target-pages.ts';
import { useLoaded } from '../../base/loaded.ts';
import { ask } from '../../base/node-api.ts';
import { visible } from '../../base/series.ts';
import { metricsOf } from '../../parts/editor/selectors.ts';
import { FailureNotice } from '../../parts/notice.tsx';
import { type Column, Table } from '../../parts/table.tsx';

type Row = MetricFate & { readonly count: number };

const order: readonly MetricFate['fate'][] = ['refused', 'dropped', 'renamed', 'stored', 'failed', 'absent'];
const keyOf = ({ scrapePool, reason }: MetricFate): string => JSON.stringify([scrapePool, reason]);

const columns: readonly Column<Row>[] = [
  {
    title: 'Job',
    cell: ({ scrapePool }) => <bdi class="unbroken">{visible(scrapePool)}</bdi>,
    text: ({ scrapePool }) => scrapePool,
  },
  {
    title: 'Targets',
    cell: ({ labels, count }) => (
      <bdi class="unbroken">
        {visible(labels['instance'] ?? '')}
        {count > 1 && ` and ${count - 1} more`}
      </bdi>
    ),
  },
  { title: 'In the last scrape', cell: ({ reason }) => visible(reason), text: ({ reason }) => reason },
];

function Fates({ metric }: { readonly metric: string }) {
  const { value, error } = useLoaded(metric, (signal) => ask<MetricFate[]>('targets/explain', { metric }, signal));
  if (error) return <FailureNotice failure={error} />;
  if (!value?.data.length) return <p class="quiet-text">{value ? 'No target has been scraped yet.' : 'Loading …'}</p>;
  const alike = new Map<string, Row>();
  for (const fate of value.data) alike.set(keyOf(fate), { ...fate, count: 1 + (alike.get(keyOf(fate))?.count ?? 0) });
  const rows = [...alike.values()].sort((a, b) => order.indexOf(a.fate) - order.indexOf(b.fate));
  return <Table label={`What happened to ${metric}`} columns={columns} rows={rows} rowKey={keyOf} />;
}

export function MetricSearch() {
  const [text, setText] = useState('');
  const [asked, setAsked] = useState({ text: '', count: 0 });
  const submit = (event: Event): void => {
    event.preventDefault();
    setAsked({ text: text.trim(), count: asked.count + 1 });
  };
  // A name may have dots without being quoted.
  const isName = !/[\s{([]/.test(asked.text);
  const metrics = isName ? [asked.text] : metricsOf(asked.text);
  return (
    <>
      <form onSubmit={submit}>
        <input
          type="search"
          placeholder="Metric name"
          aria-label="Metric name"
          value={text}
          onInput={({ currentTarget }) => setText(currentTarget.value)}
        />
        <button type="submit">Why is it missing?</button>
      </form>
      {asked.text !== '' && (
        <section key={asked.count}>
          {metrics.length === 0 && <p class="quiet-text">This selector names no metric.</p>}
          {metrics.map((metric) => (
            <Fragment key={metric}>
              {!isName && (
                <p class="quiet-text">
                  All series of <bdi class="series-name">{visible(metric)}</bdi>, whatever their labels:
                </p>
              )}
              <Fates metric={metric} />
            </Fragment>
          ))}
        </section>
      )}
    </>
  );
}
