// The last and the next backup, if the node has a schedule.
import { Link } from 'wouter-preact';
import { shortNumber } from '../../base/numbers.ts';
import { zone } from '../../base/settings.ts';
import { exactSpan, roughSpan } from '../../base/spans.ts';
import { formatTime } from '../../base/time.ts';
import { Notice } from '../../parts/notice.tsx';
import type { ShownBackups } from '../../../src/api/status-pages.ts';

const minuteText = (timeMs: number): string => formatTime(timeMs, zone.value).slice(0, 16);

export function Backups({ backups, nowMs }: { readonly backups: ShownBackups | null; readonly nowMs: number }) {
  if (!backups) {
    return (
      <p class="quiet-text">
        This node makes no scheduled backups. Run <code>timbala backup</code>, or configure a schedule as described in{' '}
        <Link href="/settings">Settings</Link>.
      </p>
    );
  }
  const { place, everyMs, last, nextMs, progress, failure, problems } = backups;
  const next = nextMs - nowMs < 1000 ? 'now' : `in ${roughSpan(nextMs - nowMs)}`;
  return (
    <>
      {failure !== null && (
        <Notice kind="error" title="A backup has failed">
          {failure}
        </Notice>
      )}
      {problems.map(({ what, remedy }) => (
        <Notice key={what} kind="warning" title={what}>
          {remedy}
        </Notice>
      ))}
      <dl class="storage-figures">
        <div>
          <dt>Last backup</dt>
          <dd>
            <strong>{last ? `${roughSpan(Math.max(1000, nowMs - last.beganMs))} ago` : 'none'}</strong>
            <span class="quiet-text">
              {last && `${minuteText(last.beganMs)}, ${shortNumber(last.sizeBytes, 'bytes', 3)}`}
            </span>
          </dd>
        </div>
        <div>
          <dt>{progress ? 'In progress' : 'Next backup'}</dt>
          <dd>
            <strong>{progress ? `${Math.floor(100 * progress.share)} %` : next}</strong>
            <span class="quiet-text">
              {progress
                ? `${shortNumber(progress.writtenBytes, 'bytes', 3)} written, at ${progress.span}`
                : minuteText(nextMs)}
            </span>
          </dd>
        </div>
      </dl>
      <p class="quiet-text">
        All samples are backed up every {exactSpan(everyMs)}
        {place !== null && (
          <>
            {' '}
            to <bdi>{place}</bdi>
          </>
        )}
        .
      </p>
    </>
  );
}
