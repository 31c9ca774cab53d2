// The names and sizes of objects in a bucket (docs/formats/bucket.md), and the port through which storage reaches it.
import { mib, TimbalaError } from '../../base/index.ts';
import type { ObjectRange, ObjectStore } from '../../ports/index.ts';

/** Files are cut into objects of this size. */
export const objectBytes = 16 * mib;
/** Limits for one call of `getNow`. */
export const rangeBytesMax = mib;
export const rangesBytesMax = 8 * mib;

export const registrationsPrefix = 'stores/';
export const registrationKey = (store: string): string => `${registrationsPrefix}${store}`;
export const storePrefix = (store: string): string => `parts/${store}/`;

/** `objects` is STORE/NAME, as meta.json of a moved part has it. */
export const partPrefix = (objects: string): string => `parts/${objects}/`;
export const storeOf = (objects: string): string => objects.slice(0, objects.indexOf('/'));
export const objectsOfKey = (key: string): string => key.split('/').slice(1, 3).join('/');

/** The key of the object that holds this offset of a file. */
export function objectKey(objects: string, file: string, offset: number): string {
  return `${partPrefix(objects)}${file}.${String(Math.floor(offset / objectBytes)).padStart(6, '0')}`;
}

/** The ranges of a file that are one object each. */
export function* cutsOf(fileBytes: number): Generator<ObjectRange> {
  for (let offset = 0; offset < fileBytes; offset += objectBytes) {
    yield { offset, sizeBytes: Math.min(objectBytes, fileBytes - offset) };
  }
}

export interface KeyedRange extends ObjectRange {
  readonly key: string;
}

export interface BucketPort {
  readonly objects: Omit<ObjectStore, 'place'>;
  /**
   * Asks for all ranges at the same time, and blocks the thread until they are there. Results are valid until the next call. Throws
   * OBJECT_NOT_FOUND and BUCKET_UNAVAILABLE if the first range can't be read; the result of another is then empty.
   */
  getNow(ranges: readonly KeyedRange[]): Uint8Array[];
}

export const unavailable = (reason: string): TimbalaError => new TimbalaError('BUCKET_UNAVAILABLE', reason);
