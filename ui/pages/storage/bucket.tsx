// What lies in the bucket, what waits to move, and what the node has asked of it.
import { Link } from 'wouter-preact';
import { shortNumber } from '../../base/numbers.ts';
import { exactSpan } from '../../base/spans.ts';
import { Notice } from '../../parts/notice.tsx';
import { dataFiles, FigureList, type Figure } from './figures.tsx';
import type { ShownBucket } from '../../../src/api/status-pages.ts';

const size = (bytes: number): string => shortNumber(bytes, 'bytes', 3);

export function Bucket({ bucket }: { readonly bucket: ShownBucket | null }) {
  if (!bucket) {
    return (
      <p class="quiet-text">
        All samples are on this disk. To move old samples to object storage, see <Link href="/settings">Settings</Link>.
      </p>
    );
  }
  const { state, reason, place, afterMs, requests, partsCount, leavingBytes, returningBytes } = bucket;
  const figures: Figure[] = [
    [
      'In the bucket',
      size(bucket.partsBytes),
      `${dataFiles(partsCount)}, of which ${size(bucket.keptBytes)} stay on this disk`,
    ],
    ['Cache', size(bucket.cacheBytes), `of at most ${size(bucket.cacheLimitBytes)}`],
    [
      'Requests since the start',
      shortNumber(requests.get + requests.put + requests.list + requests.remove, '', 3),
      `${size(requests.readBytes)} read, ${size(requests.writtenBytes)} written, ${requests.failed} failed`,
    ],
  ];
  if (leavingBytes > 0) figures.push(['Waiting to move', size(leavingBytes), 'new data files wait for an hour']);
  if (returningBytes > 0) figures.push(['Moving back to disk', size(returningBytes), 'the newest first']);
  return (
    <>
      {state === 'away' && (
        <Notice kind="error" title="The bucket can't be read, so queries for old samples return a warning">
          {reason}
        </Notice>
      )}
      {state === 'failing' && (
        <Notice kind="warning" title="A bucket operation failed and will be retried">
          {reason}
        </Notice>
      )}
      {place !== null && (
        <p class="quiet-text">
          <bdi>{place}</bdi>
          {afterMs !== null &&
            ` receives the samples of each 32-day window ${exactSpan(afterMs)} after the window ends.`}
          {afterMs === null &&
            state !== 'unused' &&
            ' is being drained. Its objects are deleted half a day after the last data file is back.'}
          {state === 'unused' && ' no longer holds any data of this node. Remove it from the configuration file.'}
        </p>
      )}
      <FigureList figures={figures} />
    </>
  );
}
