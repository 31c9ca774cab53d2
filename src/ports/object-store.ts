// Named strings of bytes: in a directory, in a bucket, or simulated. test/object-store/ has the contract of all three.
//
// A key consists of names that `/` separates, and is relative to the place that the operator has named. An object is
// there as a whole or not at all, and a `put` that has resolved is durable and seen by every later `get` and `list`.
//
// Implementations repeat what may pass, within deadlines. Their errors name the place, the key and a remedy, and never
// a secret: OBJECT_NOT_FOUND; OBJECTS_DENIED (wrong keys, no permission, a lock); OBJECTS_MISSING (no such bucket);
// OBJECTS_FULL; OBJECTS_FAILED (anything else). After an error, a `put` or `remove` may still have happened.
// OBJECTS_INVALID is a mistake in the settings, or a text that is no key.
import { assert, hasCode, TimbalaError } from '../base/index.ts';
import type { TlsFiles } from './http-client.ts';

export interface StoredObject {
  readonly key: string;
  readonly sizeBytes: number;
  /** When it was written, by the store's clock. */
  readonly writtenMs: number;
}

export interface ObjectRange {
  readonly offset: number;
  readonly sizeBytes: number;
}

export interface ObjectStore {
  /** The directory or URL, for messages. Has no secret. */
  readonly place: string;
  /** Tells two buckets with one name apart. Has no secret. */
  readonly server?: string;
  /** Replaces an object with this key. The caller may reuse `bytes` when the promise has settled. */
  put(key: string, bytes: Uint8Array): Promise<void>;
  /** The result is shorter than the range only at the end of the object. The caller owns it. */
  get(key: string, range?: ObjectRange): Promise<Uint8Array>;
  /** All objects whose keys begin with `prefix`, which is empty or ends with `/`. In no certain order. */
  list(prefix: string): AsyncIterable<StoredObject>;
  /** A missing object is no error. */
  remove(key: string): Promise<void>;
}

/** Undefined if there is no such object. */
export async function getIfThere(
  objects: Pick<ObjectStore, 'get'>,
  key: string,
  range?: ObjectRange,
): Promise<Uint8Array | undefined> {
  try {
    return await objects.get(key, range);
  } catch (error) {
    if (hasCode(error, 'OBJECT_NOT_FOUND')) return undefined;
    throw error;
  }
}

/** A place for objects, as an operator names it. Missing settings come from the variables of AWS, or have a default. */
export interface ObjectPlace extends TlsFiles {
  /** `s3://BUCKET/PREFIX`, or a directory, also as `file://`. */
  readonly url: string;
  /** `{bucket}` in it stands for the bucket, which is otherwise the first name of the path. */
  readonly endpoint?: string | undefined;
  readonly region?: string | undefined;
  readonly credentialsFile?: string | undefined;
  /** Ask the providers of AWS, also the cloud's metadata address. */
  readonly credentials?: 'aws' | undefined;
}

export const isBucketUrl = (url: string): boolean => /^s3:\/\//i.test(url);

/**
 * Matters only for a directory. `read`: it must exist. `write`: the first `put` makes it, but its parent must exist, because the path may
 * be mistyped or lead into a file system that is not mounted. `create`: it is made at once, with all parents.
 */
export type ObjectUse = 'read' | 'write' | 'create';

/** Throws OBJECTS_INVALID, OBJECTS_MISSING. */
export type OpenObjectStore = (place: ObjectPlace, use: ObjectUse) => Promise<ObjectStore>;

/** Paths and URLs resolve `.`, `..` and empty names, and some a backslash. A key with these could lead out of its place. */
export function isObjectKey(text: string): boolean {
  return text.isWellFormed() && text.split('/').every((name) => !/^\.{0,2}$|[\\\0]/.test(name));
}

/** Throws OBJECTS_INVALID. */
export function checkObjectKey(place: string, key: string): void {
  if (isObjectKey(key)) return;
  throw new TimbalaError(
    'OBJECTS_INVALID',
    `${JSON.stringify(key)} is not the name of an object in ${place}; no part of it may be empty, "." or "..", or have a backslash`,
  );
}

/** Throws OBJECTS_INVALID. */
export function checkObjectPrefix(place: string, prefix: string): void {
  if (prefix === '') return;
  assert(prefix.endsWith('/'), 'a prefix ends with a slash');
  checkObjectKey(place, prefix.slice(0, -1));
}
