// A healthy day is quiet: a node has no warning in its log, no problem on its page Status, and none of its own alerts fires. A target that
// fails is part of a healthy day. While a member is disturbed, the cluster may warn of that, but of nothing else. An error is never
// allowed, and neither is a bug at any level of the log.
import { availableParallelism, loadavg } from 'node:os';
import type { ProblemsPage } from '../../src/api/index.ts';
import { dataAt } from '../scrape/support.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import type { Finding } from './findings.ts';
import type { Server } from './servers.ts';

/** A bug may also show only in the message of another event. */
const bugTexts = [
  /"internal-error"|\b(?:Type|Range|Reference)Error\b|ASSERTION_FAILED/,
  /Cannot (?:read|set) properties|is not (?:a function|iterable)|cannot be converted/,
];
/** Warnings of a node that lacks CPU time, or of its peers. */
const ofBusyMachine =
  /gossip-paused|(?:suspicion|death)-refuted|member-datagrams-lost|PEER_SILENT|PEER_TIMEOUT|STORE_BUSY/;
const ofDisturbedCluster = new RegExp(`${ofBusyMachine.source}|peer-disconnected`);

/** `allowed`: matches the warnings that are no findings. */
export function logFinding(line: string, allowed?: RegExp): Omit<Finding, 'server'> | undefined {
  const { level, event = '' } = (line.startsWith('{') ? JSON.parse(line) : {}) as { level?: string; event?: string };
  if (bugTexts.some((text) => text.test(line))) return { kind: 'bugs in the log', subject: event, detail: line };
  if (level === 'debug' || level === 'info' || (level === 'warn' && allowed?.test(line))) return undefined;
  return { kind: 'warnings and errors in the log', subject: event, detail: line };
}

export class QuietWatch {
  readonly #node: Server;
  #readLinesCount = 0;

  constructor(node: Server) {
    this.#node = node;
  }

  /** Of the lines since the last call. */
  readLog(isDisturbed: boolean): Finding[] {
    const lines = this.#node.logLines().slice(this.#readLinesCount);
    this.#readLinesCount += lines.length;
    const isBusy = (loadavg()[0] ?? 0) > availableParallelism();
    const allowed = isDisturbed ? ofDisturbedCluster : isBusy ? ofBusyMachine : undefined;
    return lines
      .flatMap((line) => logFinding(line, allowed) ?? [])
      .map((each) => ({ server: this.#node.name, ...each }));
  }

  /** The problems that it lists now, and its own alerts that fire. */
  async complaints(): Promise<Finding[]> {
    const { name: server, url } = this.#node;
    const { problems } = await dataAt<ProblemsPage>(url, 'status/problems');
    const query = 'ALERTS{alertstate="firing", alertname=~"Timbala.*", alertname!="TimbalaWatchdog"}';
    const { data } = await new PrometheusApi(url).query({ query, timeMs: this.#node.nowMs() });
    const alerts = data?.resultType === 'vector' ? data.result : [];
    return [
      // A text may count seconds or samples.
      ...problems.map(({ what }) => ({
        server,
        kind: 'problems on the page Status',
        subject: what.replaceAll(/\d+/g, 'N').slice(0, 60),
        detail: what,
      })),
      ...alerts.map(({ metric }) => ({
        server,
        kind: 'alerts of Timbala',
        subject: `${metric['alertname']}`,
        detail: JSON.stringify(metric),
      })),
    ];
  }
}
