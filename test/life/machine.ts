// A machine with a whole node: the product's own code from `startNode` down, over a simulated disk, clock, network and bucket.
import { certificates } from '../../src/node/certificates.ts';
import { filesOf } from '../../sim/scrape/written.ts';
import { errorMessage, gib, SeededRandom, TimbalaError } from '../../src/base/index.ts';
import { NodeAesGcm, NodeHashes, settingChecks } from '../../src/node/index.ts';
import type { Log, OperatorFiles } from '../../src/ports/index.ts';
import { type NodeConfig, type StartedNode, startNode } from '../../src/server/index.ts';
import { loadTestModules } from '../fixtures/wasm/modules.ts';
import { SimDisk } from '../../sim/disk.ts';
import { SimRandom } from '../../sim/random.ts';
import { ObjectsClient } from './places.ts';
import type { Surroundings } from './surroundings.ts';
import { BlockingWorkers } from './workers.ts';

/** A shared promise would keep every dead node that waits for it in memory. */
const never = (): Promise<never> => new Promise(() => undefined);

const filesIn = (files: ReadonlyMap<string, string>): OperatorFiles => ({
  ...filesOf(),
  readText(path, code = 'CONFIG_FILE') {
    const text = files.get(path);
    if (text === undefined) throw new TimbalaError(code, `${path} does not exist`);
    return text;
  },
});

export class Machine {
  readonly host: string;
  disk = new SimDisk();
  /** How far its clock is ahead. */
  clockOffsetMs = 0;
  /** It loses power when so many beginnings and ends of its requests for objects have passed. */
  bucketTurnsLeft = Infinity;
  /** A member ends on purpose when it sets a damaged part aside. With a failing disk, that breaks no promise. */
  hasFailingDisk = false;
  readonly #around: Surroundings;
  /** Each start has its own. What belongs to an earlier one never runs again. */
  #process: { node?: StartedNode } | undefined;

  /** Of two with one host, only one may run. */
  constructor(around: Surroundings, host = around.newHost()) {
    this.#around = around;
    this.host = host;
    this.wipe();
  }

  get isUp(): boolean {
    return this.#process !== undefined;
  }

  wipe(): void {
    this.disk = new SimDisk();
    this.hasFailingDisk = false;
    this.disk.identityText = `disk ${this.#around.world.random.uint32()}`;
  }

  /** `files`: by their paths. `writer`: for the places. Throws the errors of the start. */
  async start(config: NodeConfig, files: ReadonlyMap<string, string>, writer: unknown): Promise<void> {
    const { host, disk } = this;
    const around = this.#around;
    const process: { node?: StartedNode } = {};
    this.#process = process;
    const isAlive = (): boolean => this.#process === process;
    around.network.restart(host);
    const clock = around.clockOf(isAlive, () => this.clockOffsetMs);
    const shared = {
      clock,
      random: new SimRandom(around.world.random.uint32()),
      log: this.#log(),
      network: around.network.at(host),
      client: around.servers.clientOf(host, clock),
      files: filesIn(files),
      hashes: new NodeHashes(),
    };
    const onRequest = (): Promise<void> | void => {
      if (isAlive() && this.bucketTurnsLeft-- === 0) this.kill();
      return isAlive() ? undefined : never();
    };
    const objects = new ObjectsClient({ places: around.places, clock: around.world.clock, writer, onRequest });
    const threadPorts = {
      ...shared,
      cipher: new NodeAesGcm(),
      checkTls: settingChecks.checkTls,
      openDisk: () => disk,
      lowerThreadPriority: () => {},
    };
    const starting = startNode(
      config,
      loadTestModules(),
      {
        ...shared,
        disk,
        http: around.web.at(host),
        workers: new BlockingWorkers(threadPorts, objects),
        gossipKeys: async () => [],
        certificates,
        settingChecks,
        openObjects: objects.open,
        openAppended: () => Promise.reject(new Error('a simulated machine has no query log')),
        usage: () => ({ cpuSeconds: 1, residentBytes: 1 }),
        bugs: () => ({ count: 0, lastMs: 0 }),
        threads: { usage: async () => [], profile: async () => [] },
      },
      {
        version: '0.0.0',
        runtimeVersion: 'v0',
        hostName: host,
        workingDirectory: '/',
        processorsCount: 2,
        memoryBytes: gib,
        interfaceFiles: new Map(),
      },
    );
    try {
      process.node = await around.until(starting, `the start of ${host}`);
    } catch (error) {
      this.kill();
      throw error;
    }
    process.node.failed.catch((error: unknown) => {
      if (!isAlive()) return;
      if (this.hasFailingDisk && errorMessage(error).includes('STORE_DAMAGED')) this.kill();
      else around.ending = `${host} has ended: ${errorMessage(error)}`;
    });
  }

  async stop(): Promise<void> {
    const node = this.#process?.node;
    if (node) await this.#around.until(node.close(), `the stop of ${this.host}`);
    this.kill();
  }

  /** A loss of power. */
  kill(): void {
    if (!this.isUp) return;
    const { network, web, world } = this.#around;
    this.#process = undefined;
    this.bucketTurnsLeft = Infinity;
    network.crash(this.host);
    web.cut(this.host);
    this.disk = this.disk.afterCrash(new SeededRandom(world.random.uint32()));
  }

  #log(): Log {
    const at =
      (level: string): Log['info'] =>
      (event, fields = {}) => {
        const text = JSON.stringify(fields, (_, value: unknown) => (value instanceof Error ? value.message : value));
        this.#around.show(`${this.host} ${level} ${event} ${text}`);
      };
    const log = { debug: () => undefined, info: at('info'), warn: at('WARN'), error: at('ERROR'), child: () => log };
    return log;
  }
}
