// The buckets and folders of a life, and the clients through which processes reach them.
import { TimbalaError } from '../../src/base/index.ts';
import type { Clock, ObjectRange, ObjectStore, OpenObjectStore } from '../../src/ports/index.ts';
import { SimObjectStore } from '../../sim/object-store.ts';

type Objects = SimObjectStore['objects'];

export class Place {
  readonly url: string;
  objects: Objects = new Map();
  isAway = false;
  /** Objects that are missing for a while. */
  readonly withheld: Objects = new Map();
  /** While the place is not mounted: its objects. `objects` is then what lies below the mount point. */
  unmounted: Objects | undefined;
  /** Hears of each object before it is written. */
  onPut: (key: string, writer: unknown) => void = () => undefined;

  constructor(url: string) {
    this.url = url;
  }
}

export interface ObjectsClientOptions {
  readonly places: ReadonlyMap<string, Place>;
  /** The clock of the servers. */
  readonly clock: Clock;
  /** For `onPut`. */
  readonly writer: unknown;
  /** Runs before and after each request, and may delay it for ever. */
  readonly onRequest: () => Promise<void> | void;
}

/** What one process sees of the places. An unknown one is a folder in its container, and ends with it. */
export class ObjectsClient {
  readonly #options: ObjectsClientOptions;
  readonly #folders = new Map<string, Place>();
  #reads: (Uint8Array | Error)[] | undefined;

  constructor(options: ObjectsClientOptions) {
    this.#options = options;
  }

  readonly open: OpenObjectStore = async ({ url }, use) => {
    const place = this.#options.places.get(url) ?? this.#folders.get(url);
    if (place) return this.#storeOf(place);
    if (use === 'read') throw new TimbalaError('OBJECTS_MISSING', `there is no directory ${url}`);
    const made = new Place(url);
    this.#folders.set(url, made);
    return this.#storeOf(made);
  };

  /** The results of the reads that `call` begins before it returns. */
  readsOf(call: () => void): (Uint8Array | Error)[] {
    const reads = (this.#reads = []);
    call();
    this.#reads = undefined;
    return reads;
  }

  #storeOf(place: Place): ObjectStore {
    const { clock, writer, onRequest } = this.#options;
    const away = (): Error => new TimbalaError('OBJECTS_FAILED', `${place.url} answers 503`);
    const server = (): SimObjectStore => {
      const store = new SimObjectStore(clock, place.objects);
      store.onOperation = async ({ kind, key, when }) => {
        await onRequest();
        if (place.isAway) throw away();
        if (kind === 'put' && when === 'before') place.onPut(key, writer);
      };
      return store;
    };
    const readNow = (key: string, range: ObjectRange | undefined): Uint8Array | Error =>
      (place.isAway && away()) ||
      (place.objects.get(key)?.bytes.subarray(range?.offset, range && range.offset + range.sizeBytes) ??
        new TimbalaError('OBJECT_NOT_FOUND', `${place.url}/${key} does not exist`));
    return {
      place: place.url,
      put: (key, bytes) => server().put(key, bytes),
      list: (prefix) => server().list(prefix),
      remove: (key) => server().remove(key),
      get: (key, range) => {
        this.#reads?.push(readNow(key, range));
        return server().get(key, range);
      },
    };
  }
}
