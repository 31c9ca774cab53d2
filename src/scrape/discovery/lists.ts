// Discovery by files, HTTP and DNS.
import { beside, errorText, hasCode, reportIfBug, secondMs } from '../../base/index.ts';
import { ConfigFile } from '../../documents/yaml/index.ts';
import type { Labels } from '../../model/index.ts';
import { dnsTarget } from '../../targets/index.ts';
import { JobClient, parseJson } from '../client.ts';
import { maskedUrl, type ScrapeJob, targetGroups } from '../settings/index.ts';
import { type Poll, PolledSource, type SourcePorts, type TargetSource, targetsOfGroups } from './source.ts';

/** Prometheus notices a change at once, and `refresh_interval` is only its fallback. */
const fileLookMs = 2 * secondMs;

function groupsOfJson(content: unknown): ScrapeJob['static_configs'] {
  const parsed = targetGroups.safeParse(content);
  if (parsed.success) return parsed.data;
  const [issue] = parsed.error.issues;
  throw new Error(
    `at [${issue?.path.join('.')}], it is not like [{"targets": ["HOST:PORT"], "labels": {"NAME": "VALUE"}}]`,
  );
}

function groupsOfFile(path: string, text: string): ScrapeJob['static_configs'] {
  if (!/\.json$/i.test(path)) {
    const file = new ConfigFile(text, path, 'CONFIG_FILE');
    return file.content ? file.parseLaxly(targetGroups) : [];
  }
  try {
    return groupsOfJson(parseJson(text));
  } catch (cause) {
    throw new Error(`${path}: ${errorText(cause)}`, { cause });
  }
}

/** A file with a mistake keeps its own last targets. One that does not exist has none. */
export function fileSource(
  { files: patterns }: ScrapeJob['file_sd_configs'][number],
  jobPath: string,
  ports: SourcePorts,
): TargetSource {
  let known:
    | Map<string, { readonly text?: string; readonly found: readonly Labels[]; readonly failure?: string }>
    | undefined;
  /** By pattern. A folder that can't be listed keeps its last files. */
  const listed = new Map<string, readonly string[]>();
  const read = async (path: string) => {
    const before = known?.get(path);
    let text: string | undefined;
    try {
      text = await ports.files.readText(path);
      return text === before?.text
        ? before
        : { text, found: targetsOfGroups(groupsOfFile(path, text), { __meta_filepath: path }) };
    } catch (error) {
      const isMissing = error instanceof Error && hasCode(error.cause, 'ENOENT');
      return {
        ...(text !== undefined && { text }),
        found: isMissing ? [] : (before?.found ?? []),
        failure: errorText(error),
      };
    }
  };
  const poll: Poll = async (_, fail) => {
    const list = async (pattern: string): Promise<void> => {
      try {
        listed.set(pattern, await ports.files.findFiles(pattern, beside(jobPath, '.')));
      } catch (error) {
        reportIfBug(error);
        fail(errorText(error));
      }
    };
    await Promise.all(patterns.map(list));
    const paths = patterns.flatMap((pattern) => listed.get(pattern) ?? []).map((named) => beside(jobPath, named));
    const files = new Map(await Promise.all(paths.map(async (path) => [path, await read(path)] as const)));
    const isSame = files.size === known?.size && files.entries().every(([path, file]) => file === known?.get(path));
    known = files;
    for (const { failure } of known.values()) if (failure) fail(failure);
    return isSame ? undefined : [...files.values()].flatMap(({ found }) => found);
  };
  return new PolledSource('file_sd_configs', fileLookMs, poll, ports);
}

export function httpSource(
  given: ScrapeJob['http_sd_configs'][number],
  jobPath: string,
  ports: SourcePorts,
): TargetSource {
  const client = new JobClient(given, jobPath, ports);
  const everyMs = given.refresh_interval;
  const headers = { 'x-prometheus-refresh-interval-seconds': String(everyMs / secondMs) };
  const poll: Poll = async (stop) =>
    targetsOfGroups(groupsOfJson(await client.getJson(new URL(given.url), stop, headers)), { __meta_url: given.url });
  return new PolledSource(maskedUrl(given.url), everyMs, poll, ports);
}

/** A name without records has no targets, as that of a service without pods. */
export function dnsSource(
  given: ScrapeJob['dns_sd_configs'][number],
  _jobPath: string,
  ports: SourcePorts,
): TargetSource {
  const known = new Map<string, Labels[]>();
  const poll: Poll = async (_, fail) => {
    const lookUp = async (name: string): Promise<void> => {
      try {
        known.set(
          name,
          (await ports.client.lookUp(name, given.type)).map((found) => dnsTarget(name, found, given.port)),
        );
      } catch (error) {
        if (error instanceof Error && hasCode(error.cause, 'ENOTFOUND')) known.delete(name);
        else fail(`${name}: ${errorText(error)}`);
      }
    };
    await Promise.all(given.names.map(lookUp));
    return given.names.flatMap((name) => known.get(name) ?? []);
  };
  return new PolledSource('dns_sd_configs', given.refresh_interval, poll, ports);
}
