// Messages that have arrived on a connection. Those with samples are delivered in order, each after its definitions are
// registered. The receive window limits the memory that the other node can take.
import type { ReceivedSamples } from '../../model/index.ts';
import { hasCode, mib, reportIfBug, TimbalaError } from '../../base/index.ts';
import type { PeerSamplesBody } from '../../wire/index.ts';
import type { LocalStore } from '../contracts.ts';
import { SendersSeries } from './series-dictionary.ts';

interface Arrival {
  readonly parts: PeerSamplesBody;
  readonly deliver: (samples: ReceivedSamples) => void;
  /** Called if the series of the samples are unknown, or their definitions are no longer valid. */
  readonly refuse: (error: unknown) => void;
}

/** Errors of a store that accepts no new series now, but will later. */
const passingCodes = ['STORE_BUSY', 'STORE_FULL'] as const;
/** Limit of definitions that wait for the store. Above it they are dropped, and the sender repeats them in a new edition. */
const owedBytesMax = 8 * mib;

/** Delivers messages with samples in order. */
export class Inbox {
  readonly #store: Pick<LocalStore, 'register'>;
  readonly #onBroken: (error: unknown) => void;
  readonly #known = new SendersSeries();
  readonly #arrivals: Arrival[] = [];
  /**
   * Definitions that are not registered yet, in order. The sender does not repeat them. So they are registered before the next
   * message is delivered. If the store refuses them, that message is refused too.
   */
  #owed: Uint8Array[] = [];
  #edition: number | undefined;
  #isRegistering = false;
  #isClosed = false;

  /** `onBroken` is called if definitions are lost. Later messages rely on them, so the connection must end. */
  constructor(store: Pick<LocalStore, 'register'>, onBroken: (error: unknown) => void) {
    this.#store = store;
    this.#onBroken = onBroken;
  }

  /** Calls `deliver` as soon as the series of the samples are known, or `refuse`. */
  arrive(arrival: Arrival): void {
    this.#arrivals.push(arrival);
    this.#pump();
  }

  /** Makes the definitions of an edition invalid. */
  voidEdition(edition: number): void {
    this.#known.voidEdition(edition);
  }

  /** Drops all messages that were not delivered yet. */
  close(): void {
    this.#isClosed = true;
    this.#arrivals.length = 0;
  }

  #pump(): void {
    while (!this.#isRegistering && !this.#isClosed) {
      const arrival = this.#arrivals.shift();
      if (!arrival) return;
      const { edition, definitions } = arrival.parts;
      try {
        this.#known.begin(edition);
      } catch (error) {
        reportIfBug(error);
        arrival.refuse(error);
        continue;
      }
      if (edition !== this.#edition) this.#owed = [];
      this.#edition = edition;
      if (definitions.length > 0) this.#owed.push(definitions);
      if (this.#owed.length > 0) void this.#register(arrival);
      else this.#deliver(arrival);
    }
  }

  async #register(arrival: Arrival): Promise<void> {
    this.#isRegistering = true;
    try {
      for (let next = this.#owed[0]; next; next = this.#owed[0]) {
        const registered = await this.#store.register(next);
        if (this.#isClosed) return;
        this.#known.define(registered);
        this.#owed.shift();
      }
      this.#isRegistering = false;
      this.#deliver(arrival);
    } catch (error) {
      reportIfBug(error);
      if (this.#isClosed) return;
      const isPassing = hasCode(error, ...passingCodes);
      if (!isPassing && !hasCode(error, 'PEER_DICTIONARY')) {
        this.#onBroken(error);
        return;
      }
      this.#isRegistering = false;
      const owedBytes = this.#owed.reduce((sum, { length }) => sum + length, 0);
      if (!isPassing || owedBytes > owedBytesMax) {
        this.#owed = [];
        this.#known.voidEdition(arrival.parts.edition);
      }
      arrival.refuse(error);
    }
    this.#pump();
  }

  #deliver({ parts, deliver }: Arrival): void {
    const { samplesCount, fingerprintSum, samples: bytes } = parts;
    const { ownDictionary: dictionary, ownRefs } = this.#known;
    deliver({ samplesCount, dictionary, ownRefs, fingerprintSum, bytes });
  }
}

/** Counts the credit that this node has given to the other one. */
export class ReceiveWindow {
  readonly #windowBytes: number;
  /** Bytes that have arrived, and whose credit was not returned yet. */
  #heldBytes = 0;
  /** Those of them whose credit can be returned with the next frame. */
  #freeBytes = 0;

  constructor(windowBytes: number) {
    this.#windowBytes = windowBytes;
  }

  /** Counts a message that has arrived. Throws PEER_CREDIT if the other node had no credit left. */
  hold(bytes: number): void {
    // Any credit is enough for one message, so the last one may exceed the window.
    if (bytes > 0 && this.#heldBytes >= this.#windowBytes) {
      throw new TimbalaError('PEER_CREDIT', `more was sent than the ${this.#windowBytes} bytes that were granted`);
    }
    this.#heldBytes += bytes;
  }

  /** These bytes have been processed, so their credit can be returned. */
  free(bytes: number): void {
    this.#freeBytes += bytes;
  }

  /** Whether enough credit is due for a frame of its own. */
  get isGrantDue(): boolean {
    return this.#freeBytes * 4 >= this.#windowBytes;
  }

  /** Returns the credit for a frame that is sent now. */
  takeGrant(): number {
    const bytes = this.#freeBytes;
    this.#freeBytes = 0;
    this.#heldBytes -= bytes;
    return bytes;
  }
}
