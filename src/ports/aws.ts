// What a machine knows of its account at AWS, as AWS's own tools find it: in the environment, in profiles, and at the metadata address.
import type { AwsEndpointKind } from './aws-endpoints.ts';
import type { ClientOptions } from './http-client.ts';

export interface AccessKeys {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
}

/** An empty `profile` is that of the environment. */
export interface AwsDefaults {
  /** Empty if the machine has none. */
  region(profile: string): Promise<string>;
  endpointKind(profile: string): Promise<AwsEndpointKind>;
  /**
   * The function renews keys before they expire, and rejects if there are none. It keeps keys that do not expire; a new function reads the
   * files again. `connection` is asked before each request to STS or single sign-on. If it has no proxy, the environment decides. Metadata
   * addresses are always asked directly.
   */
  keys(
    profile: string,
    region: string,
    connection: () => Promise<Pick<ClientOptions, 'tls' | 'proxy'>>,
  ): Promise<() => Promise<AccessKeys>>;
}
