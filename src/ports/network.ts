// The network between nodes: datagrams, which may be lost, doubled or reordered, and streams. It uses callbacks instead
// of promises, so that the simulator can run thousands of nodes without a microtask between events. A handler is never
// called during the call that caused the event.

/**
 * An address to connect or bind to. `host` is an IP address, not a name. With port 0, the system chooses a port when
 * binding.
 */
export interface NetworkAddress {
  readonly host: string;
  readonly port: number;
}

export interface DatagramHandlers {
  /** The receiver owns `bytes`. */
  onDatagram(bytes: Uint8Array, from: NetworkAddress): void;
}

export interface DatagramSocket {
  readonly address: NetworkAddress;
  /** Sends a datagram without any guarantee. `bytes` must not change afterwards. */
  send(to: NetworkAddress, bytes: Uint8Array): void;
  close(): void;
}

export interface StreamHandlers {
  /** The receiver owns `bytes`. */
  onBytes(bytes: Uint8Array): void;
  /**
   * The last event of a stream. Without an error, the other side has ended it. Not called after `close`. Errors: NETWORK_REFUSED if
   * nothing listens, NETWORK_RESET if the other side has broken off, PEER_TLS, PEER_KEY, and NETWORK_FAILED.
   */
  onEnd(error?: Error): void;
}

export interface NetworkStream {
  /**
   * Why the other side's certificate does not belong to `host` (a name or an IP address). Undefined if it does, or if
   * the network uses no certificates. Only valid after the first bytes have arrived.
   */
  certificateFault(host: string): string | undefined;
  /** Sends bytes, after the stream has opened. They must not change afterwards. */
  write(bytes: Uint8Array): void;
  /** Like `write`, but the stream owns the buffer, and frees it when the bytes have been sent. */
  give(bytes: Uint8Array<ArrayBuffer>): void;
  /** Bytes that the system has not accepted yet. This grows if the other side does not read. */
  readonly unsentBytes: number;
  /**
   * The number of calls of `write` and `give` that these bytes came from. Each of them uses additional memory while it
   * waits.
   */
  readonly unsentWrites: number;
  /**
   * Sends the remaining bytes if the system accepts them soon, then closes both directions. No handler is called any
   * more.
   */
  close(): void;
  /** Like `close`, but drops the remaining bytes, for a peer that does not read them. */
  abort(): void;
}

export interface StreamListener {
  readonly address: NetworkAddress;
  /** Stops accepting new streams. Open ones continue. */
  close(): void;
}

/** PEM texts, or the paths of their files. */
export interface PeerCertificates {
  readonly key: string;
  readonly certificate: string;
  readonly authority: string;
}

/** What the other side of a stream must prove. Without keys and certificates, streams are plain. */
export interface StreamProtection {
  /** It needs one of these. The first is used to connect. */
  readonly keys: readonly Uint8Array[];
  /** It needs a certificate of the authority instead, and `certificateFault` checks the host in that. */
  readonly certificates?: PeerCertificates | undefined;
  /** With keys, and without certificates: a stream is plain if the other side lacks the key. */
  readonly allowsPlain?: boolean;
}

export interface Network {
  /**
   * Applies to further streams, and ends those of a key that is gone. After the first `listen`, only the keys and the certificates may
   * change, and neither to none. Throws PEER_TLS, and then changes nothing.
   */
  protect(protection: StreamProtection): Promise<void>;
  /** Throws NETWORK_BIND_FAILED. */
  bindDatagrams(address: NetworkAddress, handlers: DatagramHandlers): Promise<DatagramSocket>;
  /** Throws NETWORK_BIND_FAILED. `onStream` returns the handlers of a stream that was accepted. */
  listen(
    address: NetworkAddress,
    onStream: (stream: NetworkStream, from: NetworkAddress) => StreamHandlers,
  ): Promise<StreamListener>;
  /** Opens a stream. If that fails, the stream ends with an error. */
  connect(to: NetworkAddress, handlers: StreamHandlers): NetworkStream;
  /** The IP addresses of a host name, in any order. An IP address resolves to itself. Throws NETWORK_NAME_UNKNOWN. */
  resolve(host: string): Promise<string[]>;
}
