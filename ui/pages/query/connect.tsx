// For a node that stores nothing but its own metrics yet: how to send it others.
import { useState } from 'preact/hooks';
import { useLoaded } from '../../base/loaded.ts';
import { ask, nodeUrl } from '../../base/node-api.ts';
import { isUnrestricted, user } from '../../base/user.ts';
import { previewLabel } from '../../base/series.ts';
import { TextToCopy } from '../../parts/text-to-copy.tsx';

/** Of the node's own metrics. */
const ownJob = 'timbala';
const checkMs = 5_000;

const writeUrl = new URL('api/v1/write', nodeUrl).href;
const settings = `remote_write:\n  - url: ${writeUrl}\n`;

/** Looks at all times, because imported samples are old. An incomplete answer proves nothing. */
async function hasOnlyOwn(signal: AbortSignal): Promise<boolean> {
  // The values of a label are cheap to list, and most series have this one.
  const jobs = await ask<string[]>('label/job/values', { limit: 2 }, signal);
  if (jobs.warnings.length > 0 || jobs.data.some((job) => job !== ownJob)) return false;
  const selector = `{__name__=~".+", job="", ${previewLabel}=""}`;
  const jobless = await ask<unknown[]>('series', { 'match[]': selector, limit: 1 }, signal);
  return jobless.warnings.length === 0 && jobless.data.length === 0;
}

/** `asked`: changes with each query, whose result must not stand above a hint that denies it. */
export function Connect({ asked }: { readonly asked: string }) {
  const [hasOthers, setHasOthers] = useState(false);
  const look = async (signal: AbortSignal): Promise<boolean> => {
    const isOnlyOwn = !hasOthers && (await hasOnlyOwn(signal));
    setHasOthers(!isOnlyOwn);
    return isOnlyOwn;
  };
  const { value: isShown } = useLoaded(asked, look, hasOthers ? undefined : checkMs);
  // A bound user needs a log-in in these settings, which only the operator knows. A restricted one can't tell what the node stores.
  if (!isShown || hasOthers || user.value?.tenants || !isUnrestricted()) return null;
  return (
    <section class="connect">
      <h2>Store your metrics here</h2>
      <p>So far, this node stores only its own metrics. Add this to your Prometheus configuration and reload it:</p>
      <TextToCopy text={settings} />
      <p>
        In Grafana, add a <em>Prometheus</em> data source with the URL <code>{nodeUrl.href.replace(/\/$/, '')}</code>.
      </p>
    </section>
  );
}
