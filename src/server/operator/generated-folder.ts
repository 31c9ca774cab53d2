// Reads the folder of `timbala.prometheus_operator`. Unlike the node's own file, it has many authors, so it is never refused as a whole
// for one of them. If the generated file itself can't be used, the last good one counts, and no rule changes.
import type { Problem } from '../../api/index.ts';
import { errorText, hasCode, present, reportIfBug } from '../../base/index.ts';
import { type DocumentChange, generatedPrefix } from '../../documents/index.ts';
import { ConfigFile } from '../../documents/yaml/index.ts';
import { type OperatorFiles, type SettingChecks, withFiles } from '../../ports/index.ts';
import { alertingAt, type AlertmanagerSettings } from '../../rules/settings/index.ts';
import type { ScrapeJob } from '../../scrape/settings/index.ts';
import { confinedFiles, type Confinement, generatedPath, refuseClosedDiscoveries } from '../../targets/index.ts';
import type { GeneratedFile, GeneratedParser, ParsedJob } from './generated-file.ts';
import {
  objectOfJob,
  reasonAbout,
  type RejectedObject,
  rejectedRules,
  rejection,
  titleOf,
  unfilled,
} from './objects.ts';
import { type FilledLabels, filledLabels, filledSettings, placeholdersIn } from './placeholders.ts';

/** As many as the chart mounts. */
const ruleMapsMax = 32;

/** The groups by the name of their file. Undefined: the file has a mistake, and keeps those that are in force. */
export type GeneratedRules = ReadonlyMap<string, readonly DocumentChange[] | undefined>;

export interface GeneratedSettings extends FilledLabels, Pick<GeneratedFile, 'intervals' | 'hasRemoteWrite'> {
  /** One that has not changed stays the same object. */
  readonly jobs: readonly ScrapeJob[];
  readonly alertmanagers: readonly AlertmanagerSettings[];
  /** Undefined: no rule changes. */
  readonly rules: GeneratedRules | undefined;
  readonly rejected: readonly RejectedObject[];
  /** About placeholders that are used as they stand. */
  readonly warnings: readonly Problem[];
  /** Of the generated file as it is now. Empty if it has none. */
  readonly mistake: string;
  /** The last good generated file. */
  readonly base64: string | undefined;
}

export interface FolderPorts extends Pick<SettingChecks, 'checkTls'> {
  readonly parser: GeneratedParser;
  /** For files whose changes need no new reading. */
  readonly files: OperatorFiles;
  /** The last good generated file of an earlier process. */
  readonly keptBase64?: string | undefined;
}

const noIntervals = { scrape_interval: 0, scrape_timeout: 0, evaluation_interval: 0 };

export class GeneratedFolder {
  readonly #confinement: Confinement;
  readonly #path: string;
  readonly #ports: FolderPorts;
  #good: (Omit<GeneratedFile, 'jobs'> & { readonly base64: string }) | undefined;
  #jobs = new Map<string, ParsedJob>();
  #alertmanagers: (AlertmanagerSettings | undefined)[] = [];
  #ruleFiles = new Map<string, { readonly text: string; readonly groups: Promise<DocumentChange[]> }>();

  constructor(confinement: Confinement, ports: FolderPorts) {
    this.#confinement = confinement;
    this.#path = `${confinement.folder}/config/prometheus.yaml.gz`;
    this.#ports = ports;
  }

  /** Never rejects. One call at a time. */
  async read(files: OperatorFiles): Promise<GeneratedSettings> {
    const { keptBase64 } = this.#ports;
    const rejected: RejectedObject[] = [];
    let rules: GeneratedRules | undefined;
    let mistake = '';
    try {
      await this.#parse(await files.readBase64(this.#path));
      rules = await this.#readRules(files, rejected);
    } catch (error) {
      reportIfBug(error);
      mistake = errorText(error);
      if (!this.#good && keptBase64) await this.#parse(keptBase64).catch(reportIfBug);
    }
    const { writtenLabels = [], intervals = noIntervals, hasRemoteWrite = false, base64 } = this.#good ?? {};
    const jobs = await this.#usableJobs(rejected);
    const alertmanagers = await this.#readAlerting(files, rejected);
    const labels = filledLabels(writtenLabels, this.#ports.files.variable);
    const warnings = this.#warnings();
    return { jobs, alertmanagers, rules, rejected, warnings, mistake, ...labels, intervals, hasRemoteWrite, base64 };
  }

  #warnings(): Problem[] {
    const ofJobs = this.#jobs
      .values()
      .flatMap((job) => ('placeholders' in job ? unfilled(objectOfJob(job.name), job.placeholders) : []));
    const ofAlerts = unfilled(
      { kind: 'Prometheus', name: 'spec.alerting' },
      placeholdersIn(this.#good?.alerting ?? {}),
    );
    // A monitor has a job for each of its endpoints.
    return [...new Map([...ofAlerts, ...ofJobs].map((problem) => [problem.what, problem])).values()];
  }

  async #parse(base64: string): Promise<void> {
    if (base64 === this.#good?.base64) return;
    const packed = { confinement: this.#confinement, path: this.#path, base64, knownJobs: new Set(this.#jobs.keys()) };
    const { jobs, ...rest } = await this.#ports.parser.config(packed);
    this.#jobs = new Map(jobs.entries().map(([hash, job]) => [hash, present(job ?? this.#jobs.get(hash), 'a job')]));
    if (JSON.stringify(rest.groupDefaults) !== JSON.stringify(this.#good?.groupDefaults)) this.#ruleFiles.clear();
    const steps = filledSettings(rest.alerting.alert_relabel_configs ?? [], this.#ports.files.variable);
    this.#good = { ...rest, alerting: { ...rest.alerting, alert_relabel_configs: steps }, base64 };
  }

  /** A job that names a forbidden file stays, so that its targets are down and its authors notice. It sends them no request. */
  async #usableJobs(rejected: RejectedObject[]): Promise<ScrapeJob[]> {
    const { realPath } = confinedFiles(this.#ports.files, this.#confinement);
    const refusals = new Map<string, string>();
    for (const path of new Set(this.#jobs.values().flatMap((each) => ('paths' in each ? each.paths : [])))) {
      const error = await Promise.resolve(realPath(path)).catch((thrown: unknown) => reportIfBug(thrown) ?? thrown);
      if (hasCode(error, 'FILE_FORBIDDEN')) refusals.set(path, errorText(error));
    }
    const jobs = new Map<string, ScrapeJob>();
    for (const parsed of this.#jobs.values()) {
      const object = objectOfJob(parsed.name);
      if ('mistake' in parsed || jobs.has(parsed.name)) {
        rejected.push(
          rejection(object, 'is left out', 'mistake' in parsed ? parsed.mistake : 'another job has this name'),
        );
        continue;
      }
      jobs.set(parsed.name, parsed.job);
      const refusal = parsed.paths.map((path) => refusals.get(path)).find(Boolean);
      if (refusal) rejected.push(rejection(object, 'is not scraped', `job ${parsed.name}: ${refusal}`));
    }
    return [...jobs.values()];
  }

  /** An entry with a mistake keeps its last settings: its new certificate may not have been mounted yet. */
  async #readAlerting(files: OperatorFiles, rejected: RejectedObject[]): Promise<AlertmanagerSettings[]> {
    const { alerting = { alertmanagers: [] } } = this.#good ?? {};
    const read = async (entry: unknown, index: number): Promise<AlertmanagerSettings | undefined> => {
      const object = { kind: 'Prometheus', name: `spec.alerting.alertmanagers[${index}]` };
      const file = ConfigFile.of({ alerting: { ...alerting, alertmanagers: [entry] } }, titleOf(object));
      try {
        refuseClosedDiscoveries(entry);
        const { relabeling, alertmanagers } = await withFiles(confinedFiles(files, this.#confinement), (atHand) =>
          alertingAt(file, generatedPath, { ...atHand, checkTls: this.#ports.checkTls }),
        );
        const settings = present(alertmanagers[0], 'an Alertmanager');
        return {
          ...settings,
          alert_relabel_configs: [...relabeling, ...settings.alert_relabel_configs],
          generatedIn: this.#confinement,
        };
      } catch (error) {
        reportIfBug(error);
        const last = this.#alertmanagers[index];
        rejected.push(rejection(object, last ? 'keeps its last settings' : 'is left out', reasonAbout(object, error)));
        return last;
      }
    };
    this.#alertmanagers = await Promise.all(alerting.alertmanagers.filter(Boolean).map(read));
    return this.#alertmanagers.filter((each) => each !== undefined);
  }

  async #readRules(files: OperatorFiles, rejected: RejectedObject[]): Promise<GeneratedRules> {
    const { ruleMapsCount, groupDefaults: defaults } = present(this.#good, 'the generated file');
    const names = ruleMapsCount === 0 ? [] : await files.findFiles('*.yaml', `${this.#confinement.folder}/rules`);
    if (ruleMapsCount > ruleMapsMax) {
      const reason = `they fill ${ruleMapsCount} ConfigMaps, and only ${ruleMapsMax} are mounted`;
      rejected.push(rejection({ kind: 'Prometheus', name: 'spec.ruleSelector' }, 'selects too many rules', reason));
    }
    const rules = new Map<string, DocumentChange[] | undefined>();
    const before = this.#ruleFiles;
    this.#ruleFiles = new Map();
    for (const name of names) {
      try {
        const path = `${this.#confinement.folder}/rules/${name}`;
        const text = await files.readText(path);
        const known = before.get(name);
        const groups =
          known?.text === text
            ? known.groups
            : this.#ports.parser.rules({ namespace: generatedPrefix + name, path, text, defaults });
        this.#ruleFiles.set(name, { text, groups });
        rules.set(name, await groups);
      } catch (error) {
        reportIfBug(error);
        // A worker that has died says nothing lasting about the file.
        if (hasCode(error, 'RPC_CLOSED')) this.#ruleFiles.delete(name);
        rules.set(name, undefined);
        rejected.push(rejectedRules(name, errorText(error)));
      }
    }
    return rules;
  }
}
