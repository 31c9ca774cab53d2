// Parses what the Prometheus Operator writes. Each job and each rule file stands alone: its mistake is a result, and refuses nothing else.
// This reads no file, and its arguments and results are plain data, so a node runs it in a worker.
import { gunzipSync } from 'node:zlib';
import * as z from 'zod';
import {
  beside,
  errorText,
  hashText,
  mib,
  remembering,
  reportIfBug,
  TimbalaError,
  utf8Text,
} from '../../base/index.ts';
import { demandRoomFor, type DocumentChange } from '../../documents/index.ts';
import { anyText, ConfigFile, list } from '../../documents/yaml/index.ts';
import { tenantLabel } from '../../model/index.ts';
import { documentsOfFiles, type GroupDefaults, type RuleFileText } from '../../rules/index.ts';
import { globalKeys } from '../../rules/settings/index.ts';
import { defaultsAt, jobAt, type ScrapeJob } from '../../scrape/settings/index.ts';
import { type Confinement, generatedPath, refuseClosedDiscoveries } from '../../targets/index.ts';
import type { GlobalIntervals } from '../common/global-settings.ts';
import { objectOfJob, reasonAbout, titleOf } from './objects.ts';
import { placeholdersIn, withoutShards } from './placeholders.ts';

const bytesMax = 32 * mib;
const jobsMax = 5000;
/** While it is parsed, a text takes a hundred times its size. */
const jobLengthMax = mib / 2;

/** `paths`: the files that it names. `placeholders`: the variables that it names, which are not filled in. */
export type ParsedJob = { readonly name: string } & (
  | { readonly job: ScrapeJob; readonly paths: readonly string[]; readonly placeholders: readonly string[] }
  | { readonly mistake: string }
);

export interface GeneratedFile {
  /** By a hash of their text. Undefined: the caller has said that it knows this one. */
  readonly jobs: ReadonlyMap<string, ParsedJob | undefined>;
  /** Not checked yet, because it names files. */
  readonly alerting: { readonly alertmanagers: readonly unknown[]; readonly alert_relabel_configs?: unknown };
  /** The external labels, with their placeholders. */
  readonly writtenLabels: readonly (readonly [string, string])[];
  readonly intervals: GlobalIntervals;
  readonly groupDefaults: GroupDefaults;
  /** The Operator names a pattern for each. */
  readonly ruleMapsCount: number;
  readonly hasRemoteWrite: boolean;
}

interface PackedFile {
  readonly confinement: Confinement;
  readonly path: string;
  readonly base64: string;
  readonly knownJobs: ReadonlySet<string>;
}

/** All other sections are ignored. `storage` has the retention of the stack, which is ten days. */
const fileShape = z.looseObject(
  {
    global: z.looseObject(globalKeys).prefault({ external_labels: {} }),
    rule_files: list(anyText),
    alerting: z.looseObject({ alertmanagers: list(z.unknown()) }).prefault({ alertmanagers: [] }),
    remote_write: list(z.unknown()),
    scrape_configs: list(z.unknown()),
  },
  'expected a configuration of Prometheus',
);

function unpacked({ path, base64 }: PackedFile): string {
  try {
    return base64 && utf8Text(gunzipSync(Buffer.from(base64, 'base64'), { maxOutputLength: bytesMax }));
  } catch (error) {
    const what =
      error instanceof RangeError
        ? `has more than ${bytesMax / mib} MiB`
        : `is not a whole gzip file: ${errorText(error)}`;
    throw new TimbalaError('CONFIG_FILE', `${path} ${what}`);
  }
}

function jobOf(written: unknown, generatedIn: Confinement, global: Parameters<typeof jobAt>[3]): ParsedJob {
  const name = z.object({ job_name: z.string() }).safeParse(written).data?.job_name ?? 'without a name';
  const paths: string[] = [];
  // Volumes change at different moments, so a certificate is judged when a scrape needs it.
  const anyFiles = {
    readText: (path: string) => (paths.push(path), 'any'),
    findFiles: () => [],
    variable: () => undefined,
    checkTls() {},
  };
  try {
    refuseClosedDiscoveries(written);
    const file = ConfigFile.of(withoutShards(written), titleOf(objectOfJob(name)));
    const job = jobAt(file, generatedPath, [], global, anyFiles, () => undefined);
    const patterns = job.file_sd_configs.flatMap(({ files }) => files).map((named) => beside(generatedPath, named));
    // Matching more could take hours. Prometheus allows one *, too.
    if (patterns.some((pattern) => /\*.*\*|\(/s.test(pattern)))
      throw new Error('file_sd_configs: a pattern may have one * and no parentheses');
    const labelNames = [
      ...job.relabel_configs.map((step) => step.target_label),
      ...job.static_configs.flatMap(({ labels }) => labels.map(([label]) => label)),
    ];
    if (labelNames.includes(tenantLabel)) throw new Error(`a generated job can't set ${tenantLabel}`);
    return {
      name,
      job: { ...job, generatedIn },
      paths: [...paths, ...patterns],
      placeholders: placeholdersIn(file.content),
    };
  } catch (error) {
    reportIfBug(error);
    return { name, mistake: reasonAbout(objectOfJob(name), error) };
  }
}

/** Jobs repeat most of each other's entries and steps, and parsing YAML is slow. So each of these pieces is parsed once. */
function contentOfJob(text: string): unknown {
  const entries = text
    .replace('-', ' ')
    .split(/(?<=\n)(?=  \w)/)
    .map((entry) => {
      const [heading = '', ...items] = entry.split(/(?<=\n)(?=  - )/);
      const [, key] = /^ +(\w+):\n$/.exec(heading) ?? [];
      return key && items.length > 0 ? { [key]: items.flatMap(contentOfPiece) } : contentOfPiece(entry);
    });
  return Object.fromEntries(entries.flatMap((entry) => Object.entries(entry ?? {})));
}

const contentOfPiece = remembering((yaml) => new ConfigFile(yaml, '', 'CONFIG_FILE').content);

/** Throws if the text is not YAML that the Operator can have written. */
function jobOfText(text: string, generatedIn: Confinement, global: Parameters<typeof jobAt>[3]): ParsedJob {
  const name = /^[- ] job_name: (.*)/m.exec(text)?.[1] ?? 'without a name';
  if (text.length > jobLengthMax) return { name, mistake: `it is larger than ${jobLengthMax / mib} MiB; split it` };
  if (/[\u2028\u2029]/.test(text))
    return { name, mistake: 'it contains the line separator U+2028 or U+2029; remove that' };
  try {
    return jobOf(contentOfJob(text), generatedIn, global);
  } catch (error) {
    if (!/Merge sources|must be unique/.test(errorText(error))) throw error;
    return { name, mistake: 'it has a duplicate key, or a key named <<' };
  }
}

/** `jobTexts`: items of `scrape_configs` that were cut out of `yaml`. */
function generatedOf(
  { confinement, path, knownJobs }: PackedFile,
  yaml: string,
  jobTexts: readonly string[],
): GeneratedFile {
  const file = new ConfigFile(yaml, path, 'CONFIG_FILE');
  const given = file.parseLaxly(fileShape);
  if (file.valueAt(['scrape_configs']) === undefined && !file.valueAt(['global']))
    throw file.mistake(
      [],
      'the file is empty; the Operator writes that if the Prometheus object has no selector for monitors',
    );
  if (given.scrape_configs.length > jobsMax) throw tooManyJobs(path);
  const global = { file: ConfigFile.of({}, 'the Prometheus object'), defaults: defaultsAt(file) };
  const jobs = new Map<string, ParsedJob | undefined>();
  const add = (text: string, parse: () => ParsedJob): void => {
    const hash = hashText(JSON.stringify(global.defaults) + text);
    jobs.set(hash, knownJobs.has(hash) ? undefined : parse());
  };
  for (const text of jobTexts) add(text, () => jobOfText(text, confinement, global));
  for (const written of given.scrape_configs) add(JSON.stringify([written]), () => jobOf(written, confinement, global));
  const { scrape_interval, scrape_timeout } = global.defaults;
  return {
    jobs,
    alerting: withoutShards(given.alerting) as GeneratedFile['alerting'],
    writtenLabels: given.global.external_labels,
    intervals: { scrape_interval, scrape_timeout, evaluation_interval: given.global.evaluation_interval },
    groupDefaults: { interval: given.global.evaluation_interval, query_offset: given.global.rule_query_offset },
    ruleMapsCount: given.rule_files.length,
    hasRemoteWrite: given.remote_write.length > 0,
  };
}

const tooManyJobs = (path: string): TimbalaError =>
  new TimbalaError('CONFIG_FILE', `${path} has more than ${jobsMax} jobs`);

/**
 * The Operator begins each job with a dash in the first column. So jobs are parsed one by one, which takes little memory, and only if they
 * have changed. A file in another layout is parsed as a whole.
 */
function parseGenerated(packed: PackedFile): GeneratedFile {
  const yaml = unpacked(packed);
  // For the Operator's YAML library, two further characters end a line.
  const sections = yaml.split(/(?<=[\n\u2028\u2029])(?=\w)/);
  const ofJobs = sections.findIndex((section) => section.startsWith('scrape_configs:\n- '));
  const [heading, ...jobTexts] = sections[ofJobs]?.split(/(?<=[\n\u2028\u2029])(?=- )/) ?? [];
  if (jobTexts.length > jobsMax) throw tooManyJobs(packed.path);
  try {
    if (heading) return generatedOf(packed, sections.with(ofJobs, heading).join(''), jobTexts);
  } catch (error) {
    // Either the jobs share anchors, or the whole text gives the mistake its right line.
    reportIfBug(error);
  }
  return generatedOf(packed, yaml, []);
}

export const generatedParser = {
  /** Throws CONFIG_FILE. */
  config: async (packed: PackedFile): Promise<GeneratedFile> => parseGenerated(packed),

  /** Throws RULES_INVALID and DOCUMENTS_TOO_LARGE. */
  async rules(file: RuleFileText): Promise<DocumentChange[]> {
    if (file.text.trim() === '') throw new TimbalaError('RULES_INVALID', `${file.path} is empty`);
    const groups = documentsOfFiles([file]);
    await demandRoomFor(groups);
    return groups;
  },
};

export type GeneratedParser = typeof generatedParser;
