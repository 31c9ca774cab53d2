// Three whole nodes that discover pods in a file, scrape them every 10 s, evaluate rules over them, and notify an Alertmanager. Times
// are seconds, from a moment at which the cluster has come to rest.
import { minuteMs, present, secondMs } from '../../src/base/index.ts';
import { parseConfig } from '../../src/server/index.ts';
import { Machine } from './machine.ts';
import { alertmanagerHost } from './servers.ts';
import { paths } from './settings.ts';
import { Surroundings } from './surroundings.ts';

const intervalSeconds = 10;
const zeroMs = Date.UTC(2026, 0, 1, 0, 30);
const podsPath = '/etc/pods.json';

const configFile = `
global: {scrape_interval: ${intervalSeconds}s, evaluation_interval: ${intervalSeconds}s}
rule_files: [rules.yml]
alerting: {alertmanagers: [{static_configs: [{targets: ['${alertmanagerHost}']}]}]}
scrape_configs: [{job_name: pods, file_sd_configs: [{files: ['${podsPath}']}]}]
`;

const rulesFile = `
groups:
  - name: pods
    query_offset: 30s
    rules:
      - {record: 'pods:count', expr: 'count(up{job="pods"})'}
      - {alert: Down, expr: 'up{job="pods"} == 0'}
`;

type Values = ReadonlyMap<number, string>;

export class WatchingCluster {
  readonly around = new Surroundings(1, zeroMs - minuteMs, () => undefined);
  readonly members = [0, 1, 2].map(() => new Machine(this.around));
  readonly #files = new Map<Machine, Map<string, string>>();
  /** By the address of a pod: the host that has scraped it last. */
  readonly #scrapers = new Map<string, string>();
  readonly #leave = this.around.enter();

  /** A pod is named by its address, such as `web` or `web:2`. Both of these have the label `instance="web"`. */
  static async watching(pods: readonly string[]): Promise<WatchingCluster> {
    const cluster = new WatchingCluster();
    cluster.runPods(pods);
    cluster.listPods(pods);
    for (const member of cluster.members) await cluster.start(member);
    await cluster.until(0);
    return cluster;
  }

  [Symbol.dispose](): void {
    for (const member of this.members) member.kill();
    this.#leave();
  }

  async until(second: number): Promise<void> {
    const waitMs = zeroMs + second * secondMs - this.around.nowMs;
    if (waitMs < 0) throw new Error(`second ${second} has passed ${-waitMs} ms ago`);
    await this.around.wait(waitMs);
  }

  /** Only these pods answer from now on. */
  runPods(pods: readonly string[]): void {
    const { targets } = this.around.servers;
    targets.clear();
    for (const pod of pods) {
      targets.set(pod, (from) => {
        this.#scrapers.set(pod, from);
        return 'ready 1\n';
      });
    }
  }

  /** Writes the files of these members. */
  listPods(pods: readonly string[], members: readonly Machine[] = this.members): void {
    const text = JSON.stringify(pods.map((pod) => ({ targets: [pod], labels: { instance: pod.split(':')[0] } })));
    for (const member of members) {
      const files = this.#files.get(member) ?? new Map<string, string>();
      this.#files.set(member, files.set(paths.config, configFile).set(paths.rules, rulesFile).set(podsPath, text));
    }
  }

  scraperOf(pod: string): Machine {
    return present(
      this.members.find(({ host }) => host === this.#scrapers.get(pod)),
      `the scraper of ${pod}`,
    );
  }

  othersThan(member: Machine): Machine[] {
    return this.members.filter((other) => other !== member);
  }

  start(member: Machine): Promise<void> {
    const options = {
      'http-bind-addr': `${member.host}:9080`,
      'gossip-bind-addr': `${member.host}:7946`,
      peers: this.members.map(({ host }) => `${host}:7946`).join(),
      'allow-anonymous': 'peers,admin',
      'config-file': paths.config,
      scrape: 'on',
    };
    return member.start(parseConfig(options, member.host), present(this.#files.get(member), 'files'), this);
  }

  /** Every message that the Alertmanager has got, with its second. */
  get notifications(): string[] {
    return this.around.servers.alerts.map(({ atMs, labels, isFiring }) => {
      const second = Math.floor((atMs - zeroMs) / secondMs);
      return `${second} ${labels['instance']} ${isFiring ? 'firing' : 'resolved'}`;
    });
  }

  /**
   * The samples of each pod's `up` and of the recorded `count`, with a word for each interval from second 0 to `until`. A word is the
   * value of the only sample, or `twice` for several. Without a sample, it is `~` while queries still show the series, and `.` otherwise.
   */
  async samples(until: number, selectors = ['up{job="pods"}', 'pods:count']): Promise<Record<string, string>> {
    const rows: Record<string, string> = {};
    const seconds = Array.from({ length: until / intervalSeconds }, (_, index) => (index + 1) * intervalSeconds);
    for (const selector of selectors) {
      const counts = await this.#queryRange(`count_over_time(${selector}[${intervalSeconds}s])`, until);
      for (const [name, values] of await this.#queryRange(selector, until)) {
        const wordAt = (second: number): string => {
          const count = counts.get(name)?.get(second);
          if (count === undefined) return values.has(second) ? '~' : '.';
          return count === '1' ? (values.get(second) ?? 'hidden') : 'twice';
        };
        rows[name] = seconds.map(wordAt).join(' ');
      }
    }
    return rows;
  }

  async #queryRange(query: string, until: number): Promise<Map<string, Values>> {
    const { host } = present(
      this.members.find(({ isUp }) => isUp),
      'a running member',
    );
    const zero = zeroMs / secondMs;
    const target = `/api/v1/query_range?query=${encodeURIComponent(query)}&start=${zero}&end=${zero + until}&step=${intervalSeconds}`;
    const answer = await this.around.until(
      this.around.web.ask(host, { method: 'GET', target, headers: { host } }),
      query,
    );
    const { data, warnings } = JSON.parse(String(answer?.body)) as {
      data?: { result: { metric: { instance?: string }; values: [number, string][] }[] };
      warnings?: string[];
    };
    if (!data || warnings) throw new Error(`${query}: ${answer?.body.toString()}`);
    return new Map(
      data.result.map(({ metric, values }) => [
        metric.instance ?? 'count',
        new Map(values.map(([at, value]) => [at - zero, value])),
      ]),
    );
  }
}
