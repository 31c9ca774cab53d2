// What all processes of a life share: virtual time, the network, other servers, the places for objects, and what they have done wrong.
import { hash } from 'node:crypto';
import { minuteMs, secondMs } from '../../src/base/index.ts';
import type { Clock } from '../../src/ports/index.ts';
import { SimNetwork } from '../../sim/network.ts';
import { SimWorld } from '../../sim/world.ts';
import { Place } from './places.ts';
import { OtherServers } from './servers.ts';
import { SimWeb } from './web.ts';

/** The promises that a life checks (README.md). */
export type Promised = 'answer' | 'command' | 'recovery' | 'delete' | 'damage' | 'process';

export class Violation extends Error {
  readonly promise: Promised;

  constructor(promise: Promised, what: string) {
    super(what);
    this.promise = promise;
  }
}

const patienceMs = 15 * minuteMs;

export class Surroundings {
  readonly world: SimWorld;
  readonly network: SimNetwork;
  readonly web = new SimWeb();
  readonly servers: OtherServers;
  readonly places = new Map<string, Place>();
  /** Gets the logs of nodes and the output of commands. */
  readonly show: (line: string) => void;
  /** Why a process has ended by itself. */
  ending: string | undefined;
  #hostsCount = 0;

  constructor(seed: number, startMs: number, show: (line: string) => void) {
    this.world = new SimWorld(seed, startMs);
    this.network = new SimNetwork(this.world);
    this.servers = new OtherServers(this.world.clock);
    this.show = (line) => show(`${new Date(this.nowMs).toISOString()} ${line}`);
  }

  /** The right time. */
  get nowMs(): number {
    return this.world.clock.nowMs();
  }

  /** Keeps two things of Node from taking real time, in which virtual time would run on. The result ends this. */
  enter(): () => void {
    const endServing = this.web.serveCommands();
    const digest = async (name: string, bytes: Uint8Array): Promise<ArrayBuffer> =>
      new Uint8Array(hash(name, bytes, 'buffer')).buffer;
    Object.assign(crypto.subtle, { digest });
    return () => {
      endServing();
      Reflect.deleteProperty(crypto.subtle, 'digest');
    };
  }

  newHost(): string {
    return `10.0.0.${++this.#hostsCount}`;
  }

  newPlace(url: string): Place {
    const place = new Place(url);
    this.places.set(url, place);
    return place;
  }

  /** The clock of a process. Its timers end with it. */
  clockOf(isAlive: () => boolean, offsetMs: () => number = () => 0): Clock {
    return {
      nowMs: () => Math.floor(this.nowMs + offsetMs()),
      monotonicMs: () => this.world.nowMs,
      setTimer: (delayMs, callback) => this.world.schedule(delayMs, () => isAlive() && callback()),
    };
  }

  /** Lets time pass until the work has ended. */
  async until<Result>(work: Promise<Result>, what: string): Promise<Result> {
    let hasEnded = false;
    const end = (): boolean => (hasEnded = true);
    work.then(end, end);
    await this.#run(() => hasEnded, patienceMs);
    if (!hasEnded) throw new Violation('command', `${what} has not ended after ${patienceMs / minuteMs} minutes`);
    return work;
  }

  wait(durationMs: number): Promise<void> {
    return this.#run(() => false, durationMs);
  }

  /** Asks until the answer is true, with growing pauses. False if it is not after about `withinMs`. */
  async soon(condition: () => Promise<boolean>, withinMs: number): Promise<boolean> {
    for (let waitedMs = 0, pauseMs = secondMs / 2; !(await condition()); waitedMs += pauseMs, pauseMs *= 1.5) {
      if (waitedMs >= withinMs) return false;
      await (pauseMs > 10 * secondMs ? this.skip(pauseMs) : this.wait(pauseMs));
    }
    return true;
  }

  /** A long time passes at once, and the nodes then get some seconds for the work that is due. */
  async skip(durationMs: number): Promise<void> {
    this.world.leap(durationMs, minuteMs);
    await this.wait(8 * secondMs);
  }

  async #run(isOver: () => boolean, withinMs: number): Promise<void> {
    await this.world.runSettledUntil(() => this.ending !== undefined || isOver(), withinMs);
    if (this.ending !== undefined) throw new Violation('process', this.ending);
  }
}
