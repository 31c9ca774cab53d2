// The queue of writes between HTTP and storage: it limits the memory of waiting bodies, and owns the shared buffers
// that hold them. If a refusal names an option, the queue adds where this node has it from.
import type { WriteBody, WriteQueue, WriteResult } from '../../api/index.ts';
import { type Span, TimbalaError } from '../../base/index.ts';
import { type Clock, sleep } from '../../ports/index.ts';
import type { PastSamples, WriteRejection } from '../../storage/index.ts';
import { BodyBuffers } from './body-buffers.ts';
import { BodyRoom } from '../common/body-room.ts';
import { writeQueueBytesMax } from '../common/bounds.ts';
import { type SettingOrigins, withSettingNotes } from '../common/setting-notes.ts';

const pauseMs = 250;
/** A tenant alone can fill half of the room. */
const shareFactors = [1];

/** Without a sender, a target could pass its series off as the node's own, which no limit refuses. */
export const scrapeSender = { user: '', address: 'scraping' };

/** Whether the node has made the samples itself: by a scrape, or by a rule, whose results have no sender. */
export const isOwn = (sender: WriteBody['sender']): boolean => !sender || sender.address === scrapeSender.address;

export abstract class BodyQueue implements WriteQueue {
  readonly #buffers = new BodyBuffers();
  /** Memory of bodies that are being read or wait for their answer. */
  readonly room: BodyRoom;
  /** Gets what senders and scrapes have written to the past. */
  onPast: (body: WriteBody, past: PastSamples) => void = () => {};

  readonly #clock: Clock;
  readonly #settings: SettingOrigins;

  constructor(clock: Clock, settings: SettingOrigins) {
    this.#clock = clock;
    this.#settings = settings;
    this.room = new BodyRoom(clock, writeQueueBytesMax, shareFactors, queueFull);
  }

  protected abstract store(body: WriteBody, span?: Span): Promise<WriteResult>;

  async write(body: WriteBody, span?: Span): Promise<WriteResult> {
    const result = await this.store(body, span);
    const noted = (text: string): string => withSettingNotes(text, this.#settings);
    if ('errorCode' in result) {
      const { what, remedy } = result.fields;
      return { ...result, fields: { ...result.fields, what: noted(what), remedy: remedy && noted(remedy) } };
    }
    const { outcome } = result;
    if (outcome.age?.past) this.onPast(body, outcome.age.past);
    if (outcome.rejections.length === 0) return result;
    const rejections = outcome.rejections.map((each) => ({ ...each, text: noted(each.text) }));
    return { outcome: { ...outcome, rejections } };
  }

  /** Stores a body of remote write that the node has made itself. Resolves to the reason if samples were refused. */
  async append(body: Uint8Array, tenant?: string): Promise<string | undefined> {
    const first = (await this.appendFor(undefined, body, tenant)).find(({ reason }) => reason !== 'DROPPED');
    return first && `${first.reason}: ${first.text}`;
  }

  /** The same for samples that came from outside, with all rejections. */
  async appendFor(sender: WriteBody['sender'], body: Uint8Array, tenant?: string): Promise<readonly WriteRejection[]> {
    const held = this.room.enterOwn(body.length);
    const buffer = this.takeBuffer(body.length);
    try {
      new Uint8Array(buffer).set(body);
      const result = await this.write({ buffer, lengthBytes: body.length, tenant, sender });
      if ('errorCode' in result) throw new TimbalaError(result.errorCode, result.fields);
      return result.outcome.rejections;
    } finally {
      this.giveBuffer(buffer);
      held.release();
    }
  }

  pause(): Promise<void> {
    return sleep(this.#clock, pauseMs);
  }

  takeBuffer(lengthBytes: number): SharedArrayBuffer {
    return this.#buffers.take(lengthBytes);
  }

  giveBuffer(buffer: SharedArrayBuffer): void {
    this.#buffers.give(buffer);
  }
}

function queueFull(): TimbalaError {
  return new TimbalaError('WRITE_QUEUE_FULL', 'too many writes are waiting for the disk; send again');
}
