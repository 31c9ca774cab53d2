// Everything that a course of faults needs, from the first node's start to the last comparison: nodes, load, checkers, journal.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { hourMs, mib, secondMs, windowMs } from '../../src/base/index.ts';
import { release, type ReleaseVersion } from '../support/last-release.ts';
import { Checker } from './checker.ts';
import { compareCopies } from './copies.ts';
import { FiringAlerts } from './firing-alerts.ts';
import { Fleet, type FleetNode } from './fleet.ts';
import { Journal } from './journal.ts';
import type { MachineRoom } from './machines.ts';
import { ScrapedTargets } from './scraped-targets.ts';
import { Scraper } from './scraper.ts';
import { Writer } from './writers.ts';

const smallDiskBytes = 192 * mib;
// Data of ended windows, so that copies can be compared: two days old, at fifty times the pace of the clock.
const lateMs = 48 * hourMs;
const lateStepMs = 5 * secondMs;
export const wholeTimeoutMs = 180 * secondMs;
export const mendedTimeoutMs = 600 * secondMs;

export interface Load {
  readonly seriesPerStep: number;
  readonly groupsCount: number;
  readonly pauseMs: number;
  readonly checkersCount: number;
  readonly checkPauseMs: number;
  /** A real Prometheus writes too. */
  readonly hasPrometheus: boolean;
}

export interface Cast {
  readonly nodesCount: number;
  readonly zones?: readonly string[];
  readonly load: Load;
  /** Nothing is written or asked until a step of the course does so. */
  readonly isIdle?: boolean;
  /** All nodes are of this release at first, and nothing may be lost or set aside. */
  readonly beginsWith?: ReleaseVersion;
  /** The members also scrape, and must miss nothing. */
  readonly scrapes?: boolean;
  /** What they scrape makes alerts fire, which must not resolve. */
  readonly alerts?: boolean;
  /** The node whose disk can be filled. */
  readonly smallDisk?: number;
}

export class Stage {
  readonly fleet: Fleet;
  readonly journal: Journal;
  readonly writers: readonly Writer[];
  readonly checkers: readonly Checker[];
  readonly #load: Load;
  readonly #isIdle: boolean;
  readonly #beginsWith: ReleaseVersion | undefined;
  readonly #root: string;
  readonly #hostAddress: string;
  readonly #targets: ScrapedTargets | undefined;
  readonly #alerts: FiringAlerts | undefined;
  readonly #startedMs = Date.now();
  /** Asked once more of the mended cluster. */
  readonly lastChecks: (() => Promise<void>)[] = [];
  #scraper: Scraper | undefined;
  #running: Promise<unknown> = Promise.resolve();

  constructor(root: string, room: MachineRoom, cast: Cast, seed: number) {
    const { nodesCount, load, smallDisk } = cast;
    this.#load = load;
    this.#isIdle = cast.isIdle ?? false;
    this.#beginsWith = cast.beginsWith;
    this.#root = root;
    this.journal = new Journal((line) => console.log(line));
    this.#hostAddress = room.hostAddress;
    this.#targets = cast.scrapes ? new ScrapedTargets(this.journal) : undefined;
    this.#alerts = cast.alerts ? new FiringAlerts(this.journal) : undefined;
    const machines = Array.from({ length: nodesCount }, (_, index) =>
      room.machine(index, index === smallDisk ? smallDiskBytes : undefined),
    );
    this.fleet = new Fleet(room, this.journal, machines, cast.zones);
    const writer = (name: string, home: FleetNode | undefined, isLive: boolean): Writer =>
      new Writer(
        {
          name,
          ...(home ? { home } : {}),
          seriesPerStep: load.seriesPerStep,
          groupsCount: load.groupsCount,
          startMs: isLive
            ? Math.floor(Date.now() / secondMs) * secondMs
            : Math.floor((Date.now() - lateMs) / lateStepMs) * lateStepMs,
          stepMs: isLive ? secondMs : lateStepMs,
          pauseMs: isLive ? secondMs : load.pauseMs,
        },
        this.fleet,
        this.journal,
      );
    // One with each node as its home, two behind a balancer, one of them of this very moment: windows that are being written.
    this.writers = [
      ...this.fleet.nodes.map((node) => writer(`home-${node.index}`, node, false)),
      writer('balanced', undefined, false),
      writer('live', undefined, true),
    ];
    this.checkers = Array.from(
      { length: load.checkersCount },
      (_, index) => new Checker(this.fleet, this.journal, this.writers, seed + index),
    );
  }

  /** Starts all nodes at once, then the load. */
  async begin(): Promise<void> {
    if (this.#beginsWith) for (const node of this.fleet.nodes) node.program = release(this.#beginsWith);
    if (this.#targets) {
      const file = join(this.#root, 'config.yml');
      const host = this.#hostAddress;
      writeFileSync(
        file,
        JSON.stringify({ ...(await this.#targets.listen(host)), ...(await this.#alerts?.listen(host)) }),
      );
      this.fleet.options.push('--scrape=on', `--config-file=${file}`);
    }
    this.journal.begin('all start at once');
    await Promise.all(this.fleet.nodes.map((node) => node.start()));
    await this.fleet.whole('members', wholeTimeoutMs);
    await this.#targets?.begin(this.fleet.node(0));
    if (this.#load.hasPrometheus) this.#scraper = await Scraper.start(this.#root, this.fleet.nodes);
    if (this.#isIdle) return;
    this.#running = Promise.all([
      ...this.writers.map((writer) => writer.run()),
      ...this.checkers.map((checker) => checker.run(this.#load.checkPauseMs)),
    ]);
    await this.#alerts?.begin(this.fleet.node(0));
  }

  /** One phase: what happens, then the load for a while longer. */
  async phase(name: string, events: () => Promise<void>, afterMs: number): Promise<void> {
    this.journal.begin(name);
    await events();
    await sleep(afterMs);
  }

  /** Ends the load, waits until the cluster has mended itself, asks for everything everywhere, and compares the copies. */
  async end(): Promise<void> {
    this.journal.begin('mending');
    for (const each of [...this.writers, ...this.checkers]) each.stop();
    await this.#running;
    const mendedMs = await this.fleet.whole('mended', mendedTimeoutMs);
    this.journal.note(`mended ${(mendedMs / 1000).toFixed(1)} s after the load ended`);
    this.journal.begin('everything, everywhere');
    await Promise.all(this.checkers.slice(0, 1).map((checker) => checker.everything()));
    for (const check of this.lastChecks) await check();
    for (const node of this.fleet.members) await this.#targets?.verify(node);
    await this.#alerts?.verify(this.fleet.node(0));
    await this.#scraper?.verify(this.fleet, this.journal);
    await this.#scraper?.stop();
    this.journal.begin('comparison of the stores');
    const { members } = this.fleet;
    const lostCount = Math.max(
      ...(await Promise.all(members.map((node) => node.status()))).map(({ losses }) => losses.length),
    );
    await Promise.all(members.map((node) => this.fleet.hintsDropped(node, wholeTimeoutMs)));
    await Promise.all(members.map((node) => node.stop()));
    if (this.#beginsWith) {
      if (lostCount > 0) this.journal.violated(`${lostCount} stores were given up`);
      for (const node of members) for (const problem of setAsideBy(node)) this.journal.violated(problem);
    }
    const copies = await compareCopies(members, this.#startedMs - windowMs);
    for (const problem of copies.problems) this.journal.violated(problem);
    this.journal.note(
      `${copies.samplesCount} samples in ended windows; held by ${[...copies.samplesByNode].map((each) => each.join(': ')).join(', ')}`,
    );
  }

  summary(): string {
    const acknowledged = this.writers.map(
      ({ acknowledgedCount, options }) => acknowledgedCount * options.seriesPerStep,
    );
    const found = this.checkers.map(({ checkedCount }) => checkedCount);
    const sum = (counts: readonly number[]): number => counts.reduce((total, count) => total + count, 0);
    return `${sum(acknowledged)} samples acknowledged, found ${sum(found)} times in answers`;
  }
}

/** What a node's versions found unreadable in its directory: files that were set aside, and errors in its log. */
function setAsideBy({ name, dataDirectory, process: { logFile } }: FleetNode): string[] {
  const files = readdirSync(dataDirectory, { recursive: true, encoding: 'utf8' });
  const aside = files.filter((file) => /damaged|corrupt|aside|unreadable/i.test(file));
  const errors = readFileSync(logFile, 'utf8').match(/^.*"level":"error".*$/gm) ?? [];
  return [...aside.map((file) => `${name} has set ${file} aside`), ...errors.map((line) => `${name} says ${line}`)];
}
