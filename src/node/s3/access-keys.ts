// The keys that sign requests to a bucket. No error shows a key, or a line of the file.
import { errorText, fallBackTo, minuteMs, reportIfBug, secondMs, TimbalaError } from '../../base/index.ts';
import { type AccessKeys, awsEndpointKind, type ObjectPlace } from '../../ports/index.ts';
import { operatorFiles } from '../operator-files.ts';
import { networkReason } from '../outgoing/failures.ts';
import { through } from '../outgoing/proxies.ts';
import type { Route } from '../outgoing/request.ts';
import type { AwsVariables } from './bucket-address.ts';
import { exchange } from './exchange.ts';

export interface AccessKeySource {
  /** Where the keys come from, for messages. */
  readonly name: string;
  /** Called for each request, so that new keys apply at once. Throws OBJECTS_INVALID, OBJECTS_DENIED. */
  read(): Promise<AccessKeys>;
  /** Only for a source that keeps keys. The next `read` looks for them again, because the server has refused them. */
  forget?(): void;
}

/** As the SDK of AWS gives it to a handler. */
interface ProviderRequest {
  readonly method: string;
  readonly protocol: string;
  readonly hostname: string;
  readonly port?: number;
  readonly path: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array;
}

const providerDeadlines = { idleMs: 30 * secondMs, wholeMs: minuteMs };

/** `routeTo` is for the services that give out the keys of a role. Throws OBJECTS_INVALID. */
export async function accessKeySource(
  place: ObjectPlace,
  region: string,
  variables: AwsVariables,
  routeTo: (url: string) => Promise<Route>,
): Promise<AccessKeySource> {
  if (place.credentials === 'aws') {
    if (place.credentialsFile === undefined) return providersOfAws(region, routeTo);
    throw new TimbalaError('OBJECTS_INVALID', 'there is a credentials file, and the credentials are "aws"; choose one');
  }
  const path =
    place.credentialsFile ?? (variables['AWS_ACCESS_KEY_ID'] ? undefined : variables['AWS_SHARED_CREDENTIALS_FILE']);
  if (path) {
    const profile = variables['AWS_PROFILE'] || 'default';
    const remedy = `write aws_access_key_id = … and aws_secret_access_key = … below [${profile}]`;
    return { name: path, read: async () => keysOf(await readProfile(path, profile), path, remedy) };
  }
  const remedy =
    'set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, name a credentials file, or set the credentials to "aws" to use a role';
  return { name: 'the environment', read: async () => keysOf(variables, 'the environment', remedy) };
}

/** The credential chain of AWS. An empty `profile` is that of the environment. A new chain reads the files again. */
export async function chainOfAws(
  region: string,
  routeTo: (url: string) => Promise<Route>,
  profile = '',
): Promise<() => Promise<AccessKeys>> {
  // It takes 20 MB of memory, and may ask the cloud's metadata address. It renews keys before they expire.
  const { defaultProvider } = await import('@aws-sdk/credential-provider-node');
  // STS and single sign-on use this handler. The metadata addresses of machines and containers do not: a proxy would ask its own.
  const handle = async ({ method, protocol, hostname, port, path, query, headers, body }: ProviderRequest) => {
    const search = new URLSearchParams(query).toString();
    const url = `${protocol}//${hostname}${port ? `:${port}` : ''}${path}${search && `?${search}`}`;
    const request = { method, url, headers, ...(body && { body: Buffer.from(body) }) };
    const route = await routeTo(url);
    const { status: statusCode, ...answer } = await exchange(request, providerDeadlines, route).catch(
      (cause: unknown) => {
        reportIfBug(cause);
        throw new Error(`can't ask ${hostname}${through(route.proxy)}: ${networkReason(cause)}`, { cause });
      },
    );
    return { response: { statusCode, ...answer } };
  };
  const { isFips, isDualStack } = awsEndpointKind(process.env, await profileSettings(profile));
  const clientConfig = {
    requestHandler: { handle },
    useFipsEndpoint: isFips,
    useDualstackEndpoint: isDualStack,
    // The library would prefer this region to `sso_region`, which alone knows the user's token.
    ...(!(await usesSingleSignOn(profile)) && { region }),
  };
  // Without `ignoreCache`, the library keeps the text of each file, or its absence, for the life of the thread.
  return defaultProvider({
    ...(profile && { profile }),
    ignoreCache: true,
    clientConfig,
    parentClientConfig: { region },
  });
}

/** The profile's section of AWS's configuration file. Empty if there is none. */
export function profileSettings(profile: string): Promise<AwsVariables> {
  const { env } = process;
  const path = env['AWS_CONFIG_FILE'] || `${env['HOME']}/.aws/config`;
  return readProfile(path, profile || env['AWS_PROFILE'] || 'default').catch(fallBackTo({}));
}

/** Also if the profile assumes a role with the keys of one that does. */
async function usesSingleSignOn(profile: string): Promise<boolean> {
  const chain = new Set([profile]);
  for (const name of chain) {
    const settings = await profileSettings(name);
    if (settings['SSO_ACCOUNT_ID']) return true;
    chain.add(settings['SOURCE_PROFILE'] ?? name);
  }
  return false;
}

function providersOfAws(region: string, routeTo: (url: string) => Promise<Route>): AccessKeySource {
  let chain: ReturnType<typeof chainOfAws> | undefined;
  const forget = (): void => (chain = undefined);
  const read = async (): Promise<AccessKeys> =>
    (await (chain ??= chainOfAws(region, routeTo)))().catch((error: unknown) => {
      throw new TimbalaError(
        'OBJECTS_DENIED',
        `the AWS credential chain found no credentials: ${errorText(error)}; give the ` +
          'machine or the pod an IAM role, or name a credentials file',
      );
    });
  return { name: 'the AWS credential chain', read, forget };
}

/** Reads AWS's INI form, with names in capitals. Lines before the first section belong to every profile. */
async function readProfile(path: string, profile: string): Promise<AwsVariables> {
  const values = new Map<string, string | undefined>();
  let section = profile;
  for (const line of (await operatorFiles.readText(path, 'OBJECTS_INVALID')).split('\n')) {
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
    throw new TimbalaError('OBJECTS_INVALID', `${name} in ${where} has an invalid character; copy the key again`);
  };
  return {
    accessKeyId: valueOf('AWS_ACCESS_KEY_ID', true),
    secretAccessKey: valueOf('AWS_SECRET_ACCESS_KEY', true),
    sessionToken: valueOf('AWS_SESSION_TOKEN', false),
  };
}
