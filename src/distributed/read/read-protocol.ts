// The calls of a query worker to the main thread, for reads of the whole cluster. The worker pulls one event at a time,
// so that the main thread holds at most one frame of each node.
import type { AgreementRound, ReadEvent, ReadSelection, WantedOfShared } from '../../cluster/index.ts';
import type { StepReach } from '../../promql/index.ts';

export interface ReadCall {
  /** Chosen by the worker; unique on its channel. */
  readonly readId: number;
  /** The API call of this read. If its client disconnects, the main thread cancels the read. */
  readonly callId: number;
  readonly selection: ReadSelection;
  readonly deadlineMs: number;
  /** As in ReadOptions. */
  readonly alone?: StepReach | undefined;
  readonly round?: AgreementRound | undefined;
  readonly format?: string | undefined;
  readonly partitions?: Uint8Array | undefined;
  readonly oneCopyOf?: number | undefined;
  /** Reads with the same id share a survey of the marks, until `forgetSurvey`. Unique on the channel. */
  readonly surveyId?: number | undefined;
  /** Another such id, for the rounds of one agreement. */
  readonly agreementId?: number | undefined;
}

export interface NextCall {
  readonly readId: number;
  /** As in ReadStream.next. */
  readonly wantedOfShared?: WantedOfShared | undefined;
}

/** Served by the main thread to each query worker. Reads fail with the errors of ReadStream.next. */
export type ClusterReadHandlers = {
  /** Opens a read and returns its first event. */
  readonly open: (call: ReadCall) => Promise<ReadEvent>;
  readonly next: (argument: NextCall) => Promise<ReadEvent>;
  readonly cancel: (argument: { readonly readId: number }) => void;
  readonly forgetSurvey: (argument: { readonly surveyId: number }) => void;
  /** Names of the owners of each of these partitions. Throws CLUSTER_NOT_JOINED. */
  readonly owners: (partitions: readonly number[]) => readonly (readonly string[])[];
  /** As in ClusterReader. */
  readonly ownShare: (argument: undefined) => number | undefined;
  /** Reports damaged samples on this node. For a while, reads then prefer other nodes that have the same samples. */
  readonly suspectOwn: (argument: undefined) => void;
};
