// The bucket of one node's storage, over simulated objects. Tests choose what goes wrong with each request.
import { secondMs, TimbalaError } from '../src/base/index.ts';
import type { Clock } from '../src/ports/index.ts';
import type { BucketPort, KeyedRange } from '../src/storage/index.ts';
import { type ObjectOperation, SimObjectStore } from './object-store.ts';

/**
 * `answer-lost`: the request fails after it had its effect. `forgets`: a write is confirmed and not kept. `half`: a read returns the first
 * half, or a write keeps it. `garbled`: a read has one wrong bit.
 */
export const bucketFaults = ['slow', 'fails', 'answer-lost', 'forgets', 'half', 'garbled'] as const;
export type BucketFault = (typeof bucketFaults)[number];
export type BucketRequest = Pick<ObjectOperation, 'kind' | 'key'>;

const failure = (): TimbalaError => new TimbalaError('OBJECTS_FAILED', 'the simulated bucket has failed');

function spoiled(bytes: Uint8Array, fault: BucketFault | undefined): Uint8Array {
  if (fault === 'half') return bytes.slice(0, bytes.length >> 1);
  return fault === 'garbled' ? bytes.map((byte, at) => (at === bytes.length >> 1 ? byte ^ 1 : byte)) : bytes;
}

export class SimBucket implements BucketPort {
  readonly requests: BucketRequest[] = [];
  readBytes = 0;
  faultOf: (request: BucketRequest) => BucketFault | undefined = () => undefined;
  readonly #store: SimObjectStore;
  readonly #clock: Clock;

  /** With the `stored` of another, it is a second client of that bucket. */
  constructor(clock: Clock, stored?: SimObjectStore['objects']) {
    this.#clock = clock;
    this.#store = new SimObjectStore(clock, stored);
  }

  get stored(): SimObjectStore['objects'] {
    return this.#store.objects;
  }

  readonly objects: BucketPort['objects'] = {
    put: (key, bytes) =>
      this.#run({ kind: 'put', key }, async (fault) => {
        if (fault !== 'forgets') await this.#store.put(key, fault === 'half' ? spoiled(bytes, fault) : bytes);
      }),
    get: (key, range) =>
      this.#run({ kind: 'get', key }, async (fault) =>
        this.#counted(spoiled(await this.#store.get(key, range), fault)),
      ),
    list: (prefix) => this.#list(prefix),
    remove: (key) => this.#run({ kind: 'remove', key }, () => this.#store.remove(key)),
  };

  async *#list(key: string): ReturnType<SimObjectStore['list']> {
    yield* await this.#run({ kind: 'list', key }, () => Array.fromAsync(this.#store.list(key)));
  }

  async #run<Result>(
    request: BucketRequest,
    operate: (fault: BucketFault | undefined) => Promise<Result>,
  ): Promise<Result> {
    this.requests.push(request);
    const fault = this.faultOf(request);
    if (fault === 'slow') await new Promise<void>((resolve) => this.#clock.setTimer(40 * secondMs, resolve));
    if (fault === 'fails') throw failure();
    const result = await operate(fault);
    if (fault === 'answer-lost') throw failure();
    return result;
  }

  /** A slow request fails here, as it does in a node that waits no longer. */
  getNow(ranges: readonly KeyedRange[]): Uint8Array[] {
    return ranges.map(({ key, offset, sizeBytes }, index) => {
      const request = { kind: 'get', key } as const;
      this.requests.push(request);
      const fault = this.faultOf(request);
      const hasFailed = fault === 'slow' || fault === 'fails' || fault === 'answer-lost';
      const found = hasFailed ? undefined : this.stored.get(key);
      if (found) return this.#counted(spoiled(found.bytes.slice(offset, offset + sizeBytes), fault));
      if (index > 0) return new Uint8Array();
      throw new TimbalaError(hasFailed ? 'BUCKET_UNAVAILABLE' : 'OBJECT_NOT_FOUND', key);
    });
  }

  #counted(bytes: Uint8Array): Uint8Array {
    this.readBytes += bytes.length;
    return bytes;
  }
}
