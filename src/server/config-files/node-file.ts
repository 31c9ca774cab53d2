// Reads the file of --config-file, and the files that it names. It may be the file of a Prometheus, with a further section `timbala`.
import * as z from 'zod';
import { type BackupSettings, usualKeepRule } from '../../backup/index.ts';
import { beside, dayMs, errorText, hourMs, minuteMs, reportIfBug, type TimbalaError } from '../../base/index.ts';
import { limitsAt } from '../../limits/index.ts';
import type { Labels } from '../../model/index.ts';
import type { FilesAtHand, ObjectPlace } from '../../ports/index.ts';
import type { RuleFileText } from '../../rules/index.ts';
import { type AlertingSettings, alertingAt, globalAt, parseGlobal } from '../../rules/settings/index.ts';
import type { ScrapeSettings } from '../../scrape/settings/index.ts';
import type { BucketSection } from '../bucket/service.ts';
import { parseDurationMs } from '../options.ts';
import { ConfigFile, flag, list, section } from '../../documents/yaml/index.ts';
import { misnamedSectionIn, ownSections, readSections, scrapeSections } from './section-names.ts';

export interface ExternalLabels {
  readonly labels: Labels;
  /** Whether scraped series get them. Otherwise they are added where Prometheus adds them: to alerts, and in /federate. */
  readonly areStored: boolean;
}

export interface NodeFile {
  /** The document `global`; empty if nothing is set. Each of these four is undefined if the file lacks its section. */
  readonly global: string | undefined;
  /** The document `limits`, in the same way. */
  readonly limits: string | undefined;
  readonly ruleFiles: readonly RuleFileText[] | undefined;
  readonly alerting: AlertingSettings | undefined;
  /** Undefined: this node does not scrape. */
  readonly scraping: ScrapeSettings | undefined;
  readonly externalLabels: ExternalLabels;
  /** Undefined: this node makes no backups. */
  readonly backup: BackupSettings | undefined;
  /** Undefined: all parts stay on the disk. */
  readonly bucket: BucketSection | undefined;
  /** The sections that mean nothing to this release. */
  readonly ignored: readonly string[];
  /** The sections that say `null`, such as `timbala.backup`. */
  readonly declined: readonly string[];
  readonly rulePatterns: readonly string[];
  /** One that leaves the rest of the file readable. */
  readonly mistake: TimbalaError | undefined;
  /** What has no effect, each with its line. */
  readonly warnings: readonly string[];
  /** For the lines of further mistakes. */
  readonly source: ConfigFile;
}

const text = z.string('expected a text').min(1, 'is empty; fill it in, or remove the line');
const durationExpected = 'expected a time such as 12h, 30d or 1y';
const duration = z
  .string(durationExpected)
  .transform((given) => (given === '0' ? 0 : parseDurationMs(given)))
  .pipe(z.number(durationExpected));

export const placeKeys = {
  url: z.string('expected s3://BUCKET/PREFIX, or a directory').pipe(text),
  endpoint: text.optional(),
  region: text.optional(),
  tls_config: section({ ca_file: text.optional(), cert_file: text.optional(), key_file: text.optional() }).optional(),
  credentials_file: text.optional(),
  credentials: z.literal('aws', 'expected aws; keys belong in credentials_file').optional(),
};
const afterExpected = 'expected a time of at least 1d, such as 64d or 1y, or never';
const bucketSection = section({
  ...placeKeys,
  after: z
    .string(afterExpected)
    .transform((given) => (given === 'never' ? Infinity : (parseDurationMs(given) ?? 0)))
    .refine((afterMs) => afterMs >= dayMs, afterExpected)
    .default(64 * dayMs),
});
const atExpected = 'expected a time of day in UTC, such as 03:30';
const timeOfDay = z
  .string(atExpected)
  .regex(/^([01]?\d|2[0-3]):[0-5]\d$/, atExpected)
  .transform((given) => Date.parse(`1970-01-01T${given.padStart(5, '0')}Z`));
const backupSection = section({
  ...placeKeys,
  every: duration.refine((everyMs) => everyMs >= minuteMs, 'expected at least 1m').optional(),
  at: timeOfDay.optional(),
  keep: section({
    all: duration.default(usualKeepRule.allMs),
    daily: duration.default(usualKeepRule.dailyMs),
    monthly: duration.default(usualKeepRule.monthlyMs),
  }).prefault({}),
}).refine(({ every = dayMs, at }) => at === undefined || dayMs % every === 0 || every % dayMs === 0, {
  path: ['at'],
  message: 'needs an every that divides a day or is a number of days, such as 6h or 7d',
});
export const timbalaKeys = {
  backup: backupSection.nullish(),
  bucket: bucketSection.nullish(),
  limits: z.unknown().optional(),
  store_external_labels: flag.optional(),
};
export const ruleFileKeys = { rule_files: list(text) };
const fileSchema = z.looseObject({ timbala: section(timbalaKeys).nullish() }, 'expected sections such as timbala:');

const unread = 'only the first YAML document of the file is read; remove the --- above this section';

/** Reads the jobs, which count only with --scrape=on. */
export type ScrapingReader = (file: ConfigFile, path: string, files: FilesAtHand) => ScrapeSettings;

/** Throws CONFIG_FILE, which names the line. The rule files are read, but not parsed. */
export function parseNodeFile(path: string, files: FilesAtHand, readScraping?: ScrapingReader): NodeFile {
  const { readText, findFiles, variable } = files;
  const known = readScraping ? [...readSections, ...scrapeSections] : readSections;
  const [file, ...later] = ConfigFile.each(readText(path), path, 'CONFIG_FILE');
  const parsed = fileSchema.safeParse(file.content || {});
  if (!parsed.success) {
    const [issue] = parsed.error.issues;
    throw file.mistake(issue?.path.map(String) ?? [], issue?.message ?? 'invalid');
  }
  const { timbala, global, rule_files: patterns, alerting, ...others } = parsed.data;
  // Ignoring this would leave an operator without what the file seems to ask for.
  const misplaced = ownSections.find((name) => name in others);
  if (misplaced) throw file.mistake([misplaced], 'belongs below timbala:');
  const { backup, bucket } = timbala ?? {};
  // Prometheus reads only the first document, too. But a section `timbala` can only be meant for this node.
  const stray = later.find((other) => other.valueAt(['timbala']) !== undefined);
  if (stray) throw stray.mistake(['timbala'], unread);
  for (const named of [backup, bucket].flatMap((place) => [
    place?.credentials_file,
    ...Object.values(place?.tls_config ?? {}),
  ])) {
    try {
      if (named) readText(beside(path, named));
    } catch (error) {
      reportIfBug(error);
      // The check reports this. Reading only makes a change of the file count as one of the configuration.
    }
  }
  const named = file.parseLaxly(z.looseObject(ruleFileKeys)).rule_files;
  const namespaces = new Set(named.flatMap((pattern) => findFiles(pattern, beside(path, '.'))));
  const ruleFiles = [...namespaces].map((namespace) => {
    const found = beside(path, namespace);
    return { namespace, path: found, text: readText(found) };
  });
  const globalText = global === undefined && patterns === undefined ? undefined : globalAt(file, variable);
  return {
    global: globalText,
    externalLabels: {
      labels: parseGlobal(globalText ?? '', path).externalLabels,
      areStored: timbala?.store_external_labels ?? true,
    },
    limits: timbala?.limits === undefined ? undefined : limitsAt(file, ['timbala', 'limits']),
    ruleFiles: patterns === undefined ? undefined : ruleFiles,
    alerting: alerting === undefined ? undefined : alertingAt(file, path, { ...files, checkTls() {} }),
    scraping: readScraping?.(file, path, files),
    backup: backup ? settingsOf(backup, path) : undefined,
    bucket: bucket ? { place: placeOf(bucket, path), afterMs: bucket.after } : undefined,
    ignored: Object.keys(others).filter((name) => !known.includes(name)),
    declined: ['timbala.backup', 'timbala.bucket', 'alerting'].filter((name) => file.saysNull(name.split('.'))),
    rulePatterns: named,
    mistake: file.content
      ? misnamedSectionIn(file, known)
      : file.mistake([], 'the file is empty; if it should have no settings, write {} into it'),
    warnings: later.flatMap((other) =>
      known
        .filter((name) => other.valueAt([name]) !== undefined)
        .map((name) => errorText(other.mistake([name], unread))),
    ),
    source: file,
  };
}

function placeOf(given: z.output<z.ZodObject<typeof placeKeys>>, path: string): ObjectPlace {
  const { url, endpoint, region, credentials, tls_config: tls = {} } = given;
  const [credentialsFile, caFile, certFile, keyFile] = [
    given.credentials_file,
    tls.ca_file,
    tls.cert_file,
    tls.key_file,
  ].map((named) => named && beside(path, named));
  // Also a mistyped address stays as it is, so that it is refused and does not become a directory.
  const resolved = /^s3(:|\/\/)|:\//i.test(url) ? url : beside(path, url);
  return { url: resolved, endpoint, region, credentials, credentialsFile, caFile, certFile, keyFile };
}

function settingsOf(given: z.output<typeof backupSection>, path: string): BackupSettings {
  const { at, every = at === undefined ? 6 * hourMs : dayMs, keep } = given;
  const rule = { allMs: keep.all, dailyMs: keep.daily, monthlyMs: keep.monthly };
  return { place: placeOf(given, path), everyMs: every, atMs: at ?? 0, keep: rule };
}
