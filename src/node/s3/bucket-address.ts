// Where a bucket is, from the operator's settings and the variables of AWS. Nothing in a BucketAddress is secret: an
// address that could hold a key is refused, and the error does not repeat it.
import { TimbalaError } from '../../base/index.ts';
import { awsEndpoint, awsEndpointKind, isObjectKey, type ObjectPlace } from '../../ports/index.ts';

export type AwsVariables = Readonly<Record<string, string | undefined>>;

export interface BucketAddress {
  /** `s3://BUCKET/PREFIX`, without a slash at its end. */
  readonly place: string;
  readonly bucket: string;
  /** Empty, or ends with a slash. */
  readonly prefix: string;
  readonly region: string;
  /** The URL of the bucket, without a slash at its end. */
  readonly url: string;
  /**
   * The endpoint seems to have the bucket's name already, as providers show it. It is used as it is all the same: a server may really
   * have such an address, and objects may have been stored with it.
   */
  readonly repeatsBucket: boolean;
}

const whereKeysBelong = 'Credentials belong in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or in a credentials file';

/** Throws OBJECTS_INVALID. */
export function bucketAddress(place: ObjectPlace, variables: AwsVariables): BucketAddress {
  const [, bucket, path = ''] = /^s3:\/\/([a-z\d][\w.-]*)(?:\/([^@?]*?))?\/*$/i.exec(place.url) ?? [];
  if (bucket === undefined || (path !== '' && !isObjectKey(path))) {
    throw new TimbalaError(
      'OBJECTS_INVALID',
      'the address of the bucket is not of the form s3://BUCKET/PREFIX. It may not have a port, "@", "?", "//" or "..". ' +
        `Name the server as the endpoint. ${whereKeysBelong}`,
    );
  }
  const region = place.region || variables['AWS_REGION'] || variables['AWS_DEFAULT_REGION'] || 'us-east-1';
  if (!/^[\w-]+$/.test(region)) {
    throw new TimbalaError('OBJECTS_INVALID', `the region of s3://${bucket} is not a name such as eu-west-1`);
  }
  const endpoint = place.endpoint || variables['AWS_ENDPOINT_URL_S3'] || variables['AWS_ENDPOINT_URL'];
  const prefix = path && `${path}/`;
  const url = endpoint
    ? bucketUrl(endpoint, bucket)
    : urlAtAmazon(awsEndpoint('s3', region, awsEndpointKind(variables)), bucket);
  const { hostname, pathname } = new URL(url);
  const namesCount = [...pathname.split('/'), ...(hostname.startsWith(`${bucket}.`) ? [bucket] : [])].filter(
    (name) => name === bucket,
  ).length;
  return { place: `s3://${bucket}/${prefix}`.slice(0, -1), bucket, prefix, region, url, repeatsBucket: namesCount > 1 };
}

function bucketUrl(endpoint: string, bucket: string): string {
  const url = /^https?:\/\/[^@?#]+$/i.test(endpoint) && URL.parse(endpoint.replace('{bucket}', bucket));
  if (!url) {
    throw new TimbalaError(
      'OBJECTS_INVALID',
      `the endpoint of s3://${bucket} is not of the form https://HOST:PORT or http://HOST:PORT. ${whereKeysBelong}`,
    );
  }
  const base = url.href.replace(/\/+$/, '');
  if (endpoint.includes('{bucket}')) return base;
  return /^s3[.-].*amazonaws\.com(\.cn)?$/.test(url.hostname) ? urlAtAmazon(base, bucket) : `${base}/${bucket}`;
}

/** Amazon prefers the bucket in the host's name, but its certificates do not cover a name with dots. */
const urlAtAmazon = (base: string, bucket: string): string =>
  /^[a-z\d-]+$/.test(bucket) ? base.replace('://', `://${bucket}.`) : `${base}/${bucket}`;
