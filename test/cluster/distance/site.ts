// Three members of one version behind slow links, and their clients: a sender, a user who asks for one series, and a dashboard. Each
// query of one series looks for the sample that was acknowledged last, and `check` looks for all of them.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Containers, containersMetric, namespacesCount } from '../../../bench/load/containers.ts';
import type { Version } from '../../../bench/run.ts';
import { hourMs, minuteMs, present, secondMs } from '../../../src/base/index.ts';
import type { ClusterStatus } from '../../../src/cluster/index.ts';
import { until, writeHeaders } from '../../fixtures/server/node.ts';
import { ServerProcess } from '../../support/processes.ts';
import { openToAll, programOf } from '../../support/servers.ts';
import { type MatrixEntry, PrometheusApi } from '../../support/prometheus-api.ts';
import { AgedClock } from '../aged-clock.ts';
import type { SlowLink } from './links.ts';

const seriesCount = 2000;
const seriesPerWrite = 20;
const pausesMs = { write: 10, 'one series': 70, panel: 400 };
const scrapeIntervalMs = 15 * secondMs;
/** The last hour and the five minutes before it lie in the current window. */
const windowAgeMs = 70 * minuteMs;
const seconds = (timeMs: number): string => `${timeMs / secondMs}`;

export type RequestKind = keyof typeof pausesMs;

export const requestKinds = Object.keys(pausesMs) as RequestKind[];

export interface TimedRequest {
  readonly kind: RequestKind;
  /** The index of the member that got it. */
  readonly member: number;
  readonly tookMs: number;
  /** Its explanation says that it has read each series from one owner. */
  readonly isOfOneOwner: boolean;
}

interface ExplainedMatrix {
  readonly result: readonly MatrixEntry[];
  readonly explain: { readonly reads: readonly { readonly way: string; readonly outcome: string }[] };
}

/** The samples of one request: the series from `first` on, at one time. */
interface Written {
  readonly first: number;
  readonly timeMs: number;
}

export class DistantSite {
  readonly name: string;
  readonly violations: string[] = [];
  checkedCount = 0;
  readonly #members: readonly ServerProcess[];
  readonly #clock: AgedClock;
  readonly #containers = new Containers(seriesCount);
  /** Those that `check` has not looked for, in the order of their acknowledgements. */
  readonly #acknowledged: Written[] = [];
  #writesCount = 0;

  private constructor(name: string, members: readonly ServerProcess[], clock: AgedClock) {
    this.#clock = clock;
    this.name = name;
    this.#members = members;
  }

  /** Sites share their machines, so each needs another `index` for its ports. It begins with the samples of the last hour. */
  static async start({ name, checkout }: Version, index: number, links: readonly SlowLink[]): Promise<DistantSite> {
    const httpPort = 9080 + index;
    const gossipPort = 7946 + 2 * index;
    const clock = new AgedClock(windowAgeMs);
    const environment = clock.environmentIn(present(links[index], 'a link').machine.directory);
    const start = ({ address, machine }: SlowLink): Promise<ServerProcess> => {
      const directory = join(machine.directory, name);
      const [command = '', ...commandArguments] = [
        ...machine.prefix,
        ...programOf(checkout),
        `--data-directory=${directory}`,
        `--http-bind-addr=${machine.address}:${httpPort}`,
        `--gossip-bind-addr=${address}:${gossipPort}`,
        `--peers=${links.map((link) => `${link.address}:${gossipPort}`).join()}`,
        '--memory=2GiB',
      ];
      return ServerProcess.start({
        name: `${name} at ${address}`,
        command,
        commandArguments,
        url: `http://${machine.address}:${httpPort}`,
        readyPath: '/-/ready',
        readyTimeoutMs: 5 * minuteMs,
        logFile: `${directory}.log`,
        environment: { ...environment, ...openToAll },
      });
    };
    const site = new DistantSite(name, await Promise.all(links.map(start)), clock);
    await until(() => site.#isAtRest(), 'the new cluster is at rest');
    await clock.leap();
    const endMs = clock.nowMs() - scrapeIntervalMs;
    const timesMs = Array.from({ length: 260 }, (_, scrape) => endMs - (259 - scrape) * scrapeIntervalMs);
    for (const { body } of site.#containers.bodies(timesMs, 100)) await site.#post(0, body);
    return site;
  }

  async #isAtRest(): Promise<boolean> {
    const asked = this.#members.map((_, member) => this.#api(member).get<ClusterStatus>('status/cluster', {}));
    return (await Promise.all(asked)).every(({ data }) =>
      data?.members.every(({ state, mayHoldAlone }) => state === 'active' && !mayHoldAlone),
    );
  }

  #api(member: number): PrometheusApi {
    return new PrometheusApi(present(this.#members[member], 'a member').url);
  }

  /** Each client asks the members in turn, and keeps its pace however long the responses take. */
  async load(durationMs: number): Promise<TimedRequest[]> {
    const requests: Promise<TimedRequest[]>[] = [];
    const beganMs = performance.now();
    const keepAsking = async (kind: RequestKind): Promise<void> => {
      for (let count = 0; count * pausesMs[kind] < durationMs; count++) {
        await sleep(Math.max(0, beganMs + count * pausesMs[kind] - performance.now()));
        requests.push(this.#timed(kind, count % this.#members.length));
      }
    };
    await Promise.all(requestKinds.map(keepAsking));
    return (await Promise.all(requests)).flat();
  }

  /** Empty if the request has failed. */
  async #timed(kind: RequestKind, member: number): Promise<TimedRequest[]> {
    const beganMs = performance.now();
    try {
      if (kind === 'write') await this.#write(member);
      if (kind === 'one series') await this.#askForLast(member);
      const isOfOneOwner = kind === 'panel' && (await this.#draw(member));
      return [{ kind, member, tookMs: performance.now() - beganMs, isOfOneOwner }];
    } catch (error) {
      this.violations.push(`${this.name}, ${kind} at member ${member}: ${String(error)}`);
      return [];
    }
  }

  async #post(member: number, body: Uint8Array): Promise<void> {
    const init = { method: 'POST', headers: writeHeaders, body: body as Uint8Array<ArrayBuffer> };
    const response = await fetch(`${this.#api(member).url}/api/v1/write`, init);
    const text = await response.text();
    if (!response.ok) throw new Error(`${response.status} ${text}`);
  }

  async #write(member: number): Promise<void> {
    const written = { first: (this.#writesCount++ * seriesPerWrite) % seriesCount, timeMs: this.#clock.nowMs() };
    const [sent] = this.#containers.bodies([written.timeMs], seriesPerWrite, written.first);
    await this.#post(member, present(sent, 'a body').body);
    this.#acknowledged.push(written);
  }

  async #matrix(member: number, path: string, form: Record<string, string>): Promise<ExplainedMatrix> {
    const { data, error, warnings } = await this.#api(member).call<ExplainedMatrix>(path, form);
    if (!data || warnings) throw new Error(error ?? warnings?.join());
    return data;
  }

  async #askForLast(member: number): Promise<void> {
    const last = this.#acknowledged.at(-1);
    const query = `${containersMetric}{pod="${Containers.podOf(last?.first ?? 0)}"}[1m]`;
    const { result } = await this.#matrix(member, 'query', { query, time: seconds(this.#clock.nowMs()) });
    if (last) this.#demand(result[0], last.first, last.timeMs);
  }

  /** Resolves with whether it has asked one owner. */
  async #draw(member: number): Promise<boolean> {
    const query = `sum by (namespace) (rate(${containersMetric}[5m]))`;
    const endMs = this.#clock.nowMs();
    const form = { query, start: seconds(endMs - hourMs), end: seconds(endMs), step: '60', explain: 'true' };
    const { result, explain } = await this.#matrix(member, 'query_range', form);
    if (result.length !== namespacesCount) throw new Error(`${result.length} of ${namespacesCount} series`);
    return explain.reads.some(({ way, outcome }) => way === 'one_owner' && outcome === 'complete');
  }

  #demand(found: MatrixEntry | undefined, series: number, timeMs: number): void {
    const value = found?.values.find(([time]) => Math.round(time * secondMs) === timeMs)?.[1];
    if (Number(value) !== Containers.valueAt(series, timeMs))
      throw new Error(`the acknowledged sample of series ${series} at ${timeMs} is ${value ?? 'missing'}`);
  }

  /** Asks every member for all samples that were acknowledged since the last call. */
  async check(): Promise<void> {
    const acknowledged = this.#acknowledged.splice(0);
    const rangeMs = this.#clock.nowMs() - Math.min(...acknowledged.map(({ timeMs }) => timeMs)) + secondMs;
    const form = { query: `${containersMetric}[${rangeMs}ms]`, time: seconds(this.#clock.nowMs()) };
    for (const member of this.#members.keys()) {
      try {
        const { result } = await this.#matrix(member, 'query', form);
        const byPod = new Map(result.map((entry) => [entry.metric['pod'], entry]));
        for (const { first, timeMs } of acknowledged) {
          for (let series = first; series < first + seriesPerWrite; series++)
            this.#demand(byPod.get(Containers.podOf(series)), series, timeMs);
        }
      } catch (error) {
        this.violations.push(`${this.name}, check at member ${member}: ${String(error)}`);
      }
    }
    this.checkedCount += acknowledged.length * seriesPerWrite;
  }

  async kill(): Promise<void> {
    await Promise.all(this.#members.map((member) => member.kill()));
  }
}
