// Messages that wait to be sent on a connection. They are sent in order while there is credit. If the other node does not know
// some series of a message, the message waits for their definitions. Later messages wait too, because they may rely on the same
// definitions. Messages that need no credit are written directly (`write` in traffic.ts).
import { discardIfLarge, reportIfBug, TimbalaError } from '../../base/index.ts';
import { encodePeerFrame, encodePeerSamples, peerBodyBytesMax, type PeerFrameType } from '../../wire/index.ts';
import type { Clock } from '../../ports/index.ts';
import type { LocalStore, PeerFrame } from '../contracts.ts';
import { messageKinds } from './classes.ts';
import type { PeerCounters } from './counters.ts';
import { SentSeries } from './series-dictionary.ts';

export interface Outgoing {
  readonly type: PeerFrameType;
  readonly id: number;
  readonly frame: PeerFrame;
  /** The edition of the series dictionary under which it was sent last. */
  edition?: number;
  /** How long the caller still waits for the answer when the frame is made. 0 for answers. */
  readonly patienceMs: () => number;
  /** Whether the message is no longer needed. It is then dropped instead of sent. */
  readonly isAbandoned: () => boolean;
  /** Called when the message leaves the queue, to be sent or dropped. */
  readonly onTaken?: () => void;
  /** Called if the message can't be sent. */
  readonly fail: (error: unknown) => void;
}

export interface OutboxOptions {
  readonly clock: Clock;
  readonly store: Pick<LocalStore, 'definitionsOf'>;
  readonly counters: PeerCounters;
  /** Writes a frame to the stream, which owns its buffer from then on. */
  readonly write: (frame: Uint8Array<ArrayBuffer>) => void;
  /** Limit of the credit. More is ignored, so that a peer with a larger window does not make this node send more at a time. */
  readonly creditBytesMax: number;
  /** Returns the credit that the next frame gives to the other node. */
  readonly takeGrant: () => number;
}

const noBytes = new Uint8Array(0);

export class Outbox {
  /** Bytes of the waiting messages, without definitions. */
  queuedBytes = 0;
  readonly #options: OutboxOptions;
  /** The waiting messages in order, each with the time when it was added. */
  readonly #queue = new Map<Outgoing, number>();
  readonly #sent = new SentSeries();
  /** Bytes that the other node accepts; 0 before its opening. The message that uses up the credit may make it negative. */
  #creditBytes = 0;
  #isDefining = false;
  #isClosed = false;

  constructor(options: OutboxOptions) {
    this.#options = options;
  }

  get creditBytes(): number {
    return this.#creditBytes;
  }

  add(item: Outgoing): void {
    if (this.#creditBytes <= 0) this.#options.counters.creditWaits++;
    this.#queue.set(item, this.#options.clock.monotonicMs());
    this.queuedBytes += sizeOf(item.frame);
    this.#pump();
  }

  /** Whether the message is still waiting. */
  has(item: Outgoing): boolean {
    return this.#queue.has(item);
  }

  /** Removes a waiting message. Returns false if it has left the queue already. */
  drop(item: Outgoing): boolean {
    if (!this.#queue.delete(item)) return false;
    this.queuedBytes -= sizeOf(item.frame);
    return true;
  }

  /** The other node has discarded the definitions of this edition. All are sent again in a new one, if it has not begun. */
  redefine(edition: number): void {
    if (edition !== this.#sent.edition) return;
    this.#options.counters.dictionariesRestarted++;
    this.#sent.restart();
  }

  addCredit(bytes: number): void {
    this.#creditBytes = Math.min(this.#creditBytes + bytes, this.#options.creditBytesMax);
    this.#pump();
  }

  /** Drops all waiting messages. Nothing is sent afterwards. */
  close(): void {
    this.#isClosed = true;
    this.#queue.clear();
    this.queuedBytes = 0;
  }

  #pump(): void {
    // Any credit is enough for one message. Otherwise a message longer than the window could never be sent.
    while (!this.#isDefining && !this.#isClosed && this.#creditBytes > 0) {
      const [next] = this.#queue;
      if (!next) return;
      const [item, sinceMs] = next;
      this.drop(item);
      const { counters, clock } = this.#options;
      counters.creditWaitMs += clock.monotonicMs() - sinceMs;
      item.onTaken?.();
      if (!item.isAbandoned()) this.#send(item);
    }
  }

  #send(item: Outgoing): void {
    const { samples } = item.frame;
    const due = samples ? this.#sent.due(samples) : undefined;
    if (samples && due && due.length > 0) void this.#define(item, samples.dictionary, due);
    else this.#write(item, noBytes);
  }

  async #define(item: Outgoing, dictionary: number, due: Uint32Array): Promise<void> {
    this.#isDefining = true;
    const { edition } = this.#sent;
    try {
      const definitions = await this.#options.store.definitionsOf(dictionary, due);
      this.#isDefining = false;
      if (this.#isClosed || item.isAbandoned()) return;
      // A new edition has begun in the meantime, so more definitions are due.
      if (edition !== this.#sent.edition) this.#send(item);
      else if (this.#write(item, definitions)) this.#sent.markSent(due);
    } catch (error) {
      reportIfBug(error);
      this.#isDefining = false;
      item.fail(error);
    } finally {
      this.#pump();
    }
  }

  /** Returns false if the message is too long for a frame. */
  #write(item: Outgoing, definitions: Uint8Array): boolean {
    const { type, id, frame, patienceMs } = item;
    const { counters, takeGrant, write } = this.#options;
    const { samples, body } = frame;
    const { edition } = this.#sent;
    item.edition = edition;
    const parts = samples
      ? encodePeerSamples({ ...samples, edition, message: body, definitions, samples: samples.bytes })
      : [body];
    if (parts.reduce((sum, part) => sum + part.length, 0) > peerBodyBytesMax) {
      item.fail(new TimbalaError('PEER_FRAME_TOO_LARGE', `a ${frame.kind} of ${sizeOf(frame)} bytes was not sent`));
      return false;
    }
    const header = {
      type,
      id,
      kind: messageKinds.indexOf(frame.kind),
      hasSamples: samples !== undefined,
      creditBytes: takeGrant(),
      patienceMs: patienceMs(),
    };
    const bytes = encodePeerFrame(header, parts);
    if (frame.mayFreeBody) discardIfLarge(body);
    this.#creditBytes -= bytes.length;
    counters.samplesSent += samples?.samplesCount ?? 0;
    counters.definitionsBytesSent += definitions.length;
    write(bytes);
    return true;
  }
}

/** Approximate bytes of a message on the wire, without definitions. */
export function sizeOf({ body, samples }: PeerFrame): number {
  return body.length + (samples?.bytes.length ?? 0);
}
