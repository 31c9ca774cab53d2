// Opens the ObjectStore that an operator has named. No error repeats an address that it refuses: it may hold a secret.
import { fileURLToPath } from 'node:url';
import { errorMessage, TimbalaError } from '../base/index.ts';
import { isBucketUrl, type OpenObjectStore } from '../ports/index.ts';
import { DirectoryObjects } from './directory-objects.ts';
import { type BlockingCaller, callHere } from './helpers/blocking-calls.ts';
import { helperFor } from './helpers/helpers.ts';

const opener =
  (callerFor: (directory: string) => BlockingCaller): OpenObjectStore =>
  async (place, use) => {
    if (isBucketUrl(place.url)) {
      // Most nodes have no bucket, and do not need the memory of this code.
      const { S3Objects } = await import('./s3/s3-objects.ts');
      return await S3Objects.open(place, process.env);
    }
    const directory = directoryOf(place.url);
    return await DirectoryObjects.open(directory, use, callerFor(directory));
  };

/** For commands. */
export const openObjectStore = opener(() => callHere);

/** The threads of a node belong to its WAL. So a directory gets a helper process, even if it is on a local disk. */
export const openObjectStoreOfNode = opener((directory) => helperFor(`objects: ${directory}`));

/** Throws OBJECTS_INVALID. */
export function directoryOf(url: string): string {
  const refuse = (reason: string): TimbalaError =>
    new TimbalaError(
      'OBJECTS_INVALID',
      `${reason}; write a directory or s3://BUCKET/PREFIX, and name the server of a bucket as its endpoint`,
    );
  if (url.trim() === '') throw refuse('the storage location is empty');
  if (/^file:\//i.test(url)) {
    try {
      return fileURLToPath(url);
    } catch (error) {
      throw refuse(`the address is not of the form file:///PATH (${errorMessage(error)})`);
    }
  }
  // A mistyped address of a bucket must not become a directory on the local disk.
  const beginning = /^\s*(?:s3:\/*|s3\/\/|[a-z][a-z\d+]+:\/+)/i.exec(url)?.[0];
  if (beginning !== undefined) throw refuse(`an address that begins with "${beginning}" can't hold objects`);
  return url;
}
