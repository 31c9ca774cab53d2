// A node's *presence* is an own metric which says that its site was scraping or recording at that time (decision 0064). A sync leaves such
// times out. If a presence were missing, the sync would merge two scrapers for good, so deletes and retention by selector spare it.
import { hashText } from '../base/index.ts';
import { Labels, metricNameLabel } from './labels.ts';
import { Matcher } from './matcher.ts';
import { ownJob } from './own-metrics.ts';

export const presenceName = 'timbala_presence';
const siteLabel = 'site_id';
/** The label's value has a hash for each job and each recorded metric, so that a thousand rules need only ten series. */
const workLabel = 'work';
const hashesPerSeries = 100;
const hashLength = 9;

const notPresence = new Matcher(metricNameLabel, '!=', presenceName);
const fixedLabels = Labels.of({ [metricNameLabel]: presenceName, job: ownJob });

/** Something that two sites may both do. */
export interface SiteWork {
  readonly tenant: string;
  readonly kind: 'job' | 'rule';
  /** The value of the label `job`, or the name of the recorded metric. */
  readonly name: string;
}

/** Empty if the node does nothing that counts. A job with `timbala` in its name watches the nodes, as the shipped alerts expect. */
export function presenceSeries(siteId: string, instance: string, work: readonly SiteWork[]): Labels[] {
  const counted = work.filter(({ kind, name }) => kind === 'rule' || !name.includes(ownJob));
  const hashes = new Set(
    counted.map(({ tenant, kind, name }) => hashText(`${tenant} ${kind} ${name}`).slice(0, hashLength)),
  );
  const sorted = [...hashes].sort();
  const ofNode = fixedLabels.with(siteLabel, siteId).with('instance', instance);
  return Array.from({ length: Math.ceil(sorted.length / hashesPerSeries) }, (_, at) =>
    ofNode.with(workLabel, sorted.slice(at * hashesPerSeries, (at + 1) * hashesPerSeries).join(' ')),
  );
}

/** Whether these are the presences of two sites that write the same series. */
export function areRivals(some: Labels, other: Labels): boolean {
  if (some.get(siteLabel) === other.get(siteLabel)) return false;
  const hashesOf = (labels: Labels) => labels.get(workLabel).split(' ');
  const hashes = new Set(hashesOf(some));
  return hashesOf(other).some((hash) => hashes.has(hash));
}

/** The same selector, but without the presence, unless it asks for that by name. Most selectors can't match it, and stay as they are. */
export function sparingPresence(matchers: readonly Matcher[]): readonly Matcher[] {
  const mayMatch = matchers.every(
    (matcher) => [siteLabel, workLabel, 'instance'].includes(matcher.name) || matcher.matchesLabels(fixedLabels),
  );
  const isNamed = matchers.some(({ name, operator }) => name === metricNameLabel && operator === '=');
  return mayMatch && !isNamed ? [...matchers, notPresence] : matchers;
}
