// What a machine knows of its account at AWS, as AWS's own tools find it: in the environment, in profiles, and at the metadata address.

export interface AccessKeys {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
}

/** An empty `profile` is that of the environment. */
export interface AwsDefaults {
  /** Empty if the machine has none. */
  region(profile: string): Promise<string>;
  /** The function renews keys before they expire, and rejects if there are none. */
  keys(profile: string, region: string): Promise<() => Promise<AccessKeys>>;
}
