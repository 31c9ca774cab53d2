// Runs workers as threads, with MessagePorts as channels. The entry module of a thread gets its role and channels from
// `workerStart`. A channel in a message must also be named in `transfer`; the receiver gets a Channel again.
// A thread ends itself when it is told to, after its current piece of work. Node's `terminate` stops a thread between
// any two instructions. If that happens within a call of zlib, the whole process aborts, so `terminate` is only the
// last resort.
import { MessageChannel, MessagePort, parentPort, Worker, workerData } from 'node:worker_threads';
import type { ResourceLimits } from 'node:worker_threads';
import { reportIfBug, secondMs, TimbalaError } from '../base/index.ts';
import type { Channel, WorkerHandle, Workers } from '../ports/index.ts';
import { reachHelpersBy, serveHelpers } from './helpers/helpers.ts';
import { newGaugeMemory, serveGauge } from './thread-gauges.ts';
import type { ProcessThreads } from './threads.ts';

class PortChannel implements Channel {
  readonly port: MessagePort;
  #handler: ((message: unknown) => void) | undefined;
  /** What this tick has posted. Undefined if messages are sent at once. */
  #gathered: { readonly messages: unknown[]; readonly transfer: (ArrayBuffer | Channel)[] } | undefined;

  constructor(port: MessagePort) {
    this.port = port;
  }

  post(message: unknown, transfer: readonly (ArrayBuffer | Channel)[] = []): void {
    if (!this.#gathered) return this.#send(message, transfer);
    this.#gathered.transfer.push(...transfer);
    // Runs after all sockets and channels that are readable now.
    if (this.#gathered.messages.push(message) === 1) setImmediate(() => this.#sendGathered());
  }

  gather(): void {
    this.#gathered ??= { messages: [], transfer: [] };
  }

  #sendGathered(): void {
    if (!this.#gathered?.messages.length) return;
    const { messages, transfer } = this.#gathered;
    this.#send({ gathered: messages.splice(0) }, transfer.splice(0));
  }

  #send(message: unknown, transfer: readonly (ArrayBuffer | Channel)[]): void {
    if (transfer.length === 0) {
      this.port.postMessage(message);
      return;
    }
    const carriesChannels = transfer.some((item) => item instanceof PortChannel);
    const list = transfer.map((item) => (item instanceof PortChannel ? item.port : (item as ArrayBuffer)));
    this.port.postMessage(carriesChannels ? { withPorts: replaceChannels(message) } : message, list);
  }

  onMessage(handler: (message: unknown) => void): void {
    const isFirst = this.#handler === undefined;
    this.#handler = handler;
    // The first listener starts the port, which has kept all earlier messages.
    if (isFirst) this.port.on('message', (message: unknown) => this.#deliver(receive(message)));
  }

  #deliver(message: unknown): void {
    if (!isPlain(message) || !('gathered' in message)) return this.#handler?.(message);
    for (const each of message['gathered'] as unknown[]) this.#handler?.(each);
  }

  close(): void {
    this.#sendGathered();
    this.port.close();
  }
}

export function createChannel(): [Channel, Channel] {
  const { port1, port2 } = new MessageChannel();
  return [new PortChannel(port1), new PortChannel(port2)];
}

function isPlain(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}

function mapPlain(value: unknown, leaf: (value: unknown) => unknown): unknown {
  if (Array.isArray(value)) return value.map((item) => mapPlain(item, leaf));
  if (!isPlain(value)) return leaf(value);
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, mapPlain(item, leaf)]));
}

const replaceChannels = (message: unknown): unknown =>
  mapPlain(message, (value) => (value instanceof PortChannel ? value.port : value));

function receive(message: unknown): unknown {
  // Only messages that contain ports need a conversion.
  if (!isPlain(message) || !('withPorts' in message)) return message;
  return mapPlain(message['withPorts'], (value) => (value instanceof MessagePort ? new PortChannel(value) : value));
}

/** How long a thread may continue its current work after it has been told to end. */
const patienceMs = 5 * secondMs;

interface WorkerData {
  /** Not 0: the role should abandon long work. */
  readonly interrupted: SharedArrayBuffer;
  readonly gaugeMemory: SharedArrayBuffer;
  readonly role: string;
  readonly start: unknown;
  readonly port: MessagePort;
  readonly toHelpers: MessagePort;
  readonly channels: Readonly<Record<string, MessagePort>>;
}

export class ThreadWorkers implements Workers {
  readonly #entry: URL;
  readonly #resourceLimits: Readonly<Record<string, ResourceLimits>>;
  readonly #threads: ProcessThreads | undefined;
  readonly #running = new Set<WorkerHandle>();

  /** `entry`: the module that every worker runs. `resourceLimits`: limits of the JavaScript heap, by role. */
  constructor(entry: URL, resourceLimits: Readonly<Record<string, ResourceLimits>> = {}, threads?: ProcessThreads) {
    this.#threads = threads;
    this.#entry = entry;
    this.#resourceLimits = resourceLimits;
  }

  spawn(role: string, start: unknown, channels: Readonly<Record<string, Channel>> = {}): WorkerHandle {
    const [ownEnd, workerEnd] = this.createChannel() as [PortChannel, PortChannel];
    const ports = Object.fromEntries(
      Object.entries(channels).map(([name, channel]) => [name, (channel as PortChannel).port]),
    );
    const interrupted = new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT);
    const gaugeMemory = newGaugeMemory();
    const { port1: fromWorker, port2: toHelpers } = new MessageChannel();
    serveHelpers(new PortChannel(fromWorker));
    const worker = new Worker(this.#entry, {
      name: role,
      workerData: {
        role,
        start,
        port: workerEnd.port,
        toHelpers,
        channels: ports,
        interrupted,
        gaugeMemory,
      } satisfies WorkerData,
      transferList: [workerEnd.port, toHelpers, ...Object.values(ports)],
      resourceLimits: this.#resourceLimits[role] ?? {},
    });
    const beforeEnd = this.#threads?.watch(role, worker, gaugeMemory);
    let failure: unknown;
    let isTerminated = false;
    worker.on('error', (error) => {
      failure = error;
    });
    const ended = new Promise<unknown>((resolve) => {
      worker.on('exit', (status) => {
        ownEnd.close();
        this.#running.delete(handle);
        if (isTerminated) resolve(undefined);
        else resolve(failure ?? new TimbalaError('WORKER_ENDED', `worker ${role} ended with status ${status}`));
      });
    });
    const interrupt = (): void => void Atomics.store(new Int32Array(interrupted), 0, 1);
    const handle: WorkerHandle = {
      channel: ownEnd,
      ended,
      interrupt,
      async terminate() {
        isTerminated = true;
        interrupt();
        const sampled = beforeEnd?.();
        if (sampled) await sampled;
        worker.postMessage('end');
        const killing = setTimeout(() => void worker.terminate(), patienceMs);
        await ended;
        clearTimeout(killing);
      },
    };
    this.#running.add(handle);
    return handle;
  }

  /** Ends all threads. Call this before the process ends, which would kill them. */
  async terminateAll(): Promise<void> {
    await Promise.all([...this.#running].map((handle) => handle.terminate()));
  }

  createChannel(): [Channel, Channel] {
    return createChannel();
  }
}

/** A notice that belongs to an earlier wait may come late, so the word decides. */
export function waitWhileZero(words: Int32Array): void {
  while (Atomics.load(words, 0) === 0) Atomics.wait(words, 0, 0);
}

export interface WorkerStart {
  readonly role: string;
  readonly start: unknown;
  /** Channel to the thread that started this worker. */
  readonly channel: Channel;
  readonly channels: Readonly<Record<string, Channel>>;
  /** True if the role should abandon long work. */
  readonly isInterrupted: () => boolean;
}

/**
 * In a worker: returns what it was started with. From now on, the thread ends only when it is told to, even if it has
 * nothing to do.
 */
export function workerStart(): WorkerStart {
  const { role, start, port, toHelpers, channels, interrupted, gaugeMemory } = workerData as WorkerData;
  reachHelpersBy(new PortChannel(toHelpers));
  const flag = new Int32Array(interrupted);
  const answerProbe = serveGauge(gaugeMemory);
  parentPort?.on('message', (message: 'end' | bigint | MessagePort) => {
    if (message === 'end') process.exit(0);
    if (typeof message === 'bigint') return answerProbe(message);
    // A profile that fails must not end the thread.
    import('./thread-samplers.ts')
      .then(({ serveHeapSampler }) => serveHeapSampler(message))
      .catch((error: unknown) => reportIfBug(error) ?? message.close());
  });
  return {
    role,
    start,
    channel: new PortChannel(port),
    channels: Object.fromEntries(Object.entries(channels).map(([name, other]) => [name, new PortChannel(other)])),
    isInterrupted: () => Atomics.load(flag, 0) !== 0,
  };
}
