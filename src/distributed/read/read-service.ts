// Cluster reads in the main thread, for the query workers. It opens reads, forwards their events, and cancels them when
// the worker has ended or the client has disconnected.
import { RpcPeer, type Span, TimbalaError, Transferred } from '../../base/index.ts';
import type { ReadEvent, ReadOptions, ReadStream, ReadSelection } from '../../cluster/index.ts';
import type { Channel } from '../../ports/index.ts';
import type { ClusterReadHandlers, NextCall, ReadCall } from './read-protocol.ts';

/** The reads of ClusterNode. `open` throws READ_NOT_MEMBER or CLUSTER_NOT_JOINED while there is no cluster. */
export interface ClusterReads {
  open(selection: ReadSelection, options: ReadOptions): ReadStream;
  /** As in ClusterReadHandlers. */
  owners(partition: number): readonly string[];
  ownShare(): number | undefined;
  suspectOwn(): void;
}

export class ReadService {
  readonly #reads: ClusterReads;
  /** Active reads of all workers, by API call. */
  readonly #streamsByCall = new Map<number, Set<ReadStream>>();

  /** Trace spans of active API calls. */
  readonly #spansByCall = new Map<number, Span>();

  constructor(reads: ClusterReads) {
    this.#reads = reads;
  }

  /** Serves a worker. Call the returned function when the worker has ended, to cancel its reads. */
  serve(channel: Channel): () => void {
    const open = new Map<
      number,
      { readonly call: ReadCall; readonly stream: ReadStream; readonly span: Span | undefined }
    >();
    const surveys = new Map<number, object>();
    const objectOf = (id: number | undefined): object | undefined =>
      id === undefined ? undefined : (surveys.get(id) ?? surveys.set(id, {}).get(id));
    const end = (readId: number): void => {
      const read = open.get(readId);
      open.delete(readId);
      if (!read) return;
      read.stream.cancel();
      read.span?.end();
      this.#forget(read.call.callId, read.stream);
    };
    const next = async ({ readId, wantedOfShared }: NextCall): Promise<Transferred<ReadEvent>> => {
      const read = open.get(readId);
      if (!read) throw new TimbalaError('QUERY_CANCELLED', 'the read was cancelled');
      try {
        const event = await read.stream.next(wantedOfShared);
        if (event.kind === 'end') end(readId);
        return transferred(event);
      } catch (error) {
        end(readId);
        throw error;
      }
    };
    // `Transferred` tells the channel which buffers to move. Callers see the plain types of ClusterReadHandlers.
    const handlers = {
      open: (call: ReadCall) => {
        const [surveyOf, agreementOf] = [call.surveyId, call.agreementId].map(objectOf);
        const span = this.#spansByCall.get(call.callId)?.begin('read the cluster');
        const stream = this.#reads.open(call.selection, { ...call, surveyOf, agreementOf, span });
        open.set(call.readId, { call, stream, span });
        this.#keep(call.callId, stream);
        return next(call);
      },
      next,
      cancel: ({ readId }: { readonly readId: number }) => end(readId),
      forgetSurvey: ({ surveyId }: { readonly surveyId: number }) => void surveys.delete(surveyId),
      owners: (partitions: readonly number[]) => partitions.map((partition) => this.#reads.owners(partition)),
      ownShare: () => this.#reads.ownShare(),
      suspectOwn: () => this.#reads.suspectOwn(),
    } satisfies Record<keyof ClusterReadHandlers, unknown>;
    void new RpcPeer(channel, handlers);
    return () => {
      for (const readId of open.keys()) end(readId);
      channel.close();
    };
  }

  #keep(callId: number, stream: ReadStream): void {
    const streams = this.#streamsByCall.get(callId);
    if (streams) streams.add(stream);
    else this.#streamsByCall.set(callId, new Set([stream]));
  }

  #forget(callId: number, stream: ReadStream): void {
    const streams = this.#streamsByCall.get(callId);
    streams?.delete(stream);
    if (streams?.size === 0) this.#streamsByCall.delete(callId);
  }

  /** Makes later reads of an API call a part of `span`. Undefined: the call has ended. */
  trace(callId: number, span: Span | undefined): void {
    if (span) this.#spansByCall.set(callId, span);
    else this.#spansByCall.delete(callId);
  }

  /** Cancels all reads of an API call whose client has disconnected. */
  cancelCall(callId: number): void {
    for (const stream of this.#streamsByCall.get(callId) ?? []) stream.cancel();
  }
}

/** The decoder of messages gives each frame a buffer of its own, so it is aligned for readers of columns, and can be moved. */
function transferred(event: ReadEvent): Transferred<ReadEvent> {
  return new Transferred(event, event.kind === 'frame' ? [event.frame.buffer] : []);
}
