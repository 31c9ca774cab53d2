// What a failed request to a bucket means: the code of the port, a remedy, and whether another attempt may succeed.
import { kib, reportIfBug } from '../../base/index.ts';
import { networkReason } from '../outgoing/failures.ts';
import { TunnelRefused } from '../outgoing/request.ts';
import type { BucketAddress } from './bucket-address.ts';
import type { BucketAnswer } from './exchange.ts';
import { textOf } from './xml.ts';

export interface BucketFailure {
  readonly code: 'OBJECT_NOT_FOUND' | `OBJECTS_${'DENIED' | 'MISSING' | 'FULL' | 'FAILED' | 'INVALID'}`;
  /** Has words of the server, which may repeat a key. */
  readonly reason: string;
  readonly remedy: string;
  readonly mayPass: boolean;
  /** Other keys may be accepted. */
  readonly isOfKeys?: true;
}

const errorBytesMax = 16 * kib;
const notS3 = "check that the endpoint is the server's S3 API, and check any proxy in front of it";
/** Of Amazon, MinIO, Ceph and Backblaze. Some come with status 403, like wrong keys. */
const fullCodes = /Quota|StorageFull|InsufficientCapacity|InsufficientStorage|cap_?exceeded/i;
const keyCodes = /^(InvalidAccessKeyId|SignatureDoesNotMatch|InvalidToken|ExpiredToken|TokenRefreshRequired)$/;
/** Of Google, Cloudflare, MinIO and others, with various statuses. */
const lockWords = /RetentionPolicy|retention policy|ObjectLocked|object lock|Immutab|\bWORM\b/i;
const lockRemedy = 'A bucket with a lock or a retention policy refuses to replace or remove an object';
const proxyLogInRemedy = 'check NAME:PASSWORD@ in the address of the proxy';
const passingCodes = /^(RequestTimeout|SlowDown|OperationAborted|BadDigest|IncompleteBody|InternalError)$/;

/** `keysName` says where the keys come from. */
export function refusalOf(
  { status, headers, body }: BucketAnswer,
  address: BucketAddress,
  keysName: string,
): BucketFailure {
  const xml = new TextDecoder().decode(body.subarray(0, errorBytesMax));
  const name = textOf(xml, 'Code') ?? '';
  const message = textOf(xml, 'Message')?.replace(/\.$/, '');
  const reason = `status ${status}${name && ` ${name}`}${message ? ` (${message})` : ''}`;
  const failure = (code: BucketFailure['code'], remedy: string, mayPass = false): BucketFailure => ({
    code,
    reason,
    remedy,
    mayPass,
  });

  if (name === 'NoSuchKey') return failure('OBJECT_NOT_FOUND', '');
  if (name === 'NoSuchBucket') {
    return failure('OBJECTS_MISSING', `create the bucket ${address.bucket}, or check its name and the endpoint`);
  }
  if (status === 407) return failure('OBJECTS_FAILED', proxyLogInRemedy);
  if (status === 507 || fullCodes.test(name))
    return failure('OBJECTS_FULL', 'make room in the bucket, or raise its quota');
  const region = headers['x-amz-bucket-region']?.toString() ?? textOf(xml, 'Region');
  if (region && region !== address.region && (status === 301 || status === 400)) {
    return failure('OBJECTS_FAILED', `set the region to ${region}, not ${address.region}`);
  }
  if (status >= 300 && status < 400) {
    return failure(
      'OBJECTS_FAILED',
      'redirects are not followed: set the endpoint and the region to those of the bucket',
    );
  }
  if (name === 'RequestTimeTooSkewed')
    return failure('OBJECTS_DENIED', 'set the clock of this machine, or of the server');
  if (name === 'InvalidObjectState') {
    return failure('OBJECTS_FAILED', 'the object is archived: restore it to a storage class that can be read at once');
  }
  // The next attempt reads the keys again, and an expired token may have been replaced by then.
  if (keyCodes.test(name)) {
    const remedy = `check the credentials from ${keysName}`;
    return { ...failure('OBJECTS_DENIED', remedy, name === 'ExpiredToken'), isOfKeys: true };
  }
  if (status < 500 && lockWords.test(`${name} ${message}`)) {
    return failure('OBJECTS_DENIED', `wait until the lock ends, or choose another bucket. ${lockRemedy}`);
  }
  if (status === 401 || status === 403) {
    const remedy =
      `check the credentials from ${keysName}. Reading needs s3:ListBucket and s3:GetObject, ` +
      `writing s3:PutObject, and removing s3:DeleteObject. ${lockRemedy}`;
    return { ...failure('OBJECTS_DENIED', remedy), isOfKeys: true };
  }
  if ((status >= 500 && status !== 501) || status === 408 || status === 429 || passingCodes.test(name)) {
    return failure('OBJECTS_FAILED', 'check the state of the server and its free space, and try again', true);
  }
  return failure('OBJECTS_FAILED', name ? 'check the name of the bucket, the endpoint and the region' : notS3);
}

/** For an answer that reports success, but is not what was asked for. */
export function wrongAnswer(reason: string): BucketFailure {
  return { code: 'OBJECTS_FAILED', reason, remedy: notS3, mayPass: true };
}

/** For a list that the server has answered, but not with a list. */
export function listFailure(failure: BucketFailure, { bucket, prefix, repeatsBucket }: BucketAddress): BucketFailure {
  const surplus = repeatsBucket ? `the name ${bucket}` : 'buckets and directories';
  const remedy = `the endpoint must be the address of the server alone: leave out ${surplus}`;
  if (failure.code !== 'OBJECT_NOT_FOUND')
    return repeatsBucket ? { ...failure, remedy: `${failure.remedy}. Also, ${remedy}` } : failure;
  // A server says NoSuchKey only if it has taken the request for that of an object.
  const moved = `. If a node has moved data files with this endpoint, they are in s3://${bucket}/${bucket}/${prefix}`;
  return { ...failure, code: 'OBJECTS_INVALID', remedy: repeatsBucket ? remedy + moved : remedy };
}

export function connectionFailure(error: unknown): BucketFailure {
  reportIfBug(error);
  const errno = error instanceof Error && 'code' in error ? String(error.code) : '';
  const failure = { code: 'OBJECTS_FAILED', reason: networkReason(error), mayPass: false } as const;
  if (error instanceof TunnelRefused && error.status < 500) {
    return {
      ...failure,
      remedy: error.status === 407 ? proxyLogInRemedy : 'check that the proxy allows this host and port',
    };
  }
  if (/alert (?:certificate|bad certificate|unknown ca|handshake failure)/.test(failure.reason)) {
    return {
      ...failure,
      reason: `the server has refused TLS (${/alert [a-z ]+/.exec(failure.reason)?.[0]})`,
      remedy: 'if it requires a client certificate, configure one that it trusts, with its key',
    };
  }
  if (/CERT|UNABLE_TO_VERIFY/.test(errno)) {
    return {
      ...failure,
      remedy: "check the server's certificate. If a private CA has signed it, name its CA file",
    };
  }
  if (/wrong version number|packet length too long/.test(failure.reason)) {
    return {
      ...failure,
      reason: 'the server does not speak TLS',
      remedy: 'check the port, or begin the endpoint with http://',
    };
  }
  return { ...failure, remedy: 'check the endpoint and the network, and try again', mayPass: true };
}
