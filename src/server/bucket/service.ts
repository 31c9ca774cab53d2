// The node's connection to its bucket. It makes the requests of storage's threads, counts them, and knows whether the bucket is away.
//
// A thread that reads values is blocked meanwhile, and has other work. So a read waits only a few seconds for a sign of life. After that
// the bucket is *away*: reads fail at once, until a probe is answered.
import type { SettingsPage, ShownBucket } from '../../api/index.ts';
import {
  hasCode,
  reportIfBug,
  RpcPeer,
  secondMs,
  type Served,
  textUnder,
  TimbalaError,
  Transferred,
} from '../../base/index.ts';
import {
  type Channel,
  type Clock,
  isBucketUrl,
  type Log,
  type ObjectRange,
  type ObjectStore,
  type OpenObjectStore,
  type StoredObject,
  type Timer,
  type Workers,
} from '../../ports/index.ts';
import type { BucketSettings, KeyedRange, MovesStatus } from '../../storage/index.ts';
import type { FeatureProblems, FileInForce, ListeningNode, NodeFeature, NodeView } from '../common/feature.ts';
import type { MetricFamily } from '../common/metric-registry.ts';
import type { NodeRoute } from '../common/route.ts';
import { answerStates, answerViews, type BucketHandlers } from '../storage/bucket-protocol.ts';
import { bucketFamilies } from './metrics.ts';
import { bucketRoutes, type BucketUser } from './routes.ts';
import type { BucketSection } from './section.ts';
import { type BucketConnection, bucketProblems, shownBucket } from './status.ts';

export interface BucketServicePorts {
  readonly clock: Clock;
  readonly log: Log;
  readonly openObjects: OpenObjectStore;
}

/** The roles that read values of parts. */
const roles = new Set(['compactor', 'writer', 'query', 'replica', 'pieces', 'shares', 'piece-helper']);
export const silenceMsMax = 5 * secondMs;
const noBucket = 'this node has no bucket; give it the section timbala.bucket of --config-file';

export class BucketService implements NodeFeature<BucketSection | undefined> {
  readonly #ports: BucketServicePorts;
  readonly #requests = { get: 0, put: 0, list: 0, remove: 0, failed: 0, readBytes: 0, writtenBytes: 0 };
  readonly #user: () => BucketUser;
  #section: BucketSection | undefined;
  #store: ObjectStore | undefined;
  /** `range`: the last one that was asked for. The probe reads it, so one bad object does not keep all others away. */
  #away: { readonly reason: string; range: KeyedRange; probe: Timer } | undefined;
  #tell: (() => void) | undefined;

  /** The threads of storage need this service to start, so `user` is called only later. */
  constructor(ports: BucketServicePorts, user: () => BucketUser) {
    this.#user = user;
    this.#ports = ports;
  }

  /** The same workers, of which those that read parts get a channel `bucket`. */
  serving(workers: Workers): Workers {
    return {
      createChannel: () => workers.createChannel(),
      spawn: (role, start, channels) => {
        if (!roles.has(role)) return workers.spawn(role, start, channels);
        const [own, bucket] = workers.createChannel();
        this.#serve(own);
        return workers.spawn(role, start, { ...channels, bucket });
      },
    };
  }

  /** Sends no request. If a bucket is in use, a mistake in the new settings is thrown, and that bucket stays. */
  async apply(section: BucketSection | undefined): Promise<void> {
    if (JSON.stringify(section) === JSON.stringify(this.#section)) return;
    // At a start, even keys that can't be had must not keep the node from taking writes.
    this.#store = section && this.#store && (await this.#ports.openObjects(section.place, 'write'));
    this.#section = section;
    this.close();
    this.#tell?.();
  }

  /** Tells the compactor the settings, now and after each change. */
  start({ name: node }: Pick<ListeningNode, 'name'>): void {
    const settingsOf = ({ afterMs, place: { url } }: BucketSection): BucketSettings => ({
      afterMs,
      node,
      ...(!isBucketUrl(url) && { directory: url }),
    });
    this.#tell = () => this.#user().compactor.notify('setBucket', this.#section && settingsOf(this.#section));
    this.#tell();
  }

  /** Storage reads from the bucket until `close`. */
  stop(): void {}

  routes(): NodeRoute[] {
    return bucketRoutes(this.#user());
  }

  metrics({ storage }: NodeView): MetricFamily[] {
    return storage?.bucket ? bucketFamilies(storage.bucket) : [];
  }

  problems({ storage }: NodeView): FeatureProblems {
    return { problems: bucketProblems(storage?.bucket) };
  }

  async shownSettings(file: FileInForce): Promise<Partial<SettingsPage>> {
    return { bucket: (await import('./section.ts')).bucketGroup(file, this.#section) };
  }

  /** For the page Storage. */
  shown(moves: MovesStatus): ShownBucket | null {
    return shownBucket(this.status(), moves, this.#ports.clock.nowMs());
  }

  status(): BucketConnection {
    const place = this.#section && (this.#store?.place ?? '');
    return {
      place,
      afterMs: this.#section?.afterMs,
      awayReason: this.#away?.reason ?? '',
      requests: { ...this.#requests },
    };
  }

  close(): void {
    this.#away?.probe.cancel();
    this.#away = undefined;
  }

  #serve(channel: Channel): void {
    const handlers: Served<BucketHandlers> = {
      put: async ({ key, bytes }) => {
        await this.#request('put', (store) => store.put(key, bytes));
        this.#requests.writtenBytes += bytes.length;
      },
      get: async ({ key, range }) => {
        const bytes = await this.#get(key, range);
        // A small buffer of Node may be part of a pool.
        return new Transferred(bytes, bytes.length === bytes.buffer.byteLength ? [bytes.buffer] : []);
      },
      list: (prefix) => this.#request<StoredObject[]>('list', (store) => Array.fromAsync(store.list(prefix))),
      remove: (key) => this.#request('remove', (store) => store.remove(key)),
      fill: ({ ranges, answer }) => void this.#fill(ranges, answer),
    };
    void new RpcPeer(channel, handlers);
  }

  async #request<Result>(
    kind: 'get' | 'put' | 'list' | 'remove',
    ask: (store: ObjectStore) => Promise<Result>,
  ): Promise<Result> {
    const section = this.#section;
    if (!section) throw new TimbalaError('BUCKET_UNAVAILABLE', noBucket);
    this.#requests[kind]++;
    try {
      const store = this.#store ?? (await this.#ports.openObjects(section.place, 'write'));
      if (section === this.#section) this.#store = store;
      return await ask(store);
    } catch (error) {
      if (!hasCode(error, 'OBJECT_NOT_FOUND')) this.#requests.failed++;
      throw error;
    }
  }

  async #get(key: string, range: ObjectRange | undefined): Promise<Uint8Array> {
    const bytes = await this.#request('get', (store) => store.get(key, range));
    this.#requests.readBytes += bytes.length;
    return bytes;
  }

  async #fill(ranges: readonly KeyedRange[], answer: SharedArrayBuffer): Promise<void> {
    const { state, lengths, bytes } = answerViews(answer);
    let outcome: number = answerStates.filled;
    try {
      const results = await this.#getAll(ranges);
      let at = 0;
      for (const [index, { sizeBytes }] of ranges.entries()) {
        const result = results[index]?.subarray(0, sizeBytes) ?? [];
        bytes.set(result, at);
        lengths[index] = result.length;
        at += sizeBytes;
      }
    } catch (error) {
      reportIfBug(error);
      outcome = hasCode(error, 'OBJECT_NOT_FOUND') ? answerStates.notFound : answerStates.failed;
      const reason = Buffer.from(textUnder(error, 'BUCKET_UNAVAILABLE', 'OBJECT_NOT_FOUND'));
      bytes.set(reason);
      lengths[0] = reason.length;
    }
    Atomics.store(state, 0, outcome);
    Atomics.notify(state, 0);
  }

  /** Throws if the first range can't be read. Others may be missing in the result. */
  async #getAll(ranges: readonly KeyedRange[]): Promise<readonly (Uint8Array | undefined)[]> {
    const section = this.#section;
    const first = ranges[0] as KeyedRange;
    if (this.#away) {
      this.#away.range = first;
      throw new TimbalaError('BUCKET_UNAVAILABLE', this.#away.reason);
    }
    const results: Uint8Array[] = [];
    let failure: unknown = new TimbalaError(
      'BUCKET_UNAVAILABLE',
      `it has not responded for ${silenceMsMax / secondMs} s`,
    );
    const { promise: ended, resolve: end } = Promise.withResolvers<void>();
    let openCount = ranges.length;
    let silence = this.#ports.clock.setTimer(silenceMsMax, end);
    for (const [index, { key, ...range }] of ranges.entries()) {
      const take = (result: Uint8Array): void => void (results[index] = result);
      const fail = (error: unknown): void => {
        reportIfBug(error);
        if (index > 0) return;
        failure = error;
        end();
      };
      void this.#get(key, range)
        .then(take, fail)
        .finally(() => {
          silence.cancel();
          if (--openCount === 0) end();
          else silence = this.#ports.clock.setTimer(silenceMsMax, end);
        });
    }
    await ended;
    if (results[0]) return results;
    if (section && section === this.#section && !hasCode(failure, 'OBJECT_NOT_FOUND')) this.#noteAway(failure, first);
    throw failure;
  }

  #noteAway(failure: unknown, range: KeyedRange): void {
    if (this.#away) return;
    const { clock, log } = this.#ports;
    const probe = async (): Promise<void> => {
      // The next probe does not wait for this one, whose attempts may hang for minutes.
      away.probe = clock.setTimer(silenceMsMax, () => void probe());
      const error = await this.#get(away.range.key, away.range).then(
        () => undefined,
        (found: unknown) => reportIfBug(found) ?? found,
      );
      if (this.#away !== away || (error !== undefined && !hasCode(error, 'OBJECT_NOT_FOUND'))) return;
      away.probe.cancel();
      this.#away = undefined;
      log.info('bucket-back');
    };
    const reason = textUnder(failure, 'BUCKET_UNAVAILABLE');
    const away = { reason, range, probe: clock.setTimer(0, () => void probe()) };
    this.#away = away;
    log.warn('bucket-away', { reason });
  }
}
