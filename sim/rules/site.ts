// Machines that run the real evaluation of rules over a model of the cluster's storage. The model keeps the promises that sim/cluster/
// proves of the real protocols: two stores acknowledge a sample, an answer is complete if at most one member is away, the larger value of
// a timestamp stays, and repair brings each sample to its owners.
import { hashText, secondMs } from '../../src/base/index.ts';
import { decisions, type Decisions } from '../../src/cluster/index.ts';
import type { Labels } from '../../src/model/index.ts';
import {
  type AlertNotice,
  type DocumentText,
  RuleManager,
  type RulePorts,
  type RuleQuery,
  type RuleResult,
  type RuleSample,
  type RuleStorage,
  type SampleSearch,
} from '../../src/rules/index.ts';
import { SimWorld } from '../world.ts';
import { silentLog } from '../silent-log.ts';

/** A bug, planted between the rules and their node. */
export interface RulePlant {
  readonly storage?: (storage: RuleStorage) => RuleStorage;
  readonly ports?: (ports: RulePorts, machine: Machine) => RulePorts;
  readonly isMajority?: Decisions['isMajority'];
}

export interface Machine {
  readonly index: number;
  /** Machines reach each other if they are on the same side. */
  side: number;
  manager: RuleManager | undefined;
  /** Defined while the process is paused: what it will do when it goes on. */
  deferred: (() => void)[] | undefined;
}

/** What a query can see. */
export interface Sight {
  readonly mayLackSamples: boolean;
  read(search: SampleSearch): RuleSample[];
  /** Whether an owner of this series is heard. */
  hears(labels: Labels): boolean;
}

export interface Script {
  answer(query: RuleQuery, sight: Sight): readonly RuleSample[] | Error;
  /** How long a query takes, beyond the usual. */
  durationMsOf(query: RuleQuery): number;
  notified(notices: readonly AlertNotice[]): void;
  /** Called when any store has a sample. */
  stored(sample: RuleSample, isAcknowledged: boolean): void;
  /** Called with the stored samples that a read does not find, because too many members are away. */
  hidden(samples: readonly RuleSample[]): void;
  /** Called before and after each step of a machine that uses a port. */
  onStep(machine: Machine): void;
}

interface Copy {
  readonly sample: RuleSample;
  readonly owners: readonly Machine[];
  readonly holders: Set<Machine>;
}

/** How long gossip takes to find a member dead. */
const suspicionMs = 6 * secondMs;
const unavailable = (): Error => new Error('too few members');
const rankOf = ({ isStale, value }: RuleSample): number => (isStale ? Number.NEGATIVE_INFINITY : value);

export class Site {
  readonly world: SimWorld;
  readonly machines: readonly Machine[];
  readonly #documents: readonly DocumentText[];
  readonly #script: Script;
  readonly #plant: RulePlant;
  /** By metric name, and then by timestamp. */
  readonly #copies = new Map<string, Map<number, Copy[]>>();
  readonly #unrepaired = new Set<Copy>();
  /** When each machine has last reached each other. */
  readonly #heardMs: number[][];

  /** Machines whose indexes differ by 3 are in one zone. */
  constructor(
    seed: number,
    machinesCount: number,
    documents: readonly DocumentText[],
    script: Script,
    plant: RulePlant,
  ) {
    this.world = new SimWorld(seed);
    this.machines = Array.from({ length: machinesCount }, (_, index) => ({
      index,
      side: 0,
      manager: undefined,
      deferred: undefined,
    }));
    this.#heardMs = this.machines.map(() => []);
    this.#documents = documents;
    this.#script = script;
    this.#plant = plant;
    this.#tick();
  }

  #tick(): void {
    this.world.schedule(secondMs, () => this.#tick());
    for (const [index, row] of this.#heardMs.entries())
      for (const to of this.#heardBy(this.machines[index] as Machine)) row[to.index] = this.world.nowMs;
    for (const copy of this.#unrepaired) {
      const reached = [...copy.holders].flatMap((holder) => this.#heardBy(holder));
      for (const owner of copy.owners) if (reached.includes(owner)) copy.holders.add(owner);
      if (copy.owners.every((owner) => copy.holders.has(owner))) this.#unrepaired.delete(copy);
    }
  }

  #heardBy(from: Machine): Machine[] {
    const isUp = ({ manager, deferred }: Machine): boolean => manager !== undefined && deferred === undefined;
    return isUp(from) ? this.machines.filter((other) => isUp(other) && other.side === from.side) : [];
  }

  #ownersAt(number: number): Machine[] {
    const { machines } = this;
    return machines.slice(0, 3).map((_, rank) => machines[(number + rank) % machines.length] as Machine);
  }

  #ownersOf(labels: Labels): Machine[] {
    return this.#ownersAt(Number.parseInt(hashText(labels.key()).slice(0, 6), 16));
  }

  /** Whether senders can write. */
  get takesWrites(): boolean {
    return this.machines.some((machine) => this.#heardBy(machine).length >= Math.min(2, this.machines.length));
  }

  start(machine: Machine): void {
    if (machine.manager) return;
    const sound = this.#portsOf(machine, () => machine.manager === manager);
    const ports = this.#plant.ports?.(sound, machine) ?? sound;
    const manager: RuleManager = new RuleManager(() => ports);
    machine.manager = manager;
    manager.follow(this.#documents, '');
  }

  kill(machine: Machine): void {
    machine.manager = machine.deferred = undefined;
  }

  pause(machine: Machine): void {
    if (machine.manager) machine.deferred ??= [];
  }

  resume(machine: Machine): void {
    const { deferred = [] } = machine;
    machine.deferred = undefined;
    for (const act of deferred) this.world.schedule(0, act);
  }

  /** The samples that `heard` have, by default all machines. */
  read({ labels, fromMs, toMs }: SampleSearch, heard = this.machines): RuleSample[] {
    const byTime = this.#copies.get(labels.metricName) ?? new Map<number, Copy[]>();
    const timesMs =
      fromMs === toMs ? [fromMs] : [...byTime.keys()].filter((ms) => ms >= fromMs && ms <= toMs).sort((a, b) => a - b);
    const wanted = labels.entries();
    return timesMs.flatMap((timeMs) => {
      const seen = (byTime.get(timeMs) ?? [])
        .filter(
          ({ sample, holders }) =>
            wanted.every(([name, value]) => sample.labels.get(name) === value) && heard.some((one) => holders.has(one)),
        )
        .map(({ sample }) => sample)
        .sort((a, b) => (rankOf(a) < rankOf(b) ? -1 : 1));
      return [...new Map(seen.map((sample) => [sample.labels.key(), sample])).values()].filter(
        ({ isStale }) => !isStale,
      );
    });
  }

  #sightOf(machine: Machine): Sight {
    const { machines } = this;
    const heard = this.#heardBy(machine);
    const isHeard = (owners: readonly Machine[]): boolean => owners.some((owner) => heard.includes(owner));
    const mayLackSamples = !decisions.mayLeaveOut(machines.length - heard.length);
    const isUsable = this.#plant.isMajority
      ? this.#plant.isMajority(heard.length, machines.length)
      : decisions.isMajority(heard.length, machines.length) &&
        machines.every(({ index }) => isHeard(this.#ownersAt(index)));
    if (mayLackSamples && !isUsable) throw unavailable();
    return {
      mayLackSamples,
      read: (search) => {
        const found = this.read(search, heard);
        if (mayLackSamples)
          this.#script.hidden(
            this.read(search).filter((sample) => !found.some(({ timeMs }) => timeMs === sample.timeMs)),
          );
        return found;
      },
      hears: (labels) => isHeard(this.#ownersOf(labels)),
    };
  }

  /** Returns whether enough stores have it. If the owners do not suffice, others take hints. */
  #store(from: Machine, sample: RuleSample): boolean {
    const heard = this.#heardBy(from);
    const owners = this.#ownersOf(sample.labels);
    const targets = [...new Set([...owners, ...heard])].filter((machine) => heard.includes(machine));
    const quorum = Math.min(2, this.machines.length);
    const copy = {
      sample,
      owners,
      holders: new Set(targets.filter((target, rank) => rank < quorum || owners.includes(target))),
    };
    const byTime = this.#copies.get(sample.labels.metricName) ?? new Map<number, Copy[]>();
    this.#copies.set(sample.labels.metricName, byTime.set(sample.timeMs, [...(byTime.get(sample.timeMs) ?? []), copy]));
    this.#unrepaired.add(copy);
    this.#script.stored(sample, targets.length >= quorum);
    return targets.length >= quorum;
  }

  #portsOf(machine: Machine, isAlive: () => boolean): RulePorts {
    const { world } = this;
    const script = this.#script;
    const run = (act: () => void): void => {
      if (!isAlive()) return;
      if (machine.deferred) machine.deferred.push(() => run(act));
      else act();
    };
    const later = (extraMs = 0): Promise<void> =>
      new Promise((resolve) =>
        world.schedule(extraMs + 1 + world.random.below(40), () =>
          run(() => {
            script.onStep(machine);
            run(resolve);
          }),
        ),
      );
    /** A fault may come before the work, and between the work and its answer. */
    const step = async <Result>(work: () => Result, durationMs = 0): Promise<Result> => {
      await later();
      const result = work();
      await later(durationMs);
      return result;
    };
    const storage: RuleStorage = {
      query: (queries) =>
        step(
          () => {
            const sight = this.#sightOf(machine);
            const resultOf = (samples: readonly RuleSample[] | Error): RuleResult | Error =>
              samples instanceof Error ? samples : { ...sight, samples };
            return queries.map((query) => resultOf(script.answer(query, sight)));
          },
          queries.reduce((sumMs, query) => sumMs + script.durationMsOf(query), 0),
        ),
      read: (searches) =>
        step(() =>
          searches.map((search) =>
            search.isOfOneCopy ? this.read(search, [machine]) : this.#sightOf(machine).read(search),
          ),
        ),
      // Each sample has its own way, so a write that is cut off leaves a part.
      append: async (samples) => {
        const stored = await Promise.all(samples.map((sample) => step(() => this.#store(machine, sample))));
        if (stored.includes(false)) throw unavailable();
        return undefined;
      },
    };
    return {
      storage: this.#plant.storage?.(storage) ?? storage,
      clock: {
        ...world.clock,
        nowMs: () => Math.floor(world.clock.nowMs()),
        setTimer: (ms, act) => world.schedule(ms, () => run(act)),
      },
      log: silentLog,
      duty: async (partition) => {
        const owners = this.#ownersAt(partition);
        const isDead = ({ index }: Machine): boolean =>
          world.nowMs - (this.#heardMs[machine.index]?.[index] ?? 0) > suspicionMs;
        return owners.includes(machine)
          ? { rank: owners.indexOf(machine), areDead: owners.map((owner) => owner !== machine && isDead(owner)) }
          : undefined;
      },
      notify: async (notices) => {
        script.notified(notices);
        await later();
        return 'taken';
      },
    };
  }
}
