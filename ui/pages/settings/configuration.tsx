// The configuration as the node has parsed it, and the Alertmanagers that follow from it.
import { useLoaded } from '../../base/loaded.ts';
import { ask } from '../../base/node-api.ts';
import { visible } from '../../base/series.ts';
import { zone } from '../../base/settings.ts';
import { zonedTime } from '../../base/time.ts';
import { withManualLinks } from '../../parts/manual-links.tsx';
import { Annotations, FailureNotice } from '../../parts/notice.tsx';

interface RuntimeInfo {
  readonly lastConfigTime: string;
}

/** It may be large, so it is fetched again only after a reload. */
function Parsed({ loadedAt }: { readonly loadedAt: string }) {
  const { value, error } = useLoaded(loadedAt, (signal) => ask<{ readonly yaml: string }>('status/config', {}, signal));
  if (!value) return error ? <FailureNotice failure={error} /> : <p class="quiet-text">Loading …</p>;
  // The flags come first, and the page Status has those.
  const [yaml] = /^global:.*/ms.exec(value.data.yaml) ?? [];
  return (
    <pre class="settings-file" role="group" aria-label="Parsed configuration" tabIndex={0}>
      {yaml}
    </pre>
  );
}

export function Configuration({ file, refreshMs }: { readonly file: string | null; readonly refreshMs: number }) {
  const { value, error } = useLoaded(
    'runtime',
    (signal) => ask<RuntimeInfo>('status/runtimeinfo', {}, signal),
    refreshMs,
  );
  const loadedAt = value?.data.lastConfigTime;
  return (
    <section aria-label="Configuration">
      <h2>Configuration</h2>
      {error && !value && <FailureNotice failure={error} />}
      {file === null && (
        <p class="quiet-text">
          {withManualLinks('This node was started without --config-file. See docs/operating/configuration.md.')}
        </p>
      )}
      {file !== null && loadedAt && (
        <>
          <p class="quiet-text">
            Loaded from <bdi>{file}</bdi> at{' '}
            <time dateTime={loadedAt}>{zonedTime(Date.parse(loadedAt), zone.value)}</time>. Secrets and comments are not
            shown, and only operators see more than intervals and external labels.
          </p>
          <Parsed loadedAt={loadedAt} />
        </>
      )}
    </section>
  );
}

type Found = Record<'activeAlertmanagers' | 'droppedAlertmanagers', readonly { readonly url: string }[]>;

export function Alertmanagers({ refreshMs }: { readonly refreshMs: number }) {
  const { value, error } = useLoaded('alertmanagers', (signal) => ask<Found>('alertmanagers', {}, signal), refreshMs);
  const { activeAlertmanagers: active = [], droppedAlertmanagers: dropped = [] } = value?.data ?? {};
  const list = (all: typeof active) => (
    <ul class="series-name">
      {all.map(({ url }) => (
        <li key={url}>{visible(url)}</li>
      ))}
    </ul>
  );
  return (
    <section aria-label="Alertmanagers">
      <h2>Alertmanagers</h2>
      {error && !value && <FailureNotice failure={error} />}
      <Annotations warnings={value?.warnings ?? []} infos={[]} />
      {value && (
        <p class="quiet-text">
          {active.length > 0
            ? 'Alerts are sent to each of these.'
            : withManualLinks('No Alertmanager is active, so no alerts are sent. See docs/operating/rules.md.')}
        </p>
      )}
      {list(active)}
      {dropped.length > 0 && (
        <details>
          <summary>{dropped.length} dropped by relabeling</summary>
          {list(dropped)}
        </details>
      )}
    </section>
  );
}
