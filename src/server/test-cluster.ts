// Whole nodes of one cluster in one thread, over real sockets, for tests. Each node can be stopped, and started again
// on its disk.
import { SimDisk } from '../../sim/disk.ts';
import { present } from '../base/index.ts';
import type { OptionName } from './options.ts';
import { isReady, startTestNode, type TestNode, until } from './test-node.ts';

type Given = Readonly<Partial<Record<OptionName, string>>>;

export class TestCluster {
  /** By the index of the node, like everything here. */
  readonly names: readonly string[];
  readonly nodes: TestNode[] = [];
  readonly #clockOffsetsMs: readonly number[];
  readonly #given: Given | ((index: number) => Given);
  // The clock's timers do not keep a process alive.
  readonly #keepAlive = setInterval(() => undefined, 100);

  /**
   * Each node also uses the port above its gossip port. `clockOffsetsMs`: how far each clock is ahead; by default 0.
   * `given`: the options of all nodes, or of each.
   */
  constructor(
    gossipPorts: readonly number[],
    clockOffsetsMs: readonly number[] = [],
    given: Given | ((index: number) => Given) = {},
  ) {
    this.names = gossipPorts.map((port) => `127.0.0.1:${port}`);
    this.#clockOffsetsMs = clockOffsetsMs;
    this.#given = given;
  }

  async start(): Promise<void> {
    this.nodes.push(...(await Promise.all(this.names.map((_, index) => this.#startOne(index, new SimDisk())))));
  }

  async ready(): Promise<void> {
    await until(async () => (await Promise.all(this.nodes.map(isReady))).every(Boolean), 'all are ready');
  }

  at(index: number): TestNode {
    return present(this.nodes[index], 'a node');
  }

  /** Starts a closed node again on its disk, or on another one. */
  async startAgain(index: number, disk = this.at(index).disk): Promise<void> {
    this.nodes[index] = await this.#startOne(index, disk);
  }

  async close(): Promise<void> {
    clearInterval(this.#keepAlive);
    await Promise.all(this.nodes.map(({ node }) => node.close()));
  }

  #startOne(index: number, disk: SimDisk): Promise<TestNode> {
    const options = {
      ...(typeof this.#given === 'function' ? this.#given(index) : this.#given),
      'gossip-bind-addr': present(this.names[index], 'a name'),
      peers: this.names.join(),
    };
    return startTestNode(disk, options, undefined, this.#clockOffsetsMs[index]);
  }
}
