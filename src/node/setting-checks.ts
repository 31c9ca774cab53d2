// SettingChecks, by the code that will later use the settings.
import { readdirSync } from 'node:fs';
import { resolve } from 'node:path';
import { hasCode, reportIfBug } from '../base/index.ts';
import { isBucketUrl, type SettingChecks } from '../ports/index.ts';
import { parseCertificates } from './certificates.ts';
import { directoryOf } from './objects.ts';
import { callOnMount } from './operator-files.ts';
import { checkKeyPair } from './outgoing/tls.ts';
import { remoteMountOf } from './network-mounts.ts';

/** They stand for keys that come from the environment or from a role. Nothing is signed with them. */
const anyKeys = { AWS_ACCESS_KEY_ID: 'any', AWS_SECRET_ACCESS_KEY: 'any' };

async function holdsSomething(folder: string): Promise<boolean> {
  const mount = remoteMountOf(folder);
  try {
    const names = mount === undefined ? readdirSync(folder) : await callOnMount<string[]>(mount, 'readdir', folder);
    return names.some((name) => name !== 'lost+found');
  } catch (error) {
    reportIfBug(error);
    return !hasCode(error, 'ENOENT', 'ENOTDIR');
  }
}

export const settingChecks: SettingChecks = {
  async checkPlace(place) {
    if (!isBucketUrl(place.url)) return void directoryOf(place.url);
    const { S3Objects } = await import('./s3/s3-objects.ts');
    // The providers of AWS would be asked for keys. With a file beside them, the place is refused before that.
    const credentials = place.credentialsFile === undefined ? undefined : place.credentials;
    await S3Objects.open({ ...place, credentials }, { ...anyKeys, AWS_PROFILE: process.env['AWS_PROFILE'] });
  },

  async idleSettings({ url, endpoint, region, credentials, credentialsFile, caFile, certFile, keyFile }) {
    if (isBucketUrl(url) || !(endpoint || region || credentials || credentialsFile || caFile || certFile || keyFile))
      return undefined;
    let folder: string;
    try {
      folder = resolve(directoryOf(url));
    } catch {
      // It is no folder either, which `checkPlace` reports.
      return undefined;
    }
    const isInUse = await holdsSomething(folder);
    const toBucket = isInUse ? 'copy its files there, then write' : 'write';
    return {
      folder,
      isInUse,
      remedy: `For a bucket, ${toBucket} s3://BUCKET/PREFIX. To keep using the directory, remove these settings`,
    };
  },

  checkTls(tls) {
    if (tls.ca !== undefined) parseCertificates(tls.ca, 'the CA certificate');
    checkKeyPair(tls, 'the certificate and its key', 'CONFIG_FILE');
  },
};
