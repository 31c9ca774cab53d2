// One look at the present: where do the series, the targets and the alerts of a node differ from those of Prometheus?
//
// Label sets must be equal, and so must the values of gauges. A value that moves between events, such as a counter or a rate, may differ by
// as much as it has moved in Prometheus during the last three intervals, and by 5 % more. Only what the manual names is left out:
// - the node's own metrics, and the series that hold the state of its rules;
// - the values that depend on the moment or on the member that scrapes (`unlikeValues`);
// - the values of the parameters of a URL, which a node masks;
// - alerts of rules that have left the files, which an Alertmanager ends by itself within minutes.
import type { TargetsPage } from '../../src/api/index.ts';
import { errorMessage } from '../../src/base/index.ts';
import { Labels } from '../../src/model/index.ts';
import { dataAt } from '../scrape/support.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import type { Finding } from './findings.ts';
import type { Load } from './load.ts';
import type { Server } from './servers.ts';

const movedIntervals = 3;
const movingTolerance = 0.05;
/**
 * These rules add the rates of a target's old and new series over three or five minutes. New labels give a target other slots, so in any
 * server between none and two intervals of 15 s are missing between the two. If members get the labels an interval apart, the two
 * overlap instead.
 */
const acrossLabels = {
  series: /^(?:instance|cluster):node_(?:cpu|network_\w+):(?:rate:sum|sum_rate5m|ratio)\b/,
  tolerance: 1 / 3,
};
const allSeries = '{__name__=~".+", __name__!~"timbala_.*", job!="timbala", alertname!~"Timbala.*"}';
const unlikeValues = /^(?:scrape_duration_seconds|scrape_series_added|ALERTS_FOR_STATE)\b/;
/** Counters, the parts of histograms and summaries, and results of rules. Those of the shop's rules move only if their names say so. */
const movingValues = /^(?:\w+_(?:total|bucket|sum|count)(?:\{|$)|[\w:]*(?:rate|over_time|ratio|utilisation))/;

type ComparedLoad = Pick<Load, 'hasAlertRule'> & { readonly size: Pick<Load['size'], 'ruleIntervalMs'> };

/** Values by the text of their labels. */
type Entries = ReadonlyMap<string, string>;

async function seriesOf(server: Server, agoMs = 0): Promise<Entries> {
  const { data, error, warnings } = await new PrometheusApi(server.url).query({
    query: allSeries,
    timeMs: server.nowMs() - agoMs,
  });
  if (data?.resultType !== 'vector' || warnings) throw new Error(error ?? `the query warns: ${warnings?.join('; ')}`);
  return new Map(data.result.map(({ metric, value }) => [String(Labels.of(metric)), value[1]]));
}

async function targetsOf({ url }: Server): Promise<Entries> {
  const { activeTargets } = await dataAt<TargetsPage>(url, 'targets');
  return new Map(
    activeTargets.map(({ labels, scrapeUrl, health }) => [
      `${Labels.of(labels)} at ${scrapeUrl.replaceAll(/=[^&]*/g, '=')}`,
      health,
    ]),
  );
}

async function alertsOf({ alertmanager }: Server, load: ComparedLoad): Promise<Entries> {
  const firing = (await alertmanager.firing()).filter(
    (labels) => load.hasAlertRule(labels) && labels['job'] !== 'timbala',
  );
  return new Map(firing.map((labels) => [String(Labels.of(labels)), 'firing']));
}

/** `earlier`: the series of Prometheus `movedIntervals` ago. */
export function agreesWith(earlier: Entries): (series: string, ours: string, theirs: string) => boolean {
  return (series, ours, theirs) => {
    if (unlikeValues.test(series)) return true;
    if (!movingValues.test(series)) return false;
    const moved = Math.abs(Number(theirs) - Number(earlier.get(series) ?? 0));
    const tolerance = acrossLabels.series.test(series) ? acrossLabels.tolerance : movingTolerance;
    return Math.abs(Number(ours) - Number(theirs)) <= moved + tolerance * Math.abs(Number(theirs));
  };
}

export function differences(
  noun: string,
  ours: Entries,
  theirs: Entries,
  agrees?: ReturnType<typeof agreesWith>,
): Omit<Finding, 'server'>[] {
  return [...new Set([...ours.keys(), ...theirs.keys()])].flatMap((subject) => {
    const own = ours.get(subject);
    const expected = theirs.get(subject);
    if (own === undefined) return { kind: `${noun} that only Prometheus has`, subject, detail: `${expected}` };
    if (expected === undefined) return { kind: `${noun} that Prometheus does not have`, subject, detail: own };
    if (own === expected || agrees?.(subject, own, expected)) return [];
    return { kind: `${noun} that differ`, subject, detail: `${own} instead of ${expected}` };
  });
}

export async function compare(prometheus: Server, nodes: readonly Server[], load: ComparedLoad): Promise<Finding[]> {
  const look = (server: Server) => Promise.all([seriesOf(server), targetsOf(server), alertsOf(server, load)]);
  const [earlier, [series, targets, alerts], ...seen] = await Promise.all([
    seriesOf(prometheus, movedIntervals * load.size.ruleIntervalMs),
    look(prometheus),
    ...nodes.map((node) => look(node).catch(errorMessage)),
  ]);
  return nodes.flatMap(({ name: server }, index) => {
    const own = seen[index] ?? '';
    if (typeof own === 'string') return { server, kind: 'requests that fail', subject: 'the API', detail: own };
    return [
      ...differences('series', own[0], series, agreesWith(earlier)),
      ...differences('targets', own[1], targets),
      ...differences('alerts in the Alertmanager', own[2], alerts),
    ].map((each) => ({ server, ...each }));
  });
}
