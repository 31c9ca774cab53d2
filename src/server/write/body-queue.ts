// The queue of writes between HTTP and storage: it limits the memory of waiting bodies, and owns the shared buffers
// that hold them. `write` passes a body on.
import type { WriteBody, WriteQueue, WriteResult } from '../../api/index.ts';
import { type Span, TimbalaError } from '../../base/index.ts';
import type { Clock } from '../../ports/index.ts';
import type { WriteRejection } from '../../storage/index.ts';
import { BodyBuffers } from './body-buffers.ts';
import { BodyRoom } from '../body-room.ts';
import { writeQueueBytesMax } from '../bounds.ts';

const pauseMs = 250;

export abstract class BodyQueue implements WriteQueue {
  readonly #buffers = new BodyBuffers();
  /** Memory of bodies that are being read or wait for their answer. */
  readonly room: BodyRoom;

  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.room = new BodyRoom(clock, writeQueueBytesMax, queueFull);
  }

  abstract write(body: WriteBody, span?: Span): Promise<WriteResult>;

  /** Stores a body of remote write that the node has made itself. Resolves to the reason if samples were refused. */
  async append(body: Uint8Array, tenant?: string): Promise<string | undefined> {
    const first = (await this.appendFor(undefined, body, tenant)).find(({ reason }) => reason !== 'DROPPED');
    return first && `${first.reason}: ${first.text}`;
  }

  /** The same for samples that came from outside, with all rejections. */
  async appendFor(sender: WriteBody['sender'], body: Uint8Array, tenant?: string): Promise<readonly WriteRejection[]> {
    const held = this.room.enter(body.length);
    const buffer = this.takeBuffer(body.length);
    try {
      held.take(body.length);
      new Uint8Array(buffer).set(body);
      const result = await this.write({ buffer, lengthBytes: body.length, tenant, sender });
      if ('errorCode' in result)
        throw new TimbalaError(result.errorCode, result.errorMessage.replace(`${result.errorCode}: `, ''));
      return result.outcome.rejections;
    } finally {
      this.giveBuffer(buffer);
      held.release();
    }
  }

  pause(): Promise<void> {
    return new Promise((resolve) => this.#clock.setTimer(pauseMs, resolve));
  }

  takeBuffer(lengthBytes: number): SharedArrayBuffer {
    return this.#buffers.take(lengthBytes);
  }

  giveBuffer(buffer: SharedArrayBuffer): void {
    this.#buffers.give(buffer);
  }
}

function queueFull(): TimbalaError {
  return new TimbalaError('WRITE_QUEUE_FULL', 'too many writes wait for the disk; send again');
}
