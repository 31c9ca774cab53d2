// The streams of gossip. Each has one message in each direction, and is then closed. Streams from other nodes are limited in number,
// bytes and time. Those that this node opens are limited in time.
import { errorMessage, mib, reportIfBug, TimbalaError } from '../../base/index.ts';
import type { Clock, Log, Network, NetworkAddress, NetworkStream, StreamHandlers, Timer } from '../../ports/index.ts';
import { addressText } from './address.ts';
import type { GossipCounters } from './counters.ts';
import type { Keyring } from './keyring.ts';
import type { StreamMessage } from './messages.ts';
import { sealStream, StreamDecoder } from './stream.ts';
import type { Effect } from './turn.ts';

/** Limit of open streams from other nodes. */
const inboundStreamsMax = 128;
/**
 * Limit of the bytes of incomplete messages on all these streams together. A push/pull of a thousand members has a third of a megabyte.
 */
const inboundBytesMax = 64 * mib;

/** A stream, and the timer that closes it. */
interface TimedStream {
  readonly stream: NetworkStream;
  readonly timer: Timer;
}

export interface GossipStreamsOptions {
  readonly ports: { readonly clock: Clock; readonly network: Network; readonly log: Log };
  readonly keyring: Keyring | undefined;
  readonly counters: Pick<GossipCounters, 'streamsOpened' | 'streamsAccepted' | 'streamsRefused' | 'streamBytesSent'>;
  /** A stream from another node is closed after this time. */
  readonly inboundMsMax: number;
  /** Called with the message on a stream from another node. `reply` answers it. */
  readonly onRequest: (stream: number, message: StreamMessage) => void;
  /** After `open`, either `onAnswer` or `onFailure` is called once. */
  readonly onAnswer: (exchange: number, message: StreamMessage) => void;
  readonly onFailure: (exchange: number, reason: string) => void;
  /** Called if the message on a stream from another node could not be read. */
  readonly onRefused: (error: unknown, from: NetworkAddress) => void;
}

export class GossipStreams {
  readonly #options: GossipStreamsOptions;
  readonly #outbound = new Map<number, TimedStream>();
  readonly #inbound = new Map<number, TimedStream & { readonly decoder: StreamDecoder }>();
  #inboundBytes = 0;
  #lastStream = 0;
  #isClosed = false;

  constructor(options: GossipStreamsOptions) {
    this.#options = options;
  }

  /** Handles a stream that another node opened. */
  accept(stream: NetworkStream, from: NetworkAddress): StreamHandlers {
    if (this.#isClosed || this.#inbound.size >= inboundStreamsMax) {
      this.#options.counters.streamsRefused++;
      return refuseStream(stream);
    }
    this.#options.counters.streamsAccepted++;
    const id = ++this.#lastStream;
    let heldBytes = 0;
    const hold = (bytesCount: number): void => {
      heldBytes += bytesCount;
      this.#inboundBytes += bytesCount;
      if (this.#inboundBytes > inboundBytesMax) {
        throw new TimbalaError(
          'GOSSIP_TOO_LARGE',
          'the open streams have too many bytes together; this one was closed',
        );
      }
    };
    const release = (): void => {
      this.#inboundBytes -= heldBytes;
      heldBytes = 0;
    };
    const end = (): void => {
      release();
      this.#inbound.get(id)?.timer.cancel();
      this.#inbound.delete(id);
    };
    const close = (): void => {
      end();
      stream.close();
    };
    const timer = this.#options.ports.clock.setTimer(this.#options.inboundMsMax, close);
    const decoder = new StreamDecoder(this.#options.keyring);
    this.#inbound.set(id, { stream, timer, decoder });
    return {
      onBytes: (bytes) => {
        if (!this.#inbound.has(id)) return;
        try {
          hold(bytes.length);
          const message = decoder.push(bytes);
          if (!message) return;
          release();
          this.#options.onRequest(id, message);
        } catch (error) {
          reportIfBug(error);
          this.#options.counters.streamsRefused++;
          this.#options.onRefused(error, from);
          this.#options.ports.log.debug('stream-refused', { from: addressText(from), error: errorMessage(error) });
          close();
        }
      },
      onEnd: end,
    };
  }

  /** Answers on a stream from another node, and closes it. */
  reply(id: number, message: Uint8Array): void {
    const inbound = this.#inbound.get(id);
    if (!inbound) return;
    this.#inbound.delete(id);
    inbound.timer.cancel();
    this.#write(inbound.stream, message, inbound.decoder.replyKeyring);
    inbound.stream.close();
  }

  open(effect: Extract<Effect, { kind: 'open' }>): void {
    this.#open(effect, this.#options.keyring);
  }

  #open(effect: Extract<Effect, { kind: 'open' }>, keyring: Keyring | undefined): void {
    const { exchange, to, message, timeoutMs } = effect;
    this.#options.counters.streamsOpened++;
    const decoder = new StreamDecoder(keyring);
    /** Ends the exchange. Returns false if it has already ended. */
    const finish = (): boolean => {
      const outbound = this.#outbound.get(exchange);
      if (!outbound) return false;
      this.#outbound.delete(exchange);
      outbound.timer.cancel();
      outbound.stream.close();
      return true;
    };
    const fail = (reason: string): void => {
      if (finish()) this.#options.onFailure(exchange, reason);
    };
    const stream = this.#options.ports.network.connect(to, {
      onBytes: (bytes) => {
        if (!this.#outbound.has(exchange)) return;
        try {
          const answer = decoder.push(bytes);
          if (answer && finish()) this.#options.onAnswer(exchange, answer);
        } catch (error) {
          reportIfBug(error);
          this.#options.counters.streamsRefused++;
          fail(errorMessage(error));
        }
      },
      onEnd: (error) => {
        // A node without the key closes the stream.
        if (!keyring?.allowsPlain) fail(error?.message ?? 'the stream was closed without a response');
        else if (finish()) this.#open(effect, undefined);
      },
    });
    const timer = this.#options.ports.clock.setTimer(timeoutMs, () =>
      fail(`no response within ${Math.round(timeoutMs)} ms`),
    );
    this.#outbound.set(exchange, { stream, timer });
    this.#write(stream, message, keyring);
  }

  #write(stream: NetworkStream, message: Uint8Array, keyring: Keyring | undefined): void {
    const sealed = sealStream(message, keyring);
    this.#options.counters.streamBytesSent += sealed.length;
    stream.write(sealed);
  }

  /** Closes all streams. No callback is called afterwards. */
  close(): void {
    this.#isClosed = true;
    for (const { stream, timer } of [...this.#outbound.values(), ...this.#inbound.values()]) {
      timer.cancel();
      stream.close();
    }
  }
}

export function refuseStream(stream: NetworkStream): StreamHandlers {
  stream.close();
  return { onBytes: () => {}, onEnd: () => {} };
}
