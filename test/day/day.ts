// A day of a single node and a cluster beside Prometheus, in rounds: the events of the last round end, new ones happen, and the servers are
// compared. The seed decides all events, and their order.
import { setTimeout as sleep } from 'node:timers/promises';
import { SeededRandom } from '../../src/base/index.ts';
import type { Ending } from '../scrape/support.ts';
import { compare } from './comparison.ts';
import { type DayEvent, deckOf, type Happening, memberEvents, type Scene, worldEvents } from './events.ts';
import { type Finding, type Findings, settleIntervals } from './findings.ts';
import { Load, type LoadSize } from './load.ts';
import type { NameServer } from './network.ts';
import { QuietWatch } from './quiet.ts';
import { Sender } from './sender.ts';
import { type NodeSettings, type Server, ServerRoom, startAll } from './servers.ts';

/** What each form of the trial is given. */
export interface Setting {
  readonly t: Ending;
  readonly folder: string;
  readonly names: NameServer;
  readonly findings: Findings;
  readonly seed: number;
  readonly checkout: string;
  /** In the place of the form's own, for a machine that is slow. */
  readonly patienceMs: number | undefined;
}

const eventsPerRound = 4;

export interface DayOptions {
  readonly size: LoadSize;
  /** A difference is a finding if every look shows it until this time after the events. Far below five minutes, when series end anyway. */
  readonly patienceMs: number;
  readonly shiftMs?: number;
}

export class Day {
  readonly load: Load;
  readonly prometheus: Server;
  readonly members: readonly Server[];
  /** The single node and the members. */
  readonly nodes: readonly Server[];
  readonly #findings: Findings;
  readonly #patienceMs: number;
  readonly #scene: Scene;
  readonly #watches: ReadonlyMap<Server, QuietWatch>;
  readonly #worldDeck: Generator<DayEvent, never>;
  readonly #memberDeck: Generator<DayEvent, never>;
  #ofWorld: Happening[] = [];
  #ofMembers: Happening | undefined;
  #isDisturbed = false;
  #isMemberEventNear = false;
  #rolloutEnded = Promise.resolve();
  #eventsScraped = Promise.resolve();

  private constructor(
    { t, findings, seed, patienceMs }: Setting,
    options: DayOptions,
    load: Load,
    [prometheus, single, members]: readonly [Server, Server, Server[]],
  ) {
    this.load = load;
    this.prometheus = prometheus;
    this.members = members;
    this.nodes = [single, ...members];
    this.#findings = findings;
    this.#patienceMs = patienceMs ?? options.patienceMs;
    const random = new SeededRandom(seed);
    const sender = new Sender(t, [[prometheus], [single], members], load.size.scrapeIntervalMs);
    this.#scene = { random, load, sender, members };
    this.#watches = new Map(this.nodes.map((node) => [node, new QuietWatch(node)]));
    this.#worldDeck = deckOf(random, worldEvents);
    this.#memberDeck = deckOf(random, memberEvents);
  }

  /** Starts all servers at once, and compares them for the first time. */
  static async begin(setting: Setting, options: DayOptions): Promise<Day> {
    const { t, folder, names, checkout, findings } = setting;
    const load = await Load.start(options.size, names);
    const room = new ServerRoom(t, folder);
    const nodes: NodeSettings = { checkout, shiftMs: options.shiftMs ?? 0, extraArguments: ['--log-level=debug'] };
    const day = new Day(
      setting,
      options,
      load,
      await Promise.all([
        room.prometheus(['--scrape.discovery-reload-interval=500ms', '--web.enable-otlp-receiver']),
        room.singleNode(nodes),
        room.cluster(nodes),
      ]),
    );
    await startAll([day.prometheus, ...day.nodes], load);
    findings.note('all servers are ready');
    // Threads start, and all groups are due at once. No series has ended yet, so waiting longer hides nothing.
    await day.#judge(2 * day.#patienceMs);
    return day;
  }

  /**
   * A rollout beside the rounds. It is left out if a member is about to stop, for the reason that `round` gives. It waits until a pod
   * that has just come back has two samples in every server, or only some of them would have a rate for it.
   */
  async replacePod(): Promise<void> {
    await this.#eventsScraped;
    if (this.#isMemberEventNear) return;
    this.#rolloutEnded = sleep(settleIntervals * this.load.size.scrapeIntervalMs);
    const old = await this.load.replacePod();
    await this.#publish();
    old.stop();
  }

  /** Only a round's files are delayed. If each minute's were too, the members would never have the same pods for a whole rule interval. */
  async #publish(delaysMs?: Happening['fileDelaysMs']): Promise<void> {
    await Promise.all(
      [this.prometheus, ...this.nodes].map(async (server) => {
        await sleep(delaysMs?.get(server) ?? 0);
        server.takeFiles(this.load);
      }),
    );
  }

  /**
   * A member is stopped before any series ends. The manual allows a series to stay for five minutes if a process ends before it has written
   * the marker.
   */
  async round(hasMemberEvent: boolean, worldEventsCount = eventsPerRound): Promise<void> {
    const wasDisturbed = this.#ofMembers?.isFault === true;
    await this.#ofMembers?.end?.();
    await this.#endOutages();
    this.#isMemberEventNear = hasMemberEvent;
    if (hasMemberEvent) await this.#rolloutEnded;
    this.#ofMembers = hasMemberEvent ? await this.#happen(this.#memberDeck) : undefined;
    this.#isMemberEventNear = false;
    this.#isDisturbed = wasDisturbed || this.#ofMembers?.isFault === true;
    this.#eventsScraped = this.#twoScrapes();
    for (const { end } of this.#ofWorld.reverse()) await end?.();
    this.#ofWorld = [];
    while (this.#ofWorld.length < worldEventsCount) this.#ofWorld.push(await this.#happen(this.#worldDeck));
    await this.#publish(this.#ofMembers?.fileDelaysMs);
    await this.#judge();
  }

  /**
   * A target that comes back gets two samples in every server before its labels can change. Servers read new files seconds apart, so
   * otherwise only some of them would have a rate under the old labels, and would keep it for five minutes.
   */
  async #endOutages(): Promise<void> {
    const outages = this.#ofWorld.filter(({ isOutage }) => isOutage);
    if (outages.length === 0) return;
    this.#ofWorld = this.#ofWorld.filter(({ isOutage }) => !isOutage);
    this.#eventsScraped = this.#twoScrapes();
    for (const { end } of outages.reverse()) await end?.();
    await this.#eventsScraped;
  }

  #twoScrapes(): Promise<void> {
    return sleep(3 * this.load.size.scrapeIntervalMs);
  }

  /** Ends the events of the last round, and compares once more. */
  end(): Promise<void> {
    return this.round(false, 0);
  }

  async #happen(deck: Generator<DayEvent, never>): Promise<Happening> {
    const happening = await deck.next().value(this.#scene);
    this.#findings.note(happening.text);
    return happening;
  }

  #isCalm(node: Server): boolean {
    return !(this.#isDisturbed && this.members.includes(node));
  }

  async #look(): Promise<Finding[]> {
    const nodes = this.nodes.filter(({ isExpectedUp }) => isExpectedUp);
    const watches = nodes.filter((node) => this.#isCalm(node)).flatMap((node) => this.#watches.get(node) ?? []);
    const seen = await Promise.all([
      compare(this.prometheus, nodes, this.load),
      ...watches.map((watch) => watch.complaints()),
    ]);
    return seen.flat();
  }

  async #judge(patienceMs = this.#patienceMs): Promise<void> {
    await this.#findings.addLasting(() => this.#look(), this.load.size.scrapeIntervalMs, patienceMs);
    this.#findings.add([...this.#watches].flatMap(([node, watch]) => watch.readLog(!this.#isCalm(node))));
  }
}
