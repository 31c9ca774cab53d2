// What all servers of a day scrape and evaluate, and the files that tell them. Events change its fields. It knows nothing of the servers.
import { present, secondMs } from '../../src/base/index.ts';
import { alertsText } from '../watch/shipped.ts';
import { Exporter, exporterPort, type HttpStyle } from './exporter.ts';
import type { NameServer } from './network.ts';

export interface LoadSize {
  readonly scrapeIntervalMs: number;
  readonly ruleIntervalMs: number;
  readonly podsCount: number;
  readonly hostsCount: number;
  readonly queuesCount: number;
  /** What each target exposes beside its scripted metrics, for the seconds since its start. */
  readonly moreText: (seconds: number) => string;
  /** The groups of further rule files, by name. Events leave them alone. */
  readonly moreRules: Readonly<Record<string, readonly RuleGroup[]>>;
}

export interface Rule {
  readonly record?: string;
  readonly alert?: string;
  readonly expr: string;
  readonly for?: string;
  labels?: Readonly<Record<string, string>>;
}

export interface RuleGroup {
  readonly rules: readonly Rule[];
}

interface Job {
  readonly job_name: string;
  readonly [key: string]: unknown;
}

/** The contents of files by their names. Anything but a text is written as JSON, which is YAML too. */
export type Files = Readonly<Record<string, unknown>>;

export const mainZone = '.main.test';
export const branchZone = '.branch.test';
const alertmanagerHost = `alertmanager${mainZone}`;
const duration = (ms: number): string => `${ms / secondMs}s`;

/**
 * Results that change without an event have "rate" or "over_time" in their names. The range of a rate is shorter than the trial's
 * patience: a series that has ended counts until it has left the range, and each server ends it at another moment.
 */
export function shopRules(intervalMs: number, scrapeIntervalMs = intervalMs): Map<string, Rule[]> {
  const range = `[${duration(10 * scrapeIntervalMs)}]`;
  const wait = duration(intervalMs);
  const record = (name: string, expr: string): Rule => ({ record: name, expr });
  const alert = (name: string, expr: string): Rule => ({ alert: name, expr, for: wait, labels: { severity: 'page' } });
  return new Map(
    Object.entries({
      targets: [
        record('job:up:sum', 'sum by (job) (up)'),
        record('job:up:count', 'count by (job) (up)'),
        record('version:shop_build_info:count', 'count by (version) (shop_build_info)'),
        record('job:scrape_samples:sum', 'sum by (job) (scrape_samples_post_metric_relabeling)'),
        alert('TargetDown', 'up == 0'),
        alert('VersionsDiffer', 'count(version:shop_build_info:count) > 1'),
      ],
      queues: [
        record('instance:shop_queue_length:sum', 'sum without (queue) (shop_queue_length)'),
        record('job:shop_queue_length:sum', 'sum by (job) (instance:shop_queue_length:sum)'),
        record('instance:shop_queue_length:max', 'max without (queue) (shop_queue_length)'),
        record('instance:shop_queues:count', 'count without (queue) (shop_queue_length)'),
        record('job:shop_batch_items:sum', 'sum by (job, kind) (shop_batch_items)'),
        alert('QueueLong', 'shop_queue_length > 500'),
        alert('BatchRunning', 'shop_batch_running == 1'),
        alert('NoBatch', 'absent(shop_batch_running)'),
      ],
      orders: [
        record('instance:shop_orders:rate', `sum without (queue) (rate(shop_orders_total${range}))`),
        record('job:shop_orders:rate', 'sum by (job) (instance:shop_orders:rate)'),
        record(
          'job:shop_order_seconds:rate_p50',
          `histogram_quantile(0.5, sum by (job, le) (rate(shop_order_seconds_bucket${range})))`,
        ),
        alert('OrdersImpossible', 'instance:shop_orders:rate < 0'),
      ],
      clock: [
        record('shop_open_seconds_total', 'vector(time())'),
        record('shop:open_seconds:rate', `rate(shop_open_seconds_total${range})`),
        record('shop:subquery_steps', 'count_over_time(vector(1)[10m:])'),
      ],
      tills: [
        record('job:till_open:sum', 'sum by (job) (till_open)'),
        record('job:till_open:count_over_time', 'sum by (job) (count_over_time(till_open[1h]))'),
      ],
    }),
  );
}

export class Load {
  readonly size: LoadSize;
  readonly names: NameServer;
  /** Found in a file that a script writes. Their `instance` is their name. */
  readonly pods: Exporter[] = [];
  /** Pods for which that script finds no rack. */
  readonly withoutRack = new Set<Exporter>();
  /** Named in the configuration by their host names. */
  readonly hosts: Exporter[] = [];
  /** The only targets of the jobs that events have added, by job. */
  readonly addedJobs = new Map<string, Exporter>();
  readonly removedJobs: string[] = [];
  /** Further keys of jobs, by job. */
  readonly jobKeys = new Map<string, object>();
  readonly groups: Map<string, Rule[]>;
  #namesCount = 0;

  private constructor(size: LoadSize, names: NameServer) {
    this.size = size;
    this.names = names;
    names.addresses.set(alertmanagerHost, '127.0.0.1');
    this.groups = shopRules(size.ruleIntervalMs, size.scrapeIntervalMs);
  }

  static async start(size: LoadSize, names: NameServer): Promise<Load> {
    const load = new Load(size, names);
    while (load.pods.length < size.podsCount) load.pods.push(await load.startExporter(load.newName('pod')));
    for (let index = 0; index < size.hostsCount; index++) {
      // A connection that stays open would hide for an unknown time that its name is not resolved any more.
      const [zone, style] =
        index % 2 === 0
          ? [branchZone, 'closing' as const]
          : [mainZone, index % 4 === 1 ? ('closing' as const) : ('usual' as const)];
      const host = await load.startExporter(load.newName('host') + zone, style);
      names.addresses.set(host.name, host.ip);
      load.hosts.push(host);
    }
    return load;
  }

  newName(kind: string): string {
    return `${kind}${++this.#namesCount}`;
  }

  startExporter(name: string, style: HttpStyle = 'usual'): Promise<Exporter> {
    return new Exporter({ ...this.size, name, style }).start();
  }

  /** Replaces the oldest pod, and returns it. It still runs. */
  async replacePod(): Promise<Exporter> {
    this.pods.push(await this.startExporter(this.newName('pod')));
    return present(this.pods.shift(), 'a pod');
  }

  /** Whether a rule that is in the files now gives alerts with these labels. */
  hasAlertRule(labels: Readonly<Record<string, string>>): boolean {
    const others = Object.values(this.size.moreRules).flat();
    return [...this.groups.values(), ...others.map(({ rules }) => rules)]
      .flat()
      .some((rule) => rule.alert === labels['alertname'] && rule.labels?.['severity'] === labels['severity']);
  }

  #jobs(): Job[] {
    const jobs = [
      {
        job_name: 'pods',
        file_sd_configs: [{ files: ['pods.json'] }],
        relabel_configs: [{ source_labels: ['__meta_pod'], target_label: 'instance' }],
      },
      {
        job_name: 'node-exporter',
        static_configs: [{ targets: this.hosts.map(({ name }) => `${name}:${exporterPort}`) }],
      },
      ...Array.from(this.addedJobs, ([name, { address }]) => ({
        job_name: name,
        static_configs: [{ targets: [address] }],
      })),
    ];
    return jobs.map((job) => ({ ...job, ...this.jobKeys.get(job.job_name) }));
  }

  /**
   * `keepsRemovedJobs`: leaves them in the file, without targets. Prometheus writes no stale markers for a job that leaves its file, and a
   * node does (docs/operating/scraping.md). This way Prometheus shows what a node must answer.
   */
  files(alertmanagerPort: number, keepsRemovedJobs: boolean): Files {
    const { scrapeIntervalMs, ruleIntervalMs, moreRules } = this.size;
    const groups = Array.from(this.groups, ([name, rules]) => ({ name, interval: duration(ruleIntervalMs), rules }));
    const ruleFiles = {
      'shop.yml': { groups },
      'timbala-alerts.yml': alertsText,
      ...Object.fromEntries(Object.entries(moreRules).map(([name, more]) => [name, { groups: more }])),
    };
    return {
      ...ruleFiles,
      'pods.json': this.pods.map((pod) => ({
        targets: [pod.address],
        labels: { __meta_pod: pod.name, rack: this.withoutRack.has(pod) ? null : 'r1' },
      })),
      'prometheus.yml': {
        global: {
          scrape_interval: duration(scrapeIntervalMs),
          evaluation_interval: '30s',
          rule_query_offset: '0s',
          external_labels: { site: 'north' },
        },
        otlp: {
          promote_resource_attributes: ['k8s.pod.name'],
          translation_strategy: 'UnderscoreEscapingWithoutSuffixes',
        },
        scrape_configs: [
          ...this.#jobs(),
          ...(keepsRemovedJobs ? this.removedJobs.map((name) => ({ job_name: name })) : []),
        ],
        rule_files: Object.keys(ruleFiles),
        alerting: { alertmanagers: [{ static_configs: [{ targets: [`${alertmanagerHost}:${alertmanagerPort}`] }] }] },
      },
    };
  }
}
