// One group on the machines of site.ts, for scenarios that are written step by step. Times are seconds after a slot, and machines are
// named by their rank. The group has a slot each minute, so the owners' turns are 10 s apart.
//
// It records a value that falls by 1 each second. So a result from samples that were still on their way is too large, and stays.
import assert from 'node:assert/strict';
import { minuteMs, present, secondMs } from '../../src/base/index.ts';
import { Labels } from '../../src/model/index.ts';
import { sleep } from '../../src/ports/index.ts';
import { partitionOf, type RulePorts, type RuleQuery, type RuleSample, slotName } from '../../src/rules/index.ts';
import { named } from './incidents.ts';
import { type Machine, Site } from './site.ts';

/** `finish`: the write that calls a slot done. */
type Operation = 'duty' | 'read' | 'query' | 'notify' | 'finish';

/** The operation waits for it. `writeProgress` stores only the progress of a `finish`, as a write that is cut off may. */
type Interruption = (writeProgress: () => Promise<unknown>) => unknown;

const place = { tenant: 'default', namespace: 'n', group: 'g' };
const rules = [
  { record: 'level', expr: 'falling' },
  { alert: 'High', expr: 'high' },
];
const senderSpeed = 3;
const never = (): Promise<never> => new Promise(() => undefined);

export class RuleStage {
  /** Each with its second. */
  readonly notifications: string[] = [];
  readonly #site: Site;
  readonly #highUntil: number;
  readonly #interruptions: { machine: Machine; operation: Operation; act: Interruption }[] = [];
  #zeroMs = 0;
  #outage: { readonly from: number; readonly until: number } | undefined;

  private constructor(machinesCount: number, highUntil: number) {
    this.#highUntil = highUntil;
    const text = JSON.stringify({ name: place.group, interval: '1m', query_offset: '0s', rules });
    this.#site = new Site(
      1,
      machinesCount,
      [{ name: 'rules/default/n/g', text }],
      {
        answer: (query) => this.#answer(query),
        durationMsOf: () => 0,
        notified: (notices) => {
          for (const { endsAtMs } of notices)
            this.notifications.push(
              `${Math.floor(this.#now)} ${this.#secondOf(endsAtMs) > this.#now ? 'firing' : 'resolved'}`,
            );
        },
        stored() {},
        hidden() {},
        onStep() {},
      },
      { ports: (ports, machine) => this.#interruptible(ports, machine) },
    );
  }

  /** The group has run for a while when this resolves. The condition of its alert holds from second 60 until `highUntil`. */
  static async start({ machinesCount = 3, highUntil = Infinity } = {}): Promise<RuleStage> {
    const stage = new RuleStage(machinesCount, highUntil);
    const site = stage.#site;
    stage.#zeroMs = site.world.clock.nowMs() + 3 * minuteMs;
    for (const machine of site.machines) site.start(machine);
    await stage.until(-60);
    stage.#zeroMs = present(stage.#stored(slotName).at(-1), 'a slot').timeMs + minuteMs;
    await stage.until(30);
    return stage;
  }

  async until(second: number): Promise<void> {
    await this.#site.world.runSettledUntil(() => false, (second - this.#now) * secondMs);
  }

  async at(second: number, event: 'kill' | 'start' | 'resume', ...ranks: number[]): Promise<void> {
    await this.until(second);
    this.now(event, ...ranks);
  }

  now(event: 'kill' | 'start' | 'pause' | 'resume', ...ranks: number[]): void {
    for (const rank of ranks) this.#site[event](this.#machineOf(rank));
  }

  /** The sender could write nothing in this time, and then sends its backlog. */
  delaySamples(from: number, until: number): void {
    this.#outage = { from, until };
  }

  /** Several interruptions of one operation apply to its next calls, one after the other. */
  beforeNext(rank: number, operation: Operation, act: Interruption): void {
    this.#interruptions.push({ machine: this.#machineOf(rank), operation, act });
  }

  sleep(seconds: number): Promise<void> {
    return sleep(this.#site.world.clock, seconds * secondMs);
  }

  /** The next evaluations of this owner take so many seconds. */
  slowDown(rank: number, ...durations: number[]): void {
    for (const seconds of durations) this.beforeNext(rank, 'query', () => this.sleep(seconds));
  }

  /** These machines go on storing samples, but their rules hang. */
  hang(...ranks: number[]): void {
    for (const rank of ranks) this.beforeNext(rank, 'duty', never);
  }

  /** The seconds at which a metric has samples, from 0 on. */
  secondsOf(name: string): number[] {
    return this.#stored(name).flatMap(({ timeMs }) => (timeMs >= this.#zeroMs ? this.#secondOf(timeMs) : []));
  }

  /** Runs until this second. By then each slot must have its right value, and each interruption must have happened. */
  async finish(second: number): Promise<void> {
    await this.until(second);
    const recorded = this.#stored('level').map(({ timeMs, value }) => [this.#secondOf(timeMs), value] as const);
    const right = Array.from({ length: Math.floor(second / 60) }, (_, index) => [60 * (index + 1), -60 * (index + 1)]);
    assert.deepEqual(
      recorded.filter(([slot]) => slot > 0),
      right,
    );
    assert.deepEqual(
      this.#interruptions.map(({ operation }) => operation),
      [],
    );
  }

  get #now(): number {
    return this.#secondOf(this.#site.world.clock.nowMs());
  }

  #secondOf(timeMs: number): number {
    return (timeMs - this.#zeroMs) / secondMs;
  }

  #machineOf(rank: number): Machine {
    const { machines } = this.#site;
    return present(machines[(partitionOf(place) + rank) % machines.length], 'a machine');
  }

  #stored(name: string): RuleSample[] {
    return this.#site.read({ labels: named(name), fromMs: 0, toMs: Infinity });
  }

  #answer({ text, timeMs }: RuleQuery): RuleSample[] {
    const outage = this.#outage;
    const arrived = outage ? outage.from + senderSpeed * Math.max(0, this.#now - outage.until) : this.#now;
    const second = Math.min(this.#secondOf(timeMs), arrived);
    const hasResult = text === 'falling' || (text === 'high' && second >= 60 && second < this.#highUntil);
    return hasResult ? [{ labels: Labels.empty, timeMs, value: -second }] : [];
  }

  #interruptible(ports: RulePorts, machine: Machine): RulePorts {
    const { storage } = ports;
    const reach = async (operation: Operation, progress: readonly RuleSample[] = []): Promise<void> => {
      const index = this.#interruptions.findIndex((each) => each.machine === machine && each.operation === operation);
      if (index >= 0) await this.#interruptions.splice(index, 1)[0]?.act(() => storage.append(progress));
      if (!machine.manager) await never();
    };
    return {
      ...ports,
      duty: (partition) => reach('duty').then(() => ports.duty(partition)),
      notify: (...message) => reach('notify').then(() => ports.notify(...message)),
      storage: {
        read: (searches) => reach('read').then(() => storage.read(searches)),
        async query(queries) {
          if (queries.some(({ text }) => text === 'falling')) await reach('query');
          return storage.query(queries);
        },
        async append(samples) {
          const done = samples.filter(({ labels, value }) => labels.metricName === slotName && value > 0);
          if (done.length > 0) await reach('finish', done);
          return storage.append(samples);
        },
      },
    };
  }
}
