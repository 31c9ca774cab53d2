// The keys that sign requests to a bucket. No error shows a key, or a line of the file.
import { errorMessage, TimbalaError } from '../../base/index.ts';
import type { ObjectPlace } from '../../ports/index.ts';
import { readText } from '../secrets.ts';
import type { AwsVariables } from './bucket-address.ts';

export interface AccessKeys {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
}

export interface AccessKeySource {
  /** Where the keys come from, for messages. */
  readonly name: string;
  /** Called for each request, so that new keys apply at once. Throws OBJECTS_INVALID, OBJECTS_DENIED. */
  read(): Promise<AccessKeys>;
}

/** Throws OBJECTS_INVALID. */
export async function accessKeySource(
  place: ObjectPlace,
  region: string,
  variables: AwsVariables,
): Promise<AccessKeySource> {
  if (place.credentials === 'aws') {
    if (place.credentialsFile === undefined) return await providersOfAws(region);
    throw new TimbalaError('OBJECTS_INVALID', 'there is a credentials file, and the credentials are "aws"; choose one');
  }
  const path =
    place.credentialsFile ?? (variables['AWS_ACCESS_KEY_ID'] ? undefined : variables['AWS_SHARED_CREDENTIALS_FILE']);
  if (path) {
    const profile = variables['AWS_PROFILE'] || 'default';
    const remedy = `write aws_access_key_id = … and aws_secret_access_key = … below [${profile}]`;
    return { name: path, read: async () => keysOf(readProfile(path, profile), path, remedy) };
  }
  const remedy =
    'set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, name a credentials file, or set the credentials to "aws" to use a role';
  return { name: 'the environment', read: async () => keysOf(variables, 'the environment', remedy) };
}

async function providersOfAws(region: string): Promise<AccessKeySource> {
  // It takes 20 MB of memory, and may ask the cloud's metadata address. It renews keys before they expire.
  const { defaultProvider } = await import('@aws-sdk/credential-provider-node');
  const provide = defaultProvider({ clientConfig: { region } });
  const read = (): Promise<AccessKeys> =>
    provide().catch((error: unknown) => {
      throw new TimbalaError(
        'OBJECTS_DENIED',
        `the providers of AWS have no keys: ${errorMessage(error)}; give the machine or the pod a role, or name a credentials file`,
      );
    });
  return { name: 'the providers of AWS', read };
}

/** Reads AWS's INI form, with names in capitals. Lines before the first section belong to every profile. */
function readProfile(path: string, profile: string): AwsVariables {
  const values = new Map<string, string | undefined>();
  let section = profile;
  for (const line of readText(path, 'OBJECTS_INVALID').split('\n')) {
    section = /^\s*\[\s*(?:profile\s+)?(.*?)\s*\]/.exec(line)?.[1] ?? section;
    const [, name, , value] = /^(?:export\s+)?(\w+)\s*=\s*(["']?)(.*?)\2(?:\s+[#;].*)?$/.exec(line.trim()) ?? [];
    if (name !== undefined && section === profile) values.set(name.toUpperCase(), value);
  }
  return Object.fromEntries(values);
}

function keysOf(values: AwsVariables, where: string, remedy: string): AccessKeys {
  const valueOf = (name: string, isNeeded: boolean): string => {
    // A secret that was made with `echo` ends with a line break.
    const value = values[name]?.trim() ?? '';
    if (isNeeded && value === '') throw new TimbalaError('OBJECTS_INVALID', `${where} has no ${name}; ${remedy}`);
    if (/^[ -~]*$/.test(value)) return value;
    throw new TimbalaError(
      'OBJECTS_INVALID',
      `${name} in ${where} has a character that no key has; copy the key again`,
    );
  };
  return {
    accessKeyId: valueOf('AWS_ACCESS_KEY_ID', true),
    secretAccessKey: valueOf('AWS_SECRET_ACCESS_KEY', true),
    sessionToken: valueOf('AWS_SESSION_TOKEN', false),
  };
}
