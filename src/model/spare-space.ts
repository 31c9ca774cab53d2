// When a disk counts as nearly full. Storage acts on it, and a cluster foresees it before a member leaves.
import { gib } from '../base/index.ts';

/** With less free space than this, expired parts are removed, and the limit by size deletes, without a day of rest. */
export const spareBytesFor = (partsBytes: number): number => Math.min(gib, partsBytes);
