// Reads `scrape_configs` and `scrape_config_files`. Jobs have addresses and secrets, so they stay on their node and never become a
// document. An unsupported key is a mistake: a skipped job would have no `up`, so no alert would notice.
import * as z from 'zod';
import { beside, errorText, minuteMs, nearName, secondMs } from '../../base/index.ts';
import { anyText, ConfigFile, list, section } from '../../documents/yaml/index.ts';
import {
  checkLogIns,
  type FilesAndChecks,
  maskedSettings,
  type MaybeGenerated,
  type RefuseKeys,
} from '../../targets/index.ts';
import { inheritedKeys, jobShape, protocolNames } from './job-shape.ts';

type Defaults = z.output<z.ZodObject<typeof inheritedKeys>>;
type GivenJob = z.output<typeof jobShape>;
/** Takes the error for a file of secrets or certificates. */
type Tolerate = (error: unknown) => void;

/** Plain data with its defaults filled in, which a worker can receive. */
export interface ScrapeJob extends GivenJob, MaybeGenerated {
  /** Of the file that has it. */
  readonly path: string;
  /** The file and the line of the job, of each step, and of each limit. One that is not set has the line of the job. */
  readonly places: { readonly job: string; readonly limits: Readonly<Record<string, string>> } & Record<
    'relabel_configs' | 'metric_relabel_configs',
    readonly string[]
  >;
  /** As it is written, without secrets. */
  readonly shownJson: string;
}

export interface ScrapeSettings {
  readonly jobs: readonly ScrapeJob[];
  /** The keys that have no effect here, each with its line. */
  readonly idle: readonly string[];
  /** Files of secrets and certificates that can't be used now, each with its job and line. Only these jobs fail. */
  readonly unusable: readonly string[];
}

const jobLists = { scrape_configs: list(z.unknown()) };
export const scrapeFileKeys = { scrape_config_files: list(anyText) };

/** Throws CONFIG_FILE. */
export function defaultsAt(file: ConfigFile): Defaults {
  const defaults = file.parseLaxly(z.object(inheritedKeys), ['global']);
  if (defaults.scrape_timeout > (defaults.scrape_interval || minuteMs))
    throw file.mistake(['global', 'scrape_timeout'], 'must not be longer than scrape_interval');
  return defaults;
}

/** `path`: of `file`. Throws CONFIG_FILE. */
export function scrapingAt(file: ConfigFile, path: string, around: FilesAndChecks): ScrapeSettings {
  const defaults = defaultsAt(file);
  const own = file.parseLaxly(z.object({ ...jobLists, ...scrapeFileKeys }));
  const sources = [{ file, path }];
  for (const found of new Set(
    own.scrape_config_files.flatMap((pattern) => around.findFiles(pattern, beside(path, '.'))),
  )) {
    const other = new ConfigFile(around.readText(beside(path, found)), beside(path, found), 'CONFIG_FILE');
    other.parseLaxly(section(jobLists));
    sources.push({ file: other, path: beside(path, found) });
  }
  const jobs = new Map<string, ScrapeJob>();
  const unusable: string[] = [];
  const tolerate: Tolerate = (error) => void unusable.push(errorText(error));
  const idle = idleAmong(file, [['global', 'scrape_failure_log_file']]);
  for (const source of sources) {
    for (const index of Object.keys(source.file.valueAt(['scrape_configs']) || [])) {
      const at = ['scrape_configs', index];
      const job = jobAt(source.file, source.path, at, { file, defaults }, around, tolerate);
      const twin = jobs.get(job.job_name);
      if (twin) throw source.file.mistake(at, `the job in ${twin.places.job} has this name too`, `job ${job.job_name}`);
      jobs.set(job.job_name, job);
      idle.push(
        ...idleAmong(source.file, [
          [...at, 'enable_http2'],
          [...at, 'scrape_failure_log_file'],
        ]),
      );
    }
  }
  return { jobs: [...jobs.values()], idle, unusable };
}

const idleAmong = (file: ConfigFile, entries: readonly string[][]): string[] =>
  entries.filter((at) => file.valueAt(at)).map((at) => `${file.placeOf(at)}: ${at.at(-1)}`);

/** Throws CONFIG_FILE. */
export function jobAt(
  file: ConfigFile,
  path: string,
  at: readonly string[],
  { file: mainFile, defaults }: { readonly file: ConfigFile; readonly defaults: Defaults },
  around: FilesAndChecks,
  tolerate: Tolerate,
): ScrapeJob {
  const name = `job ${anyText.safeParse(file.valueAt([...at, 'job_name'])).data || 'without a name'}`;
  const subjectOf = (names: readonly string[]): string =>
    [name, names.slice(at.length).join('.')].filter(Boolean).join(': ');
  const refuse: RefuseKeys = (keys, what) => {
    throw file.mistake([...at, ...keys], what, subjectOf([...at, ...keys]));
  };
  const written = file.valueAt(at);
  for (const key of typeof written === 'object' ? Object.keys(written ?? {}) : []) checkKey(key, refuse);
  const given = file.parseLaxly(jobShape, at, subjectOf);
  const job = withDefaults(given, defaults, refuse);
  checkLogIns(job, path, around, refuse, tolerate);
  // With relabeling, a target may be anything, such as the URL for a probe.
  const withPath = job.static_configs.findIndex(({ targets }) => targets.some((address) => address.includes('/')));
  if (withPath >= 0 && job.relabel_configs.length === 0)
    refuse(
      ['static_configs', `${withPath}`, 'targets'],
      'expected HOST:PORT; scheme and metrics_path give the rest of the URL',
    );
  const placesOf = (key: 'relabel_configs' | 'metric_relabel_configs'): string[] =>
    job[key].map((_, index) => file.placeOf([...at, key, `${index}`]));
  const limits = Object.entries(given)
    .filter(([key]) => key.endsWith('_limit'))
    .map(([key, own]) => {
      const isInherited = !own && defaults[key as keyof Defaults];
      return [key, isInherited ? mainFile.placeOf(['global', key]) : file.placeOf([...at, key])] as const;
    });
  const places = {
    job: file.placeOf(at),
    limits: Object.fromEntries(limits),
    relabel_configs: placesOf('relabel_configs'),
    metric_relabel_configs: placesOf('metric_relabel_configs'),
  };
  return { ...job, path, places, shownJson: JSON.stringify(maskedSettings(written)) };
}

/** A job has too many keys to list them in an error. */
function checkKey(key: string, refuse: RefuseKeys): void {
  const known = Object.keys(jobShape.shape);
  if (known.includes(key)) return;
  if (key.endsWith('_sd_configs')) {
    const remedy =
      'let a script write these targets into a file for file_sd_configs, or serve them for http_sd_configs';
    refuse([key], `this service discovery is not supported; ${remedy}`);
  }
  const near = nearName(key, known);
  refuse([key], `is unknown; ${near ? `write ${near}` : 'docs/operating/configuration.md lists the keys of a job'}`);
}

function withDefaults(given: GivenJob, defaults: Defaults, refuse: RefuseKeys): GivenJob {
  const inherited = Object.entries(defaults).filter(([key]) =>
    [undefined, 0].some((unset) => given[key as keyof Defaults] === unset),
  );
  const job: GivenJob = { ...given, ...Object.fromEntries(inherited) };
  job.scrape_interval ||= minuteMs;
  if (given.scrape_timeout > job.scrape_interval) refuse(['scrape_timeout'], 'must not be longer than scrape_interval');
  const usualTimeoutMs = Math.min(10 * secondMs, defaults.scrape_interval || minuteMs);
  job.scrape_timeout = Math.min(job.scrape_timeout || usualTimeoutMs, job.scrape_interval);
  job.scrape_protocols ??= protocolNames.slice(job.scrape_native_histograms ? 0 : 1);
  job.metric_name_validation_scheme ??= 'utf8';
  const isLegacy = job.metric_name_validation_scheme === 'legacy';
  // A job that chooses its names does not inherit how they are escaped.
  const { metric_name_escaping_scheme: escaping } = given.metric_name_validation_scheme ? given : job;
  if (isLegacy && escaping === 'allow-utf-8')
    refuse(['metric_name_escaping_scheme'], 'needs metric_name_validation_scheme: utf8');
  job.metric_name_escaping_scheme = escaping ?? (isLegacy ? 'underscores' : 'allow-utf-8');
  return job;
}
