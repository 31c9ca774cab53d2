// Recognizes errors which mean that a part on disk is damaged or missing, and finds out which part.
import { errorMessage, hasCode } from '../../base/index.ts';

const codes = ['PART_CORRUPT', 'DISK_IO', 'DISK_NOT_FOUND'] as const;

/** False if the operating system refuses access for now, and for a part of a newer format. */
export function isPartDamage(error: unknown): boolean {
  return hasCode(error, ...codes);
}

/** The number of the part that an error names; undefined if the error does not report a damaged part. */
export function damagedPartId(error: unknown): number | undefined {
  const id = isPartDamage(error) ? /parts\/(\d+)(?:\/|\b)/.exec(errorMessage(error))?.[1] : undefined;
  return id === undefined ? undefined : Number(id);
}
