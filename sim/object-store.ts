// An object store in memory, whose operations a test can delay and fail.
import { TimbalaError } from '../src/base/index.ts';
import {
  checkObjectKey,
  checkObjectPrefix,
  type Clock,
  type ObjectRange,
  type ObjectStore,
  type StoredObject,
} from '../src/ports/index.ts';

export interface ObjectOperation {
  readonly kind: 'put' | 'get' | 'list' | 'remove';
  readonly key: string;
  /** An error after the operation is that of an answer which was lost. */
  readonly when: 'before' | 'after';
}

/** Like a bucket, it lists in pages, between which other operations may happen. */
const pageLength = 7;

export class SimObjectStore implements ObjectStore {
  readonly place = 'sim://objects';
  readonly objects: Map<string, { bytes: Uint8Array; writtenMs: number }>;
  /** May wait, and throw. */
  onOperation: (operation: ObjectOperation) => void | Promise<void> = () => undefined;
  readonly #clock: Pick<Clock, 'nowMs'>;

  /** With the `objects` of another store, it is a second client of that store. */
  constructor(clock: Pick<Clock, 'nowMs'>, objects: SimObjectStore['objects'] = new Map()) {
    this.#clock = clock;
    this.objects = objects;
  }

  async put(key: string, bytes: Uint8Array): Promise<void> {
    await this.#run('put', key, () =>
      this.objects.set(key, { bytes: new Uint8Array(bytes), writtenMs: this.#clock.nowMs() }),
    );
  }

  async get(key: string, range?: ObjectRange): Promise<Uint8Array> {
    const found = await this.#run('get', key, () => this.objects.get(key));
    if (!found) throw new TimbalaError('OBJECT_NOT_FOUND', `${this.place}/${key} does not exist`);
    return found.bytes.slice(range?.offset, range && range.offset + range.sizeBytes);
  }

  async *list(prefix: string): AsyncGenerator<StoredObject> {
    for (let after: string | undefined = ''; after !== undefined;) {
      const page: StoredObject[] = await this.#run('list', prefix, this.#page.bind(this, prefix, after));
      yield* page;
      after = page[pageLength - 1]?.key;
    }
  }

  #page(prefix: string, after: string): StoredObject[] {
    return [...this.objects]
      .filter(([key]) => key.startsWith(prefix) && key > after)
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .slice(0, pageLength)
      .map(([key, { bytes, writtenMs }]) => ({ key, sizeBytes: bytes.length, writtenMs }));
  }

  async remove(key: string): Promise<void> {
    await this.#run('remove', key, () => this.objects.delete(key));
  }

  async #run<Result>(kind: ObjectOperation['kind'], key: string, operate: () => Result): Promise<Result> {
    (kind === 'list' ? checkObjectPrefix : checkObjectKey)(this.place, key);
    await this.onOperation({ kind, key, when: 'before' });
    const result = operate();
    await this.onOperation({ kind, key, when: 'after' });
    return result;
  }
}
