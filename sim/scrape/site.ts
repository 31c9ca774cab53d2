// Members that run the real scraper, with its kernel, its discovery and the cluster's clocks and placement, over a model of storage and of
// the network. Storage works on the larger side of a split, and keeps one sample for a time by the merge order.
import { gib, mib, TimbalaError } from '../../src/base/index.ts';
import { Clocks, Placement } from '../../src/cluster/index.ts';
import { Labels, matchersFor } from '../../src/model/index.ts';
import type { Clock, StreamingClient } from '../../src/ports/index.ts';
import { type ScrapePorts, Scraper, type ScrapeStorage } from '../../src/scrape/index.ts';
import type { ScrapeJob } from '../../src/scrape/settings/index.ts';
import { unwrapSnappy } from '../../src/wire/index.ts';
import { SimRandom } from '../random.ts';
import { silentLog } from '../silent-log.ts';
import type { SimWorld } from '../world.ts';
import { isWithin, type SimTarget } from './targets.ts';
import { filesOf, type WrittenSample, writtenSamples } from './written.ts';

export interface StoredSeriesModel {
  readonly labels: Labels;
  readonly values: Map<number, WrittenSample['value']>;
}

/** Changes what a process stores, or the scraper itself. */
export interface ScrapePlant {
  stored?(samples: WrittenSample[], nowMs: number): WrittenSample[];
  /** Called for each message that it hears. */
  meddle?(scraper: Scraper): void;
}

const unused = (): never => {
  throw new Error('the simulated jobs do not need this');
};

export class ScrapeSite {
  readonly world: SimWorld;
  readonly targets: readonly SimTarget[];
  readonly members: readonly SimMember[];
  readonly orders: readonly string[][];
  readonly series = new Map<string, StoredSeriesModel>();
  /** All that were written, also those that have lost against a value. */
  readonly markers: WrittenSample[] = [];
  readonly misuses: string[] = [];
  /** Of all members. A message goes to one other member, but a real write or read may go to all. */
  readonly counts = { messages: 0, writes: 0, reads: 0 };

  constructor(world: SimWorld, targets: readonly SimTarget[], membersCount: number, setup: MemberSetup) {
    this.world = world;
    this.targets = targets;
    this.members = Array.from({ length: membersCount }, (_, index) => new SimMember(index, this, setup));
    const placement = new Placement(this.members.map(({ name, zone }) => ({ name, zone, weight: 1 })));
    this.orders = Array.from({ length: 16 }, () => placement.order(world.random.below(4096)).map(({ name }) => name));
  }

  /** Real storage takes only whole milliseconds. */
  checkTimes(...timesMs: number[]): void {
    if (timesMs.every(Number.isInteger)) return;
    const what = `storage is asked for the times ${timesMs.join(' to ')}`;
    this.misuses.push(what);
    throw new RangeError(what);
  }

  store(samples: readonly WrittenSample[]): void {
    for (const sample of samples) {
      const { labels, timeMs, value } = sample;
      const series = this.series.get(labels.key()) ?? { labels, values: new Map() };
      const before = series.values.get(timeMs) ?? 'stale';
      this.series.set(labels.key(), series);
      if (value === 'stale') this.markers.push(sample);
      if (before === 'stale' || (value !== 'stale' && value > before)) series.values.set(timeMs, value);
    }
  }
}

interface MemberSetup {
  readonly jobs: readonly ScrapeJob[];
  readonly kernel: WebAssembly.Module;
  readonly plant: ScrapePlant;
}

export class SimMember {
  readonly name: string;
  readonly zone: string;
  aheadMs = 0;
  pausedUntilMs = 0;
  /** From the other members and from storage. */
  isCutOff = false;
  /** How its connections to targets fail, if they do. */
  blindness: 'refused' | 'lost' | undefined;
  process: { readonly clock: Clock; readonly clocks: Clocks; scraper?: Scraper } | undefined;
  readonly #site: ScrapeSite;
  readonly #setup: MemberSetup;

  constructor(index: number, site: ScrapeSite, setup: MemberSetup) {
    this.name = `member-${index}:7946`;
    this.zone = `zone-${index % 3}`;
    this.#site = site;
    this.#setup = setup;
  }

  start(): void {
    const { world } = this.#site;
    const clock: Clock = {
      nowMs: () => Math.floor(world.clock.nowMs() + this.aheadMs),
      monotonicMs: () => world.nowMs,
      setTimer: (delayMs, callback) => {
        // After a pause, all that is due runs in any order.
        const fire = (): void => {
          if (world.nowMs < this.pausedUntilMs)
            timer = world.schedule(this.pausedUntilMs - world.nowMs + world.random.float(), fire);
          else if (this.process?.clock === clock) callback();
        };
        let timer = world.schedule(delayMs, fire);
        return { cancel: () => timer.cancel() };
      },
    };
    const clocks = new Clocks(this.name, clock);
    this.process = { clock, clocks };
    // A member has talked to the others before it is ready.
    for (const other of this.#reachable) clocks.note(other.name, world.clock.nowMs() + other.aheadMs);
    this.process.scraper = new Scraper(this.#portsOf(clock, clocks));
    this.setJobs(true);
  }

  setJobs(hasThem: boolean): void {
    void this.process?.scraper?.follow(hasThem ? this.#setup.jobs : [], Labels.empty);
  }

  kill(): void {
    this.process = undefined;
  }

  async stop(): Promise<void> {
    await this.process?.scraper?.stop();
    this.kill();
  }

  get #reachable(): SimMember[] {
    return this.#site.members.filter((other) => other !== this && other.process && other.isCutOff === this.isCutOff);
  }

  #portsOf(clock: Clock, clocks: Clocks): ScrapePorts {
    const { world, members, orders, counts } = this.#site;
    const names = new Set(members.map(({ name }) => name));
    return {
      clock,
      log: silentLog,
      random: new SimRandom(world.random.uint32()),
      hashes: { md5: unused, plain: unused, keyed: unused },
      files: filesOf(),
      client: { get: this.#getOf(clock), post: unused, lookUp: unused },
      storage: this.#storageOf(clock),
      members: {
        view: async (known) => ({
          topology: known ? undefined : { hash: 'only', self: this.name, orders },
          aheadMs: clocks.aheadOfMedianMs(names),
        }),
        tell: (messages) => {
          counts.messages += messages.size;
          for (const { name, process } of this.#reachable) {
            const sentMs = clock.nowMs();
            const askedMs = world.nowMs;
            process?.clock.setTimer(1 + 20 * world.random.float(), () => {
              process.clocks.note(this.name, sentMs);
              const answeredMs = process.clock.nowMs();
              clock.setTimer(1 + 20 * world.random.float(), () => clocks.note(name, answeredMs, world.nowMs - askedMs));
              process.scraper?.hear(this.name, messages.get(name) ?? '');
              if (process.scraper) this.#setup.plant.meddle?.(process.scraper);
            });
          }
        },
      },
      kernel: this.#setup.kernel,
      userAgent: 'simulator',
      memoryBytes: gib,
      discoveryBytes: gib,
      limitPresent() {},
    };
  }

  #storageOf(clock: Clock): ScrapeStorage {
    const site = this.#site;
    const reach = async (): Promise<void> => {
      await new Promise<void>((resolve) =>
        clock.setTimer(1 + site.world.random.below(this.isCutOff ? 10_000 : 50), resolve),
      );
      if (this.isCutOff) throw new TimbalaError('WRITE_UNAVAILABLE', 'too few members answer');
    };
    const select: ScrapeStorage['select'] = async (_, matchers, fromMs, toMs) => {
      site.checkTimes(fromMs, toMs);
      site.counts.reads++;
      await reach();
      return [...site.series.values()]
        .filter(({ labels }) => matchers.every((matcher) => matcher.matchesLabels(labels)))
        .flatMap(({ labels, values }) =>
          [...values].flatMap(([timeMs, value]) =>
            value !== 'stale' && timeMs >= fromMs && timeMs <= toMs ? { labels, timeMs, value } : [],
          ),
        );
    };
    return {
      append: async (_, body) => {
        const samples = writtenSamples(unwrapSnappy(body, mib));
        site.counts.writes++;
        await reach();
        site.store(this.#setup.plant.stored?.(samples, clock.nowMs()) ?? samples);
        await reach();
        return [];
      },
      select,
      async *read(tenant, labels, timeMs) {
        yield select(tenant, matchersFor([labels]), timeMs, timeMs);
      },
    };
  }

  #getOf(clock: Clock): StreamingClient['get'] {
    const { world, targets } = this.#site;
    const listAt = (timeMs: number): string =>
      JSON.stringify([{ targets: targets.flatMap(({ host, listed }) => (isWithin(timeMs, listed) ? host : [])) }]);
    return (url, _, signal, listener) =>
      new Promise((resolve, reject) => {
        const target = targets.find(({ host }) => host === url.host);
        const abort = (): void => reject(signal.reason);
        signal.addEventListener('abort', abort, { once: true });
        if (target && this.blindness === 'lost') return;
        clock.setTimer(1, () => {
          const fromMs = world.clock.nowMs();
          if (signal.aborted || (target && (this.blindness || isWithin(fromMs, target.down))))
            return reject(new Error('refused'));
          const answerMs = world.random.float() * (target?.answerMsMax ?? 5);
          target?.requests.push({ member: this.name, fromMs, toMs: fromMs + answerMs });
          listener.onSent?.();
          // An exporter that streams reads its last value only when the client has taken the others.
          clock.setTimer(answerMs, () => {
            if (signal.aborted) return;
            // Node keeps a combined signal while it has a listener, and with it the whole run.
            signal.removeEventListener('abort', abort);
            listener.onHead(200, (name) => (name === 'content-type' ? 'text/plain' : ''));
            listener.onData(Buffer.from(target?.textAt(world.clock.nowMs()) ?? listAt(fromMs)));
            resolve();
          });
        });
      });
  }
}
