// Lists objects of Kubernetes and then watches their changes. All jobs share one watch for each kind, namespace and selector. A watch that
// fails or expires lists again, and keeps its objects until it has the whole new list.
import { isDeepStrictEqual } from 'node:util';
import * as z from 'zod';
import { errorText, mib, minuteMs, secondMs } from '../../../base/index.ts';
import { sleep } from '../../../ports/index.ts';
import { hostAndPort } from '../../../targets/index.ts';
import { JobClient, parseJson, StatusError } from '../../client.ts';
import { logInKeys, type LogInSettings } from '../../settings/index.ts';
import type { SourcePorts } from '../source.ts';
import { type KubernetesObject, objectKey, type ObjectKind, objectKinds } from './objects.ts';

const accountFolder = '/var/run/secrets/kubernetes.io/serviceaccount';
const watchMs = 5 * minuteMs;
const pauseMsMax = 30 * secondMs;
const objectsPerPage = 250;
/** An object has 3 MiB at most. */
const eventCharactersMax = 16 * mib;
const expiredStatus = 410;

export interface WatchOrder {
  /** Undefined: that of the pod in which this node runs. */
  readonly server: string | undefined;
  readonly logIn: LogInSettings;
  readonly jobPath: string;
  readonly kind: ObjectKind;
  /** Empty: all. Undefined: that of this node's pod. */
  readonly namespace: string | undefined;
  readonly selectors: { readonly labelSelector: string; readonly fieldSelector: string };
}

interface Versioned {
  readonly metadata: { readonly resourceVersion: string; readonly continue?: string };
}

export class ObjectWatch {
  /** Undefined until the first list. An object stays the same while nothing changes that discovery reads. */
  objects: Map<string, KubernetesObject> | undefined;
  failure = '';
  readonly order: WatchOrder;
  readonly listeners = new Set<() => void>();
  readonly #ports: SourcePorts;
  readonly #client: JobClient;
  readonly #stop = new AbortController();
  #version = '';

  constructor(order: WatchOrder, ports: SourcePorts) {
    const account = { bearer_token_file: `${accountFolder}/token`, tls_config: { ca_file: `${accountFolder}/ca.crt` } };
    this.order = order;
    this.#ports = ports;
    this.#client = new JobClient(order.server ? order.logIn : z.object(logInKeys).parse(account), order.jobPath, ports);
    void this.#run();
  }

  stop(): void {
    this.#stop.abort();
  }

  #tell(): void {
    for (const listener of this.listeners) listener();
  }

  async #run(): Promise<void> {
    const { clock, log } = this.#ports;
    for (let pauseMs = secondMs; !this.#stop.signal.aborted; await sleep(clock, pauseMs)) {
      try {
        if (this.#version === '') await this.#list();
        await this.#watch(() => (pauseMs = secondMs));
      } catch (error) {
        // After a broken connection, the watch can go on where it was.
        if (error instanceof StatusError) this.#version = '';
        if (this.#stop.signal.aborted || (error instanceof StatusError && error.status === expiredStatus)) continue;
        const failure = `${objectKinds[this.order.kind].plural} of Kubernetes: ${errorText(error)}`;
        if (failure !== this.failure) log.warn('targets-not-discovered', { reason: failure });
        this.failure = failure;
        this.#tell();
        pauseMs = Math.min(pauseMsMax, 2 * pauseMs);
      }
    }
  }

  async #urlOf(parameters: Readonly<Record<string, string>>): Promise<URL> {
    const { variable, readText } = this.#ports.files;
    const host = variable('KUBERNETES_SERVICE_HOST');
    const server =
      this.order.server ?? (host && `https://${hostAndPort(host, Number(variable('KUBERNETES_SERVICE_PORT') ?? 443))}`);
    if (!server) throw new Error('this node does not run in a pod; set api_server');
    const { kind, selectors, namespace = (await readText(`${accountFolder}/namespace`)).trim() } = this.order;
    const { api, plural } = objectKinds[kind];
    const query = new URLSearchParams(
      Object.entries({ ...selectors, ...parameters }).filter(([, value]) => value !== ''),
    );
    return new URL(
      `${server.replace(/\/$/, '')}/${api}/${namespace && `namespaces/${encodeURIComponent(namespace)}/`}${plural}?${query}`,
    );
  }

  #read(given: unknown): [key: string, object: KubernetesObject] {
    const object = objectKinds[this.order.kind].shape.parse(given);
    const key = objectKey(object.metadata);
    const known = this.objects?.get(key);
    return [key, known && isDeepStrictEqual(known, object) ? known : object];
  }

  async #list(): Promise<void> {
    const objects = new Map<string, KubernetesObject>();
    let page: (Versioned & { readonly items: readonly unknown[] | null }) | undefined;
    while (!page || page.metadata.continue) {
      const url = await this.#urlOf({ limit: String(objectsPerPage), continue: page?.metadata.continue ?? '' });
      page = Object(await this.#client.getJson(url, this.#stop.signal));
      if (!page?.metadata) throw new Error('the answer is not a list of objects; check api_server');
      for (const item of page.items ?? []) objects.set(...this.#read(item));
    }
    this.objects = objects;
    this.#version = page.metadata.resourceVersion;
    this.#tell();
  }

  async #watch(onOpen: () => void): Promise<void> {
    const timeoutSeconds = String(watchMs / secondMs);
    const url = await this.#urlOf({
      watch: 'true',
      allowWatchBookmarks: 'true',
      resourceVersion: this.#version,
      timeoutSeconds,
    });
    const late = new AbortController();
    const timer = this.#ports.clock.setTimer(watchMs + pauseMsMax, () =>
      late.abort(new Error('the server has stopped responding')),
    );
    const decoder = new TextDecoder();
    let rest = '';
    const onHead = (): boolean => {
      this.failure = '';
      onOpen();
      return true;
    };
    const onData = (piece: Uint8Array): void => {
      const lines = (rest + decoder.decode(piece, { stream: true })).split('\n');
      rest = lines.pop() ?? '';
      if (rest.length > eventCharactersMax) throw new Error('an event does not end');
      for (const line of lines) this.#apply(Object(parseJson(line)));
    };
    const signal = AbortSignal.any([this.#stop.signal, late.signal]);
    await this.#client
      .get(url, { accept: 'application/json' }, signal, { onHead, onData })
      .finally(() => timer.cancel());
  }

  #apply({
    type,
    object: given,
  }: {
    readonly type: string;
    readonly object: Versioned & { readonly code: number };
  }): void {
    if (type === 'ERROR') throw new StatusError(given.code);
    this.#version = given.metadata.resourceVersion;
    if (type === 'BOOKMARK') return;
    const [key, object] = this.#read(given);
    if (type === 'DELETED') this.objects?.delete(key);
    else if (this.objects?.get(key) === object) return;
    else this.objects?.set(key, object);
    this.#tell();
  }
}

export class ObjectWatches {
  readonly #ports: SourcePorts;
  readonly #running = new Set<ObjectWatch>();

  constructor(ports: SourcePorts) {
    this.#ports = ports;
  }

  join(order: WatchOrder, listener: () => void): ObjectWatch {
    const watch =
      this.#running.values().find((each) => isDeepStrictEqual(each.order, order)) ??
      new ObjectWatch(order, this.#ports);
    this.#running.add(watch);
    watch.listeners.add(listener);
    return watch;
  }

  leave(listener: () => void): void {
    for (const watch of this.#running) {
      if (!watch.listeners.delete(listener) || watch.listeners.size > 0) continue;
      watch.stop();
      this.#running.delete(watch);
    }
  }
}
