// Makes a target of discovered labels, as Prometheus does: the job's defaults, relabeling, checks.
import { errorMessage, hashText, present, reportIfBug, secondMs } from '../base/index.ts';
import { defaultTenant, isTenantName, Labels, tenantLabel, tenantNameExpected } from '../model/index.ts';
import { formatDuration, parseDuration } from '../promql/numbers/index.ts';
import { type Relabeling, relabelingOfStep } from '../relabel/index.ts';
import { type ClientPorts, JobClient } from '../targets/client/index.ts';
import { type FoundGroup, type FoundTarget, LabelDraft } from '../targets/discovery/index.ts';
import { portsFor } from '../targets/index.ts';
import type { ScrapePorts } from './contracts.ts';
import { intervalMsMin, type ScrapeJob } from './settings/index.ts';
import { parameterPrefix, targetUrlOf } from './target-url.ts';

export interface ScrapeTarget {
  /** Equal on all members. Another URL or interval makes another target. */
  readonly id: string;
  readonly job: PreparedJob;
  /** Where its discovered labels are. They are several times larger than all else, and seldom needed again. */
  readonly origin: { readonly group: FoundGroup; readonly index: number };
  readonly tenant: string;
  readonly labels: Labels;
  /** With the external labels: those of its `up`. */
  readonly storedLabels: Labels;
  readonly url: URL;
  readonly address: string;
  /** Why it can't be scraped, and is always down. Empty if it can. */
  readonly mistake: string;
  readonly intervalMs: number;
  readonly timeoutMs: number;
  /** As they were written. */
  readonly times: { readonly scrapeInterval: string; readonly scrapeTimeout: string };
  readonly histograms: Readonly<Record<keyof typeof histogramKeys, boolean>>;
  /** It is on loopback, so only the members on this machine can mean it. */
  readonly isLocal: boolean;
}

/** Why discovered labels make no target: the index of the step that has dropped them, or their mistake. */
export type NoTarget = number | string;

export interface JobSurroundings {
  readonly externalLabels: Labels;
  /** This member's host, if other members have other hosts. */
  readonly ownHost: string | undefined;
}

const histogramKeys = {
  takesNativeHistograms: 'scrape_native_histograms',
  keepsClassicHistograms: 'always_scrape_classic_histograms',
  convertsClassicHistograms: 'convert_classic_histograms_to_nhcb',
} as const;
const labelsBytesMax = 64 * 1024;

/** Matches the host at the beginning of an address. */
export const loopbackHost = /^(?:localhost|127(?:\.\d+){3}|\[::1\]|0\.0\.0\.0)(?=:\d+$|$)/i;

export class PreparedJob {
  /** Is replaced when the job has only moved in its file. */
  settings: ScrapeJob;
  readonly around: JobSurroundings;
  readonly client: JobClient;
  readonly targetSteps: readonly Relabeling[];
  readonly metricSteps: readonly Relabeling[];
  /** Changes with all that decides what becomes of a line. */
  readonly edition: number;
  /** Some of the metrics to which relabeling gives another name. */
  readonly renamed = new Map<string, string>();
  readonly #defaults: Labels;

  constructor(settings: ScrapeJob, around: JobSurroundings, ports: ClientPorts & Pick<ScrapePorts, 'hashes'>) {
    this.settings = settings;
    this.around = around;
    this.client = new JobClient(settings, settings.path, portsFor(settings, ports));
    this.targetSteps = settings.relabel_configs.map((step) => relabelingOfStep(step, ports.hashes));
    this.metricSteps = settings.metric_relabel_configs.map((step) => relabelingOfStep(step, ports.hashes));
    const ofLines = Object.entries(settings).filter(([key]) => /^(?:metric_|label_|honor_labels)/.test(key));
    this.edition = Number.parseInt(hashText(JSON.stringify([ofLines, around.externalLabels.pairs])).slice(0, 8), 16);
    this.#defaults = Labels.of([
      ['job', settings.job_name],
      ['__scheme__', settings.scheme],
      ['__metrics_path__', settings.metrics_path],
      ['__scrape_interval__', formatDuration(settings.scrape_interval)],
      ['__scrape_timeout__', formatDuration(settings.scrape_timeout)],
      ...Object.values(histogramKeys).map((key) => [`__${key}__`, String(settings[key] ?? false)] as const),
      ...Array.from(settings.params, ([name, [value = '']]) => [parameterPrefix + name, value] as const),
    ]);
  }

  get name(): string {
    return this.settings.job_name;
  }

  /** What relabeling begins with. */
  discoveredLabels(found: FoundTarget): Labels {
    return new LabelDraft(found, this.#defaults).toLabels();
  }

  targetOf(found: FoundTarget, origin: ScrapeTarget['origin']): ScrapeTarget | NoTarget {
    const draft = new LabelDraft(found, this.#defaults);
    try {
      const dropping = this.targetSteps.findIndex((step) => !step(draft));
      if (dropping >= 0) return dropping;
      return this.#checked(Labels.of(draft.entries(false)), origin);
    } catch (error) {
      reportIfBug(error);
      return errorMessage(error);
    }
  }

  droppedBy(steps: 'relabel_configs' | 'metric_relabel_configs', index: number): string {
    return `dropped by step ${index + 1} of ${steps} (${this.settings.places[steps][index]})`;
  }

  #checked(all: Labels, origin: ScrapeTarget['origin']): ScrapeTarget {
    const { externalLabels, ownHost } = this.around;
    const { url, address, mistake } = targetUrlOf(all, this.settings.params);
    const times = { scrapeInterval: all.get('__scrape_interval__'), scrapeTimeout: all.get('__scrape_timeout__') };
    const isGenerated = this.settings.generatedIn !== undefined;
    if (isGenerated && parseDuration(times.scrapeInterval) < secondMs) times.scrapeInterval = '1s';
    const intervalMs = parseDuration(times.scrapeInterval);
    const timeoutMs = parseDuration(times.scrapeTimeout);
    if (intervalMs < intervalMsMin) throw new Error(`__scrape_interval__ must be at least ${intervalMsMin}ms`);
    if (timeoutMs === 0 || timeoutMs > intervalMs)
      throw new Error('__scrape_timeout__ must be above 0, and at most __scrape_interval__');
    const tenant = all.get(tenantLabel) || defaultTenant;
    if (isGenerated && tenant !== defaultTenant) throw new Error(`a generated job can't set ${tenantLabel}`);
    if (!isTenantName(tenant)) throw new Error(`${tenantLabel} is ${JSON.stringify(tenant)}; ${tenantNameExpected}`);
    const instance = all.get('instance') || address;
    const isLocal = ownHost !== undefined && loopbackHost.test(instance);
    const labels = all
      .filter((name) => !name.startsWith('__'))
      .with('instance', isLocal ? instance.replace(loopbackHost, ownHost) : instance);
    const storedLabels =
      externalLabels.size === 0 ? labels : Labels.of([...externalLabels.entries(), ...labels.entries()]);
    if (Buffer.byteLength(storedLabels.key()) > labelsBytesMax) throw new Error('its labels have more than 64 KiB');
    const flags = Object.entries(histogramKeys).map(([name, key]) => [
      name,
      flagOf(all, `__${key}__`) ?? this.settings[key] ?? false,
    ]);
    const histograms = Object.fromEntries(flags) as ScrapeTarget['histograms'];
    const id = hashText(JSON.stringify([this.name, tenant, storedLabels.pairs, url.href, intervalMs])).slice(0, 16);
    return {
      id,
      job: this,
      origin,
      tenant,
      labels,
      storedLabels,
      url,
      address,
      mistake,
      intervalMs,
      timeoutMs,
      times,
      histograms,
      isLocal,
    };
  }
}

const remade = new WeakMap<FoundGroup, WeakRef<FoundTarget[]>>();

/** As its discovery has given it. */
export function foundOf({ origin: { group, index } }: ScrapeTarget): FoundTarget {
  const members = remade.get(group)?.deref() ?? [...group.members()];
  remade.set(group, new WeakRef(members));
  return present(members[index], 'a member of the group');
}

function flagOf(labels: Labels, name: string): boolean | undefined {
  const text = labels.get(name);
  if (!/^(?:[01tf]|true|false|)$/i.test(text))
    throw new Error(`${name} is ${JSON.stringify(text)}; expected true or false`);
  return text === '' ? undefined : /^[1t]/i.test(text);
}

/** Ends the error of a target that is over a limit. The users of other tenants read it too, and do not learn the paths of the node. */
export function limitRemedy({ job, tenant }: ScrapeTarget, key: keyof ScrapeJob & `${string}_limit`): string {
  const { limits, job: ofJob } = job.settings.places;
  return tenant === defaultTenant ? `raise it in ${limits[key] ?? ofJob}` : 'ask an operator to raise it';
}
