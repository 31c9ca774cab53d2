// The fixed bounds of a node. They suit every installation, so they are not options. For what operators set, see limits/.
import { hourMs, kib, mib, secondMs } from '../../base/index.ts';

/** Queries that are evaluated at the same time. Same as Prometheus's default of query.max-concurrency. */
export const queriesActiveMax = 20;

/** Longest compressed body of a write. The wire kernel has the same limit. */
export const writeBodyBytesMax = 32 * mib;
/** Memory for bodies of writes, from their arrival until their answer. Further ones get 503 with Retry-After. */
export const writeQueueBytesMax = 64 * mib;
/** The same for all other requests, most of them queries. Further ones get 503. */
export const formsBytesMax = 32 * mib;
export const writeRetryAfterSeconds = 1;
/** Smallest buffer for a body. The others are this size times a power of two. */
export const bodyBufferBytesMin = 16 * kib;
/** Memory for unused body buffers. */
export const bodyBuffersIdleBytesMax = 16 * mib;

/**
 * Time between two attempts to find a cluster. Failures within `clusterQuietMs` are normal while nodes start, and are
 * not logged. Later ones are logged every `clusterRetryLogMs`.
 */
export const clusterRetryMs = 500;
export const clusterQuietMs = 5 * secondMs;
export const clusterRetryLogMs = 30 * secondMs;
/** How long a decommissioned node may take to announce its leave by gossip when it stops. */
export const gossipLeaveMs = 2 * secondMs;

/** A thread without work ends after this time. Not earlier, because its compiled code ends with it. */
export const threadIdleMsMax = hourMs;

export const selfScrapeIntervalMs = 15 * secondMs;
/** How long connections may take to finish after SIGTERM: half of Kubernetes's default grace period. */
export const closeGraceMs = 15 * secondMs;
/** How long the compactor may take to stop by itself. */
export const compactorCloseMs = 2 * secondMs;

/** How long a profile takes. Its samples stay in memory until it ends. */
export const profileSecondsDefault = 30;
export const profileSecondsMax = 120;
