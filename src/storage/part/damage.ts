// Recognizes errors which mean that a part on disk is damaged or missing, or that its objects are, and finds out which part. Only the code
// and the text of an error cross threads.
import { errorMessage, hasCode, TimbalaError } from '../../base/index.ts';

const codes = ['PART_CORRUPT', 'DISK_IO', 'DISK_NOT_FOUND'] as const;

/** False if the operating system refuses access for now, and for a part of a newer format. */
export function isPartDamage(error: unknown): boolean {
  return hasCode(error, ...codes);
}

/** The number of the part that an error names; undefined if the error does not report a damaged part. */
export function damagedPartId(error: unknown): number | undefined {
  return isPartDamage(error) ? partIdIn(error) : undefined;
}

const lostText = 'is missing or wrong';

/** The bucket has answered, but not with the bytes of this file. That is no damage: the object may come back. */
export const lostObject = (path: string, reason: string): TimbalaError =>
  new TimbalaError('BUCKET_UNAVAILABLE', `${path} ${lostText}: ${reason}`);

export const isLostObject = (error: unknown): boolean =>
  hasCode(error, 'BUCKET_UNAVAILABLE') && errorMessage(error).includes(lostText);

/** Like `damagedPartId`, also for a lost object. */
export function unreadablePartId(error: unknown): number | undefined {
  return isPartDamage(error) || isLostObject(error) ? partIdIn(error) : undefined;
}

function partIdIn(error: unknown): number | undefined {
  const id = /parts\/(\d+)(?:\/|\b)/.exec(errorMessage(error))?.[1];
  return id === undefined ? undefined : Number(id);
}
