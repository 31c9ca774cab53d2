// Deletes series, after it has shown how many series and samples go, and what deleting means.
import { useState } from 'preact/hooks';
import { useLoaded } from '../../base/loaded.ts';
import { askByForm, nodeNowMs } from '../../base/node-api.ts';
import { counted, shortNumber } from '../../base/numbers.ts';
import { type Labels, visible } from '../../base/series.ts';
import { formatDuration } from '../../base/time.ts';
import { Caveat } from '../../parts/caveat.tsx';
import { useChange } from '../../parts/change.tsx';
import { Dialog } from '../../parts/dialog.tsx';
import { Annotations, FailureNotice, Notice } from '../../parts/notice.tsx';
import { SeriesName } from '../../parts/series-name.tsx';
import { allTimeS } from './cardinality.ts';

/** `data` of /api/v1/admin/tsdb/delete_series/preview (docs/api.md). */
interface DeletePreview {
  readonly endMs: number;
  readonly sampledShare: number;
  readonly seriesCount: number;
  readonly samplesCount: number;
  readonly seriesReadCount: number;
  readonly metricsCount: number;
  readonly metrics: readonly { readonly metric: string; readonly seriesCount: number }[];
  readonly series: readonly Labels[];
}

interface DeleteDialogProps {
  readonly selector: string;
  /** The range of the page. */
  readonly rangeS: number;
  readonly onDeleted: () => void;
  readonly onClose: () => void;
}

export function DeleteDialog({ selector, rangeS, onDeleted, onClose }: DeleteDialogProps) {
  const [startS] = useState(() => nodeNowMs() / 1000 - rangeS);
  const [isAll, setIsAll] = useState(rangeS >= allTimeS);
  const [isSure, setIsSure] = useState(false);
  const [isDone, setIsDone] = useState(false);
  const deletion = useChange({ notMade: 'Nothing was deleted', unclear: 'The samples may or may not be deleted' });
  const parameters = { 'match[]': selector, start: isAll ? undefined : startS };
  const { value, error, isLoading } = useLoaded(`${selector} ${isAll}`, (signal) =>
    askByForm<DeletePreview>('admin/tsdb/delete_series/preview', parameters, signal),
  );
  const preview = isLoading || error ? undefined : value;
  const run = async (): Promise<void> => {
    if (!preview) return;
    // What is previewed is what is deleted: samples that come meanwhile stay.
    if (!(await deletion.run('admin/tsdb/delete_series', { ...parameters, end: preview.data.endMs / 1000 }))) return;
    setIsDone(true);
    onDeleted();
  };
  const choose = (all: boolean): void => {
    setIsAll(all);
    setIsSure(false);
  };
  if (isDone) {
    return (
      <Dialog title="Deleted" onClose={onClose}>
        <p>
          The samples are hidden from now on. Their disk space is freed when data files are rewritten. The Storage page
          shows the progress.
        </p>
      </Dialog>
    );
  }
  return (
    <Dialog title="Delete series" isBusy={deletion.isRunning} onClose={onClose}>
      <p>
        <bdi class="series-name">{visible(selector)}</bdi>
      </p>
      <fieldset class="delete-range" disabled={deletion.isRunning}>
        <legend class="hidden-text">Which samples</legend>
        {rangeS < allTimeS && (
          <label>
            <input type="radio" name="delete-range" checked={!isAll} onChange={() => choose(false)} /> Samples of the
            last {formatDuration(rangeS)}
          </label>
        )}
        <label>
          <input type="radio" name="delete-range" checked={isAll} onChange={() => choose(true)} /> All samples
        </label>
      </fieldset>
      {error && <FailureNotice failure={error} />}
      {!preview && !error && <p class="quiet-text">Counting what would be deleted …</p>}
      {preview && (
        <>
          <Annotations warnings={preview.warnings} infos={[]} />
          <Preview preview={preview.data} />
        </>
      )}
      {deletion.failure}
      {preview && preview.data.seriesCount > 0 && (
        <>
          <Notice kind="warning" title="This can’t be undone">
            Graphs, alerts and rules lose these samples at once, on every node. New samples are stored as usual.
          </Notice>
          <label>
            <input
              type="checkbox"
              checked={isSure}
              onChange={({ currentTarget }) => setIsSure(currentTarget.checked)}
            />{' '}
            These samples are not needed any more
          </label>
        </>
      )}
      <p class="delete-actions">
        <button type="button" disabled={deletion.isRunning} onClick={onClose}>
          Cancel
        </button>
        <button type="button" class="danger" disabled={!isSure || !preview || deletion.isRunning} onClick={run}>
          {deletion.isRunning ? 'Deleting …' : 'Delete'}
        </button>
      </p>
    </Dialog>
  );
}

function Preview({ preview }: { readonly preview: DeletePreview }) {
  const { seriesCount, samplesCount, seriesReadCount, sampledShare, metrics, series } = preview;
  if (seriesCount === 0) return <p>Nothing matches: there is nothing to delete in this range.</p>;
  const aboutSeries = sampledShare < 1 ? 'about ' : '';
  const aboutSamples = seriesReadCount < seriesCount ? 'about ' : '';
  return (
    <>
      <p class="delete-extent">
        <strong>
          {aboutSeries}
          {seriesCount.toLocaleString('en')} series
        </strong>{' '}
        with{' '}
        <strong>
          {aboutSamples}
          {samplesCount < 10_000 ? counted(samplesCount, 'sample') : `${shortNumber(samplesCount, '', 3)} samples`}
        </strong>
      </p>
      <details>
        <summary>Matching series</summary>
        {metrics.length < preview.metricsCount && (
          <Caveat kind="cut">
            Of {counted(preview.metricsCount, 'metric')}, the {metrics.length} largest are listed.
          </Caveat>
        )}
        <ul>
          {metrics.map(({ metric, seriesCount: ofMetric }) => (
            <li key={metric}>
              <bdi class="series-name">{visible(metric)}</bdi>{' '}
              <span class="quiet-text">{ofMetric.toLocaleString('en')}</span>
            </li>
          ))}
        </ul>
        <p class="quiet-text">{series.length < seriesCount ? 'For example:' : 'All of them:'}</p>
        <ul>
          {series.map((labels) => (
            <li key={JSON.stringify(labels)}>
              <SeriesName labels={labels} />
            </li>
          ))}
        </ul>
      </details>
    </>
  );
}
