// What every worker role gets at its start: start data, channels, and the ports of its own thread.
import type {
  AesGcm,
  AwsDefaults,
  Channel,
  Clock,
  Disk,
  Hashes,
  HttpClient,
  Log,
  Network,
  OperatorFiles,
  Random,
  SettingChecks,
  StreamingClient,
} from '../../ports/index.ts';
import type { MemoryPlan } from './memory-plan.ts';
import type { KernelModules, Retention, StoragePorts } from '../../storage/index.ts';

/** Ports that each thread creates for itself. */
export interface ThreadPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly network: Network;
  readonly cipher: AesGcm;
  readonly client: HttpClient & StreamingClient;
  readonly files: OperatorFiles;
  readonly hashes: Hashes;
  readonly checkTls: SettingChecks['checkTls'];
  /** Absent in tests, which must never ask a cloud. */
  readonly aws?: AwsDefaults;
  /** Opens the disk of a data directory. */
  openDisk(directory: string): Disk;
  /** Lowers the priority of the calling thread: queries and merges must not delay the WAL. */
  lowerThreadPriority(niceness: number): void;
  /** The CPU time of the calling thread so far. Absent if the worker shares its thread. */
  readonly threadCpuMs?: () => number;
  /** Collects the thread's garbage at once. `shrinksHeap` is slower. Absent if the worker shares its thread. */
  readonly collectGarbage?: (shrinksHeap: boolean) => void;
  /** Blocks the thread until another one has set the first word. Absent if the worker shares its thread. */
  readonly waitWhileZero?: (words: Int32Array) => void;
}

export interface RoleContext {
  readonly start: unknown;
  /** Channel to the thread that started this role. */
  readonly channel: Channel;
  readonly channels: Readonly<Record<string, Channel>>;
  readonly ports: ThreadPorts;
  /** Two connected ends, of which one can be sent to another thread. */
  readonly createChannel: () => [Channel, Channel];
  /** True if the role should abandon long work, such as a merge. */
  readonly isInterrupted: () => boolean;
  /** Ends the worker with this error, because its state can no longer be trusted. */
  readonly fail: (error: unknown) => void;
}

/** The compiled kernels by name. */
export interface NodeModules extends KernelModules {
  readonly histograms: WebAssembly.Module;
  readonly rows: WebAssembly.Module;
  readonly text: WebAssembly.Module;
  readonly scrape: WebAssembly.Module;
  readonly snappy: WebAssembly.Module;
  readonly otlp: WebAssembly.Module;
}

/** Start data of every role that uses storage; must survive a structured clone. */
export interface StorageStart {
  readonly dataDirectory: string;
  readonly retention: Retention;
  readonly modules: NodeModules;
  readonly logLevel: 'debug' | 'info' | 'warn' | 'error';
  readonly memory: MemoryPlan;
  /** The labels beside `__replica__` that tell the servers of a pair apart. Undefined: none. */
  readonly replicaLabels?: readonly string[];
  /** Whether queries deduplicate the pods of the Prometheus Operator. An empty --replica-labels turns that off. */
  readonly unitesPods?: boolean;
  /** Whether rules use start timestamps, and queries that do not say. */
  readonly usesStartTimestamps?: boolean;
}

export function storagePorts(ports: ThreadPorts, { dataDirectory, modules }: StorageStart): StoragePorts {
  const { clock, random, log } = ports;
  return { clock, random, log, modules, disk: ports.openDisk(dataDirectory) };
}
