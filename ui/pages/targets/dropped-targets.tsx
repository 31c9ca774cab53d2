// What a job has discovered and does not scrape, and what each step of relabeling makes of it.
import { useState } from 'preact/hooks';
import type { ShownDroppedTarget, ShownRelabelStep, TargetsPage } from '../../../src/api/target-pages.ts';
import { useLoaded } from '../../base/loaded.ts';
import { ask, askByForm } from '../../base/node-api.ts';
import { visible } from '../../base/series.ts';
import { Dialog } from '../../parts/dialog.tsx';
import { Annotations, FailureNotice } from '../../parts/notice.tsx';
import { SeriesName } from '../../parts/series-name.tsx';
import { type Column, Table } from '../../parts/table.tsx';

const labelsText = ({ discoveredLabels }: ShownDroppedTarget): string => JSON.stringify(discoveredLabels);

type Texts = ShownRelabelStep['output'];

/** A target has dozens of labels, and a step changes one or two. */
function Change({ before, after }: { readonly before: Texts; readonly after: Texts }) {
  const set = Object.entries(after).filter(([name, value]) => before[name] !== value);
  const removed = Object.keys(before).filter((name) => !Object.hasOwn(after, name));
  return (
    <>
      {set.length > 0 && (
        <p>
          Sets <SeriesName labels={Object.fromEntries(set)} />
        </p>
      )}
      {removed.length > 0 && (
        <p>
          Removes <bdi class="series-name">{visible(removed.join(', '))}</bdi>
        </p>
      )}
      {set.length + removed.length === 0 && <p class="quiet-text">Changes nothing.</p>}
    </>
  );
}

function Steps({ target }: { readonly target: ShownDroppedTarget }) {
  const question = { scrapePool: target.scrapePool, labels: labelsText(target) };
  const { value, error } = useLoaded(question.labels, (signal) =>
    askByForm<{ steps: ShownRelabelStep[] }>('targets/relabel_steps', question, signal),
  );
  const steps = value?.data.steps.filter((_, index, all) => all[index - 1]?.keep ?? true) ?? [];
  return (
    <div class="targets-steps">
      <h3>As discovered</h3>
      <SeriesName labels={target.discoveredLabels} />
      {error && <FailureNotice failure={error} />}
      {steps.map(({ rule, output, keep, place }, index) => (
        <section key={index}>
          <h3>
            Step {index + 1}: {String(rule['action'])} <span class="quiet-text">{place}</span>
          </h3>
          {keep ? (
            <Change before={steps[index - 1]?.output ?? target.discoveredLabels} after={output} />
          ) : (
            <p class="targets-error">This step drops the target.</p>
          )}
        </section>
      ))}
    </div>
  );
}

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
      title: 'Why',
      cell: (target) => (
        <>
          {visible(target.reason)}{' '}
          <button type="button" class="link" onClick={() => setChosen(target)}>
            Show the steps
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
      {chosen && (
        <Dialog title="What each step changes" onClose={() => setChosen(undefined)}>
          <Steps target={chosen} />
        </Dialog>
      )}
    </>
  );
}

/** They may be many, so they are fetched on request. */
export function DroppedTargets({ job, count }: { readonly job: string; readonly count: number }) {
  const [isOpen, setOpen] = useState(false);
  return (
    <details onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>{count.toLocaleString('en')} discovered, but not scraped</summary>
      {isOpen && <List job={job} count={count} />}
    </details>
  );
}
