// Sends writes to the ingester of a single node. All bodies that arrive within one tick go in one message, because a
// message costs tens of microseconds, however much it holds.
import type { WriteBody, WriteResult } from '../../api/index.ts';
import type { RpcPeer } from '../../base/index.ts';
import type { Clock } from '../../ports/index.ts';
import { BodyQueue } from './body-queue.ts';
import type { SettingOrigins } from '../common/setting-notes.ts';
import type { IngesterHandlers } from '../storage/ingester-protocol.ts';
import { packBody, type ResultMessage, unpackResult } from '../storage/write-messages.ts';

interface WaitingWrite {
  readonly body: WriteBody;
  resolve(result: WriteResult): void;
  reject(error: unknown): void;
}

export class IngesterClient extends BodyQueue {
  readonly #peer: RpcPeer<IngesterHandlers>;
  readonly #clock: Clock;
  #waiting: WaitingWrite[] = [];

  constructor(peer: RpcPeer<IngesterHandlers>, clock: Clock, settings: SettingOrigins) {
    super(clock, settings);
    this.#peer = peer;
    this.#clock = clock;
  }

  protected store(body: WriteBody): Promise<WriteResult> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ body, resolve, reject });
      // A timer of 0 ms fires after all sockets that are readable now.
      if (this.#waiting.length === 1) this.#clock.setTimer(0, () => void this.#post());
    });
  }

  async #post(): Promise<void> {
    const writes = this.#waiting;
    this.#waiting = [];
    try {
      const results = await this.#peer.call(
        'write',
        writes.map(({ body }) => packBody(body)),
      );
      for (const [index, write] of writes.entries()) write.resolve(unpackResult(results[index] as ResultMessage));
    } catch (error) {
      for (const write of writes) write.reject(error);
    }
  }
}
