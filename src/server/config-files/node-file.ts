// The file of --config-file. It may be the file of a Prometheus, with a further section `timbala`.
import * as z from 'zod';
import { type BackupSettings, usualKeepRule } from '../../backup/index.ts';
import { type ErrorCode, hourMs, minuteMs } from '../../base/index.ts';
import type { Clock, Log } from '../../ports/index.ts';
import { parseDurationMs } from '../options.ts';
import { ConfigFile } from '../../documents/yaml/index.ts';
import { beside, openWatchedFile } from './watched-file.ts';

export interface NodeFile {
  /** Undefined: this node makes no backups. */
  readonly backup: BackupSettings | undefined;
  /** The sections that mean nothing to this release. */
  readonly ignored: readonly string[];
}

const text = z.string('expected a text').min(1, 'is empty; fill it in, or remove the line');
const durationExpected = 'expected a time such as 12h, 30d or 1y';
const duration = z
  .string(durationExpected)
  .transform((given) => (given === '0' ? 0 : parseDurationMs(given)))
  .pipe(z.number(durationExpected));
const section = <Shape extends z.ZodRawShape>(shape: Shape): z.ZodObject<Shape, z.core.$strict> =>
  z.strictObject(shape, {
    error: (issue) =>
      `${issue.code === 'unrecognized_keys' ? `${issue.keys.join(', ')} is unknown; ` : ''}expected ${Object.keys(shape).join(', ')}`,
  });

const backupSection = section({
  url: z.string('expected s3://BUCKET/PREFIX, or a directory').pipe(text),
  endpoint: text.optional(),
  region: text.optional(),
  tls_config: section({ ca_file: text }).optional(),
  credentials_file: text.optional(),
  credentials: z.literal('aws', 'expected aws; keys belong in credentials_file').optional(),
  every: duration.refine((everyMs) => everyMs >= minuteMs, 'expected at least 1m').optional(),
  keep: section({ all: duration.optional(), daily: duration.optional(), monthly: duration.optional() }).optional(),
});
const fileSchema = z.looseObject(
  { timbala: section({ backup: backupSection.nullish() }).nullish() },
  'expected sections such as timbala:',
);

/** Throws CONFIG_FILE, which names the line. */
export function parseNodeFile(yaml: string, path: string): NodeFile {
  const file = new ConfigFile(yaml, path, 'CONFIG_FILE');
  const parsed = fileSchema.safeParse(file.content || {});
  if (!parsed.success) {
    const [issue] = parsed.error.issues;
    throw file.mistake(issue?.path.map(String) ?? [], issue?.message ?? 'invalid');
  }
  const { timbala, ...others } = parsed.data;
  // Ignoring this would leave an operator without the backups that the file seems to ask for.
  if ('backup' in others) throw file.mistake(['backup'], 'belongs below timbala:');
  const backup = timbala?.backup;
  return { backup: backup ? settingsOf(backup, path) : undefined, ignored: Object.keys(others) };
}

function settingsOf(given: z.output<typeof backupSection>, path: string): BackupSettings {
  const { url, endpoint, region, credentials, every = 6 * hourMs, keep = {} } = given;
  const [credentialsFile, caFile] = [given.credentials_file, given.tls_config?.ca_file].map(
    (named) => named && beside(path, named),
  );
  const { all = usualKeepRule.allMs, daily = usualKeepRule.dailyMs, monthly = usualKeepRule.monthlyMs } = keep;
  return {
    place: {
      // Also a mistyped address stays as it is, so that it is refused and does not become a directory.
      url: /^s3(:|\/\/)|:\//i.test(url) ? url : beside(path, url),
      endpoint,
      region,
      credentials,
      credentialsFile,
      caFile,
    },
    everyMs: every,
    keep: { allMs: all, dailyMs: daily, monthlyMs: monthly },
  };
}

export interface NodeFilePorts {
  readonly clock: Clock;
  readonly log: Log;
  readonly readText: (path: string, code: ErrorCode) => string;
}

/** Calls `apply` now and after each change. Returns what ends this. Throws CONFIG_FILE. */
export function followNodeFile(path: string, ports: NodeFilePorts, apply: (file: NodeFile) => void): () => void {
  const { clock, log } = ports;
  const watched = openWatchedFile({
    clock,
    readText: (named) => ports.readText(named, 'CONFIG_FILE'),
    parse: (read) => parseNodeFile(read(path), path),
    onMistake: (fields) => log.error('config-not-read', fields),
  });
  const take = (file: NodeFile): void => {
    apply(file);
    log.info('config-read', { path, makesBackups: file.backup !== undefined, ignored: file.ignored });
  };
  take(watched.config);
  watched.watch(take);
  return watched.close;
}
