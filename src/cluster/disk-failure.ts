// The errors that mean that a node's disk does not store something, whether they are this node's or the refusal of a peer.
import { type ErrorCode, hasCode } from '../base/index.ts';

const codes = ['STORE_FULL', 'DISK_FULL', 'DISK_IO', 'DISK_UNAVAILABLE'] as const;

/** Undefined for any other error. */
export const diskFailureCode = (error: unknown): ErrorCode | undefined => codes.find((code) => hasCode(error, code));
