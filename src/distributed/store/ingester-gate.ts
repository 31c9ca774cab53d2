// Limits the memory of samples from other nodes that wait for the disk. If the disk is slower than the senders, the
// node refuses their requests with LANE_BUSY (STORE_BUSY in the protocols), and stores nothing of them. Copies between
// nodes are refused earlier than writes of clients.
import { mib, TimbalaError } from '../../base/index.ts';
import type { ReplicaIngester } from './replica-store.ts';

/** Payloads of peers that may wait for the disk. Copies between nodes may use half of it. */
export const peerAppendBytesMax = 64 * mib;

export class IngesterGate {
  readonly ingester: ReplicaIngester;
  #waitingBytes = 0;
  #refusedCount = 0;

  constructor(ingester: ReplicaIngester) {
    const appendReceived: ReplicaIngester['appendReceived'] = async (samples, origin) => {
      const bytesMax = origin === 'copied' ? peerAppendBytesMax / 2 : peerAppendBytesMax;
      const { length } = samples.bytes;
      // A payload larger than the limit is accepted if nothing else waits.
      if (this.#waitingBytes > 0 && this.#waitingBytes + length > bytesMax) {
        this.#refusedCount++;
        const text = `${this.#waitingBytes} bytes from other nodes are waiting for the disk; retry later`;
        throw new TimbalaError('LANE_BUSY', text);
      }
      this.#waitingBytes += length;
      try {
        return await ingester.appendReceived(samples, origin);
      } finally {
        this.#waitingBytes -= length;
      }
    };
    this.ingester = { ...ingester, appendReceived };
  }

  /** Bytes of payloads that are being appended. */
  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  get refusedCount(): number {
    return this.#refusedCount;
  }

  get isOverHalf(): boolean {
    return this.#waitingBytes > peerAppendBytesMax / 2;
  }
}
