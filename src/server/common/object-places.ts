// What `timbala.backup` and `timbala.bucket` share: the keys of a location, its checks, and how it is shown. Keys of buckets are in files,
// of which only the path is shown.
import * as z from 'zod';
import type { SettingGroup, SettingOrigin, ShownSetting } from '../../api/index.ts';
import { beside, reportIfBug } from '../../base/index.ts';
import { filledText as text, section } from '../../documents/yaml/index.ts';
import type { ObjectPlace } from '../../ports/index.ts';
import type { FileChecking, FileInForce, FileReading } from './feature.ts';

export const placeKeys = {
  url: z.string('expected s3://BUCKET/PREFIX, or a directory').pipe(text),
  endpoint: text.optional(),
  region: text.optional(),
  tls_config: section({ ca_file: text.optional(), cert_file: text.optional(), key_file: text.optional() }).optional(),
  credentials_file: text.optional(),
  credentials: z.literal('aws', 'expected aws; access keys belong in credentials_file').optional(),
};

export function placeOf(given: z.output<z.ZodObject<typeof placeKeys>>, { path, files }: FileReading): ObjectPlace {
  const { url, endpoint, region, credentials, tls_config: tls = {} } = given;
  const [credentialsFile, caFile, certFile, keyFile] = [
    given.credentials_file,
    tls.ca_file,
    tls.cert_file,
    tls.key_file,
  ].map((named) => named && beside(path, named));
  for (const named of [credentialsFile, caFile, certFile, keyFile]) {
    try {
      if (named) files.readText(named);
    } catch (error) {
      reportIfBug(error);
      // The check reports this. Reading only makes a change of the file count as one of the configuration.
    }
  }
  // Also a mistyped address stays as it is, so that it is refused and does not become a directory.
  const resolved = /^s3(:|\/\/)|:\//i.test(url) ? url : beside(path, url);
  return { url: resolved, endpoint, region, credentials, credentialsFile, caFile, certFile, keyFile };
}

/** `name`: of the section below `timbala`. */
export async function checkPlace(
  name: string,
  place: ObjectPlace,
  { file, settingChecks, attempt, warn }: FileChecking,
): Promise<void> {
  await attempt(['timbala', name], () => settingChecks.checkPlace(place));
  const idle = await settingChecks.idleSettings(place);
  if (!idle) return;
  const what = `${idle.folder} is a directory on this machine, so its endpoint, region and credentials have no effect`;
  const error = file.mistake(['timbala', name, 'url'], `${what}. ${idle.remedy}`);
  if (!idle.isInUse) throw error;
  warn(error);
}

/** Without a user, a password and a query. A URL with these is refused, but a node starts with such a file. */
const withoutSecrets = (url: string): string =>
  url.includes(':') ? url.replace(/^(\w+:\/\/)?.*@/s, '$1').replace(/\?.*/s, '') : url;

/** `values`: by their keys below the section, which dots join. `place` is undefined if the file lacks the section. */
export function placeGroup(
  file: FileInForce,
  sectionName: string,
  place: ObjectPlace | undefined,
  values: Readonly<Record<string, string>> = {},
): SettingGroup {
  const change =
    file.path === undefined
      ? `Write \`timbala.${sectionName}\` into a configuration file, and restart the node with \`--config-file=FILE\`.`
      : `${place ? 'Edit' : 'Add'} \`timbala.${sectionName}\` in \`${file.path}\`. The node reloads the file within seconds.`;
  if (!place) return { settings: [], change };
  const all = {
    url: withoutSecrets(place.url),
    ...values,
    endpoint: place.endpoint && withoutSecrets(place.endpoint),
    region: place.region,
    credentials: place.credentials,
    credentials_file: place.credentialsFile,
    'tls_config.ca_file': place.caFile,
    'tls_config.cert_file': place.certFile,
    'tls_config.key_file': place.keyFile,
  };
  const settings = Object.entries(all).flatMap(([name, value]): ShownSetting | [] => {
    const keys = ['timbala', sectionName, ...name.split('.')];
    const origin: SettingOrigin = file.has(keys)
      ? { source: 'file', place: file.placeOf(keys) }
      : { source: 'default', place: null };
    return value === undefined ? [] : { name, tenant: null, match: null, value, ...origin };
  });
  return { settings, change };
}
