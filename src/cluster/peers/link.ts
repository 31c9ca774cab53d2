// The route to one peer for one class of messages. It dials when there is something to send, and again after a connection has
// ended, but no sooner than a back-off with jitter allows. Meanwhile requests fail at once, so that a coordinator can use other
// nodes.
import { errorMessage, reportIfBug, secondMs, TimbalaError } from '../../base/index.ts';
import { type Network, type NetworkAddress, type Random, StartGrace } from '../../ports/index.ts';
import type { PeerFailure } from '../../wire/index.ts';
import type { NodeName, PeerFrame, ReceivedFrame } from '../contracts.ts';
import type { ConnectionClass } from './classes.ts';
import { closedCode, type ConnectionOptions, PeerConnection } from './connection.ts';
import { type Obstacle, obstacleAfter, versionRemedy } from './obstacle.ts';

/** The back-off doubles with each failure in a row. The node waits between 0.5 and 1.5 times as long, at random. */
const backoffMsMin = 50;
const backoffMsMax = 5 * secondMs;
/** If a connection was open for less than this, it counts as a failure, because the next one may fail for the same reason. */
const livedMsMin = 5 * secondMs;

export interface LinkOptions extends Omit<ConnectionOptions, 'dialed' | 'onOpen' | 'onEnded'> {
  readonly network: Network;
  readonly random: Random;
  readonly node: NodeName;
  readonly connectionClass: ConnectionClass;
}

export interface LinkState {
  readonly node: NodeName;
  readonly connectionClass: ConnectionClass;
  readonly isOpen: boolean;
  readonly queuedBytes: number;
  readonly creditBytes: number;
  readonly requestsWaiting: number;
  /** Why the last connection ended; undefined before the first did. */
  readonly lastError: string | undefined;
}

export class PeerLink {
  /** What the last attempt to connect has met. */
  obstacle: Obstacle | undefined;
  readonly #options: LinkOptions;
  #address: string;
  #connection: PeerConnection | undefined;
  #openedMs: number | undefined;
  #failures = 0;
  #dialsCount = 0;
  /** The earliest time of the next attempt to connect, by the monotonic clock. */
  #retryMs = Number.NEGATIVE_INFINITY;
  #lastError: TimbalaError | undefined;
  /** Undefined unless the last attempt to connect has failed. */
  #absence: StartGrace | undefined;

  constructor(options: LinkOptions, address: string) {
    this.#options = options;
    this.#address = address;
  }

  get state(): LinkState {
    const { node, connectionClass } = this.#options;
    const load = this.#connection?.load ?? { queuedBytes: 0, creditBytes: 0, requestsWaiting: 0 };
    const isOpen = this.#connection?.isOpen ?? false;
    return { node, connectionClass, isOpen, ...load, lastError: this.#lastError?.message };
  }

  request(frame: PeerFrame, patienceMs: number, signal: AbortSignal | undefined): Promise<ReceivedFrame> {
    if (!this.#connection) {
      const waitMs = this.#retryMs - this.#options.clock.monotonicMs();
      if (waitMs > 0) return this.#unreachable(`tried again in ${Math.ceil(waitMs)} ms`);
    }
    const connection = (this.#connection ??= this.#dial());
    // A `hello` shows whether the peer responds again. A write waits for its quorum anyway, and may need this peer.
    const { node, pulseOf } = this.#options;
    const isPatient = frame.kind === 'hello' || frame.kind === 'write';
    if (!isPatient && pulseOf(node).isMute) return this.#unreachable('it has not responded to a request');
    if (!connection.isHopeful) return this.#unreachable('gossip finds it dead');
    return connection.request(frame, patienceMs, signal);
  }

  #unreachable(text: string): Promise<never> {
    const { node, connectionClass, countersOf } = this.#options;
    countersOf(connectionClass).requestsUnreachable++;
    return Promise.reject(new TimbalaError('PEER_UNREACHABLE', `${node}: ${text}`, { cause: this.#lastError }));
  }

  /** The next request connects to the new address. Requests in progress at the old one fail. */
  setAddress(address: string): void {
    if (address === this.#address) return;
    this.#address = address;
    this.close('the node has another address');
    this.retryNow();
  }

  /** Ends the back-off, because the peer is known to respond. */
  retryNow(): void {
    this.#failures = 0;
    this.#retryMs = Number.NEGATIVE_INFINITY;
  }

  close(text: string): void {
    this.#connection?.close({ code: closedCode, text });
  }

  #dial(): PeerConnection {
    const { node, connectionClass } = this.#options;
    this.#openedMs = undefined;
    const connection = new PeerConnection({
      ...this.#options,
      // Until a node is in a cluster, it knows only addresses, and accepts any node that answers there.
      dialed: { node, isNameKnown: node !== this.#address, connectionClass },
      onOpen: () => this.#onOpen(),
      onEnded: (error, cause) => this.#onEnded(error, cause),
    });
    void this.#connect(connection, this.#address);
    return connection;
  }

  async #connect(connection: PeerConnection, address: string): Promise<void> {
    const { network } = this.#options;
    // An error must not end the connection before `#dial` has returned it: the link would keep the ended connection.
    await Promise.resolve();
    try {
      const { host, port } = parseAddress(address);
      const found = await network.resolve(host);
      const chosen = found[this.#dialsCount++ % found.length];
      if (chosen === undefined) throw new TimbalaError('NETWORK_NAME_UNKNOWN', `${host} has no address`);
      connection.start(network.connect({ host: chosen, port }, connection));
    } catch (error) {
      reportIfBug(error);
      connection.onEnd(error instanceof Error ? error : new Error(errorMessage(error)));
    }
  }

  #onOpen(): void {
    const { clock, log, node, connectionClass } = this.#options;
    this.#openedMs = clock.monotonicMs();
    this.obstacle = undefined;
    this.#absence = undefined;
    log.info('peer-connected', { node, connectionClass, address: this.#address });
  }

  #onEnded(error: TimbalaError, cause: PeerFailure): void {
    const { log, node, connectionClass } = this.#options;
    this.obstacle = obstacleAfter(cause, this.#openedMs !== undefined);
    const level = this.#levelOfEnd(cause);
    const remedy = this.obstacle?.kind === 'version' && { remedy: versionRemedy };
    if (level)
      log[level]('peer-disconnected', {
        node,
        connectionClass,
        address: this.#address,
        error: error.message,
        ...remedy,
      });
    const nowMs = this.#options.clock.monotonicMs();
    this.#connection = undefined;
    this.#lastError = error;
    const hasLived = this.#openedMs !== undefined && nowMs - this.#openedMs >= livedMsMin;
    this.#failures = hasLived ? 0 : this.#failures + 1;
    const backoffMs = hasLived ? 0 : Math.min(backoffMsMax, backoffMsMin * 2 ** (this.#failures - 1));
    this.#retryMs = nowMs + backoffMs * (0.5 + this.#options.random.float());
  }

  /** Undefined: no line. Not every attempt is logged, because a peer may be down for days. */
  #levelOfEnd(cause: PeerFailure): 'info' | 'warn' | undefined {
    const usual = cause.code === closedCode ? 'info' : 'warn';
    if (this.#openedMs !== undefined) return usual;
    const absence = (this.#absence ??= new StartGrace(this.#options.clock));
    const mayBeStarting =
      this.obstacle !== undefined && !['certificate', 'key', 'version'].includes(this.obstacle.kind);
    return absence.newLevel(mayBeStarting ? absence.level : usual);
  }
}

/** Parses `host:port`, with an IPv6 address in brackets. Throws PEER_ADDRESS. */
export function parseAddress(text: string): NetworkAddress {
  const match = /^(?:\[([0-9a-fA-F:.]+)\]|([^:[\]\s]+)):(\d{1,5})$/.exec(text);
  const host = match?.[1] ?? match?.[2];
  const port = Number(match?.[3]);
  if (host === undefined || !(port > 0 && port < 65_536)) {
    throw new TimbalaError('PEER_ADDRESS', `${JSON.stringify(text)} is not an address; expected HOST:PORT`);
  }
  return { host, port };
}
