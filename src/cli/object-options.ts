// The options with which commands reach a bucket.
import type { ObjectPlace } from '../ports/index.ts';
import type { CommandOptions, OptionTable } from './command-options.ts';

export const objectOptions: OptionTable = {
  's3-endpoint': ['URL', 'the server of an s3:// address; by default AWS_ENDPOINT_URL, or Amazon S3'],
  's3-region': ['NAME', 'by default AWS_REGION, or us-east-1'],
  's3-credentials-file': ['FILE', 'has the keys; by default they are AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY'],
  's3-credentials': ['aws', 'gets the keys as the tools of AWS do, also from the role of the machine or the pod'],
  's3-ca-file': [
    'FILE',
    'the certificate of the authority that has signed that of the server; by default AWS_CA_BUNDLE',
  ],
};

/** Throws COMMAND_INVALID. */
export function objectPlace(url: string, options: CommandOptions): ObjectPlace {
  return {
    url,
    endpoint: options.one('s3-endpoint'),
    region: options.one('s3-region'),
    credentialsFile: options.one('s3-credentials-file'),
    caFile: options.one('s3-ca-file'),
    credentials: options.choice('s3-credentials', ['aws']),
  };
}
