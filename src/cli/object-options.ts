// The options with which commands reach a bucket.
import { TimbalaError } from '../base/index.ts';
import type { ObjectPlace, SettingChecks } from '../ports/index.ts';
import type { CommandOptions, OptionTable } from './command-options.ts';

export const objectOptions: OptionTable = {
  's3-endpoint': [
    'URL',
    'the server of an s3:// address, without the name of the bucket; by default AWS_ENDPOINT_URL, or Amazon S3',
  ],
  's3-region': ['NAME', 'the region; by default AWS_REGION, or us-east-1'],
  's3-credentials-file': [
    'FILE',
    'a credentials file; by default the credentials come from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY',
  ],
  's3-credentials': ['aws', 'uses the AWS credential chain, which includes the IAM role of the machine or the pod'],
  's3-ca-file': ['FILE', 'the CA certificate with which to verify the server; by default AWS_CA_BUNDLE'],
  's3-cert-file': ['FILE', 'a client certificate, if the server requires one'],
  's3-key-file': ['FILE', 'the private key of that certificate'],
};

/** Throws COMMAND_INVALID. */
export function objectPlace(url: string, options: CommandOptions): ObjectPlace {
  return {
    url,
    endpoint: options.one('s3-endpoint'),
    region: options.one('s3-region'),
    credentialsFile: options.one('s3-credentials-file'),
    caFile: options.one('s3-ca-file'),
    certFile: options.one('s3-cert-file'),
    keyFile: options.one('s3-key-file'),
    credentials: options.choice('s3-credentials', ['aws']),
  };
}

/** The options that name this place again. */
export function objectArguments(urlOption: string, place: ObjectPlace): string[] {
  const given = {
    [urlOption]: place.url,
    's3-endpoint': place.endpoint,
    's3-region': place.region,
    's3-credentials-file': place.credentialsFile,
    's3-ca-file': place.caFile,
    's3-cert-file': place.certFile,
    's3-key-file': place.keyFile,
    's3-credentials': place.credentials,
  };
  return Object.entries(given).flatMap(([name, value]) => (value === undefined ? [] : `--${name}=${value}`));
}

/**
 * The options are for all places of a command, so they have no effect only if none is a bucket. Throws COMMAND_INVALID if one of the
 * folders then holds nothing, and otherwise warns.
 */
export async function checkObjectOptions(
  places: readonly ObjectPlace[],
  checks: SettingChecks,
  tell: (text: string) => void,
): Promise<void> {
  const idle = (await Promise.all(places.map((place) => checks.idleSettings(place)))).flatMap((each) => each ?? []);
  const named = idle.find(({ isInUse }) => !isInUse) ?? idle[0];
  if (!named || idle.length < places.length) return;
  const what = `${named.folder} is a directory on this machine, so the --s3-… flags have no effect. ${named.remedy}`;
  if (!named.isInUse) throw new TimbalaError('COMMAND_INVALID', `${what}. Nothing was done`);
  tell(`${what}.\n`);
}
