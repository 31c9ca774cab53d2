// What a job has discovered and does not scrape, and why.
import { useState } from 'preact/hooks';
import type { ShownDroppedTarget, TargetsPage } from '../../../src/api/target-pages.ts';
import { useLoaded } from '../../base/loaded.ts';
import { ask } from '../../base/node-api.ts';
import { visible } from '../../base/series.ts';
import { Fold } from '../../parts/fold.tsx';
import { Annotations, FailureNotice } from '../../parts/notice.tsx';
import { type Column, Table } from '../../parts/table.tsx';
import { Relabeling } from './relabeling.tsx';

const labelsText = ({ discoveredLabels }: ShownDroppedTarget): string => JSON.stringify(discoveredLabels);

function List({ job, count }: { readonly job: string; readonly count: number }) {
  const { value, error } = useLoaded(`${count} ${job}`, (signal) =>
    ask<TargetsPage>('targets', { state: 'dropped', scrapePool: job }, signal),
  );
  const [chosen, setChosen] = useState<ShownDroppedTarget>();
  const columns: Column<ShownDroppedTarget>[] = [
    {
      title: 'Address',
      cell: ({ discoveredLabels }) => visible(discoveredLabels['__address__'] ?? ''),
      text: labelsText,
    },
    {
      title: 'Reason',
      cell: (target) => (
        <>
          {visible(target.reason)}{' '}
          <button type="button" class="link" onClick={() => setChosen(target)}>
            Relabeling
          </button>
        </>
      ),
      text: ({ reason }) => reason,
    },
  ];
  return (
    <>
      {error && <FailureNotice failure={error} />}
      <Annotations warnings={value?.warnings ?? []} infos={[]} />
      <Table
        label={`Dropped targets of ${job}`}
        columns={columns}
        rows={value?.data.droppedTargets ?? []}
        rowKey={labelsText}
      />
      {chosen && <Relabeling target={chosen} onClose={() => setChosen(undefined)} />}
    </>
  );
}

/** They may be many, so they are fetched on request. */
export function DroppedTargets({ job, count }: { readonly job: string; readonly count: number }) {
  return (
    <Fold summary={`${count.toLocaleString('en')} dropped ${count === 1 ? 'target' : 'targets'}`}>
      <List job={job} count={count} />
    </Fold>
  );
}
