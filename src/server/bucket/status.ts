// What the pages Storage and Status say about the bucket.
import type { Problem, ShownBucket, ShownRequests } from '../../api/index.ts';
import { movedUntilMs, type MovesStatus, waitingBytes } from '../../storage/index.ts';

export interface BucketConnection {
  /** Undefined if the node has no bucket; empty until its settings have been accepted. */
  readonly place: string | undefined;
  readonly afterMs: number | undefined;
  /** Empty unless the bucket is away. */
  readonly awayReason: string;
  readonly requests: ShownRequests;
}

/** Null if the node has no bucket, and needs none. */
export function shownBucket(connection: BucketConnection, moves: MovesStatus, nowMs: number): ShownBucket | null {
  const { place, afterMs, awayReason, requests } = connection;
  const { isEmpty, movable, failure, ...figures } = moves;
  if (place === undefined && moves.partsCount === 0) return null;
  const away = place === undefined ? 'the configuration file names no bucket' : awayReason;
  let state: ShownBucket['state'] = afterMs === Infinity && isEmpty ? 'unused' : 'ok';
  if (away) state = 'away';
  else if (failure) state = 'failing';
  return {
    ...figures,
    // Without a bucket, nothing waits.
    ...waitingBytes(place === undefined ? [] : movable, movedUntilMs(nowMs, afterMs ?? Infinity)),
    place: place ?? null,
    afterMs: afterMs === undefined || afterMs === Infinity ? null : afterMs,
    state,
    reason: away || failure || null,
    requests,
  };
}

export function bucketProblems(bucket: ShownBucket | null | undefined): Problem[] {
  if (bucket?.state === 'away') {
    return [
      {
        level: 'error',
        what: `Old samples in the bucket can't be read: ${bucket.reason}.`,
        remedy:
          bucket.place === null
            ? 'Put the section timbala.bucket back into the file of --config-file. To stop using a bucket, set after: never in it.'
            : 'Fix the cause, or correct timbala.bucket. The node recovers automatically. If the bucket ' +
              'is permanently lost, create a new one and run timbala restore.',
      },
    ];
  }
  if (bucket?.state !== 'failing') return [];
  const remedy = 'Fix the cause, or correct timbala.bucket. The node retries automatically.';
  return [{ level: 'warning', what: `A bucket operation has failed: ${bucket.reason}.`, remedy }];
}
