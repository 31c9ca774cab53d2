// The scheduler in virtual time, with jobs of all kinds, readers that flood it, too little memory, and workers that die or hang. After
// each decision it checks the invariants of docs/scheduler.md, from what the jobs and workers have seen.
//
// A worker computes one job after the other. Some queries hold their memory until a read has ended, as if two members read from each other.
import assert from 'node:assert/strict';
import { gib, hourMs, mib, minuteMs, present, secondMs, type SeededRandom } from '../src/base/index.ts';
import {
  decide,
  firstState,
  type Job,
  jobPolicies,
  type SchedulerAction,
  type SchedulerEvent,
} from '../src/scheduler/index.ts';

const budget = { bytesMax: 1000 * mib, queryBytesMax: 700 * mib, shareBytesMax: 300 * mib, forSmallBytes: 50 * mib };
const loadMs = 4 * minuteMs;
const startMsMax = 300;
const ruleMsMax = 20;
/** A busy worker is given 200 ms, and then another starts. A rule may need a second attempt at that, and shares it with a few others. */
const ruleWaitMsMax = 2 * (200 + startMsMax) + 10 * ruleMsMax;

interface PlayedJob {
  readonly id: number;
  readonly job: Job;
  readonly sizeBytes: number;
  readonly workMs: number;
  /** The start of its attempt. */
  sinceMs: number;
  isRetry: boolean;
  /** Undefined while it waits. The replica worker is 0. */
  worker: number | undefined;
  heldBytes: number;
  isRecalled: boolean;
  /** The groups that have got a slot while it waited, since its own group at that level last got one. */
  readonly overtakenBy: readonly Set<string | undefined>[];
  onEnd: (() => void) | undefined;
}

/** Tenant, user and dashboard. Empty for a job that takes no slot of clients. */
function pathOf(job: Job): (string | undefined)[] {
  if (job.kind === 'query') return [job.tenant, job.user, job.dashboard];
  return job.kind === 'report' ? [job.tenant, undefined, undefined] : [];
}

interface PlayedWorker {
  /** When it has computed all that it has got. Infinite if it hangs. */
  freeMs: number;
}

export class SchedulerWorld {
  /** What has happened, and how often. */
  readonly counts = new Map<string, number>();
  readonly #random: SeededRandom;
  readonly #hasFaults: boolean;
  readonly #jobs = new Map<number, PlayedJob>();
  readonly #workers = new Map<number, PlayedWorker>([[0, { freeMs: 0 }]]);
  readonly #reservations = { high: 0, normal: 0 };
  /** The latest first. */
  readonly #agenda: { readonly atMs: number; readonly happen: () => void }[] = [];
  #state;
  #nowMs = 0;
  #diedMs = -Infinity;
  #wakeMs = Infinity;
  #nextId = 1;

  /** Bounds of waits hold only without faults. */
  constructor(random: SeededRandom, hasFaults: boolean, activeMax = 4 + random.below(8)) {
    this.#random = random;
    this.#hasFaults = hasFaults;
    const workersMax = 1 + random.below(4);
    this.#state = firstState({ activeMax, workersMax, memoryBytes: 8 * gib, budget });
  }

  play(): void {
    const random = this.#random;
    this.#tell({ kind: 'opened' });
    this.#every(8 * secondMs, () => {
      for (let count = random.below(40); count > 0; count--) this.#query('flood/grafana/wall', 2 * mib, 400);
    });
    this.#every(20 * secondMs, () => {
      for (let count = random.below(30); count > 0; count--) this.#query(`flood/script/${this.#nextId}`, 2 * mib, 100);
    });
    this.#every(4 * secondMs, () => this.#query(`flood/user ${random.below(2)}`, 2 * mib, 50));
    this.#every(4 * secondMs, () => this.#query(`flood/grafana/dashboard ${random.below(2)}`, 2 * mib, 50));
    this.#every(2 * secondMs, () => this.#query(`tenant ${random.below(3)}`, 2 * mib, 50));
    this.#every(15 * secondMs, () => this.#query('large', (300 + random.below(400)) * mib, 3 * secondMs));
    this.#every(secondMs, () => this.#submit({ kind: 'quick-rule', tenant: 'a' }, this.#sizeOfHigh(), ruleMsMax));
    this.#every(20 * secondMs, () =>
      this.#submit({ kind: 'slow-rule', tenant: 'a' }, this.#sizeOfHigh(), 4 * secondMs),
    );
    this.#every(40 * secondMs, () => this.#submit({ kind: 'untried-rule', tenant: 'a' }, 0, 10 * secondMs));
    this.#every(minuteMs, () => this.#submit({ kind: 'long-rule', tenant: 'b' }, 0, 2 * minuteMs));
    this.#every(30 * secondMs, () => this.#submit({ kind: 'report', tenant: 'flood' }, mib, 200));
    this.#every(secondMs, () => this.#read());
    if (this.#hasFaults) {
      const someWorker = (): number => [...this.#workers.keys()][random.below(this.#workers.size)] ?? 0;
      this.#every(30 * secondMs, () => this.#die(someWorker()));
      this.#every(3 * minuteMs, () => Object.assign(this.#workers.get(someWorker() || -1) ?? {}, { freeMs: Infinity }));
      this.#every(3 * secondMs, () => this.#tell({ kind: 'cancelled', id: this.#nextId - 1 - random.below(20) }));
    }
    for (let next = this.#step(); next && this.#nowMs < 2 * hourMs; next = this.#step());
    assert.deepEqual([...this.#jobs.values()], [], 'every job ends');
    assert.deepEqual(
      [this.#state.jobs, this.#reservations],
      [[], { high: 0, normal: 0 }],
      'every slot and reservation is freed',
    );
    assert.equal(this.#state.workers.length, 1, 'only the first worker stays');
  }

  /** False if nothing is left to happen. */
  #step(): boolean {
    const next = this.#agenda.at(-1);
    this.#nowMs = Math.min(next?.atMs ?? Infinity, this.#wakeMs);
    if (this.#nowMs === Infinity) return false;
    if (this.#nowMs === this.#wakeMs) this.#tell({ kind: 'time' });
    else this.#agenda.pop()?.happen();
    return true;
  }

  #at(atMs: number, happen: () => void): void {
    if (atMs < Infinity)
      this.#agenda.splice(this.#agenda.findLastIndex((each) => each.atMs > atMs) + 1, 0, { atMs, happen });
  }

  #every(meanMs: number, happen: () => unknown): void {
    const atMs = this.#nowMs + this.#random.below(2 * meanMs);
    if (atMs < loadMs) this.#at(atMs, () => (happen(), this.#every(meanMs, happen)));
  }

  #count(what: string): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1);
  }

  #sizeOfHigh(): number {
    return this.#random.below(20) === 0 ? 500 * mib : 0;
  }

  #query(reader: string, sizeBytes: number, workMsMax: number): void {
    const [tenant = '', user = '', dashboard] = reader.split('/');
    this.#submit({ kind: 'query', tenant, user, dashboard }, sizeBytes, workMsMax);
  }

  #read(sizeBytes = this.#sizeOfHigh(), onEnd?: () => void): void {
    this.#submit({ kind: 'read', replicaBusyMs: this.#random.below(200) }, sizeBytes, 20, onEnd);
  }

  #submit(job: Job, sizeBytes: number, workMsMax: number, onEnd?: () => void): void {
    const id = this.#nextId++;
    const waiting = {
      sinceMs: this.#nowMs,
      isRetry: false,
      worker: undefined,
      heldBytes: 0,
      isRecalled: false,
      overtakenBy: pathOf(job).map(() => new Set<string | undefined>()),
    };
    this.#jobs.set(id, { id, job, sizeBytes, workMs: 1 + this.#random.below(workMsMax), onEnd, ...waiting });
    this.#tell({ kind: 'submitted', id, job });
  }

  #freeBytes = (): number => this.#jobs.values().reduce((bytes, { heldBytes }) => bytes - heldBytes, budget.bytesMax);

  #tell(event: SchedulerEvent): void {
    // A decision that changed the state before it would throw.
    for (const each of [
      this.#state,
      this.#state.jobs,
      this.#state.workers,
      ...this.#state.jobs,
      ...this.#state.workers,
    ])
      Object.freeze(each);
    const facts = { nowMs: this.#nowMs, freeBytes: this.#freeBytes, residentBytes: () => gib };
    const { state, actions, wakeMs } = decide(this.#state, event, facts);
    this.#state = state;
    this.#wakeMs = Math.max(wakeMs, this.#nowMs);
    for (const action of actions) this.#carryOut(action);
    this.#check();
  }

  #carryOut(action: SchedulerAction): void {
    this.#count(action.kind === 'refuse' ? action.reason : action.kind);
    const played = 'id' in action ? present(this.#jobs.get(action.id), 'a job that has not ended') : undefined;
    if (played && action.kind === 'start') this.#start(played, action.worker ?? 0, action.memoryLimit === 'share');
    if (played && action.kind === 'refuse') this.#forget(played);
    if (played && action.kind === 'recall') played.isRecalled = true;
    if (action.kind === 'stuck') assert.ok(this.#hasFaults, 'no job is stuck unless its worker hangs');
    if ('isHigh' in action) this.#reservations[action.isHigh ? 'high' : 'normal'] += action.kind === 'reserve' ? 1 : -1;
    if ('id' in action || !('worker' in action)) return;
    const { kind, worker } = action;
    if (kind === 'spawn')
      this.#workers.set(worker, {
        freeMs: this.#nowMs + this.#random.below(this.#hasFaults ? 5 * secondMs : startMsMax),
      });
    const respond = (): unknown => this.#workers.has(worker) && this.#tell({ kind: 'responded', worker });
    if (kind === 'spawn' || kind === 'ping')
      this.#at(Math.max(this.#nowMs, this.#workers.get(worker)?.freeMs ?? 0), respond);
    if (kind === 'kill') this.#at(this.#nowMs + 1, () => this.#die(worker));
    if (kind !== 'end') return;
    assert.deepEqual(this.#in(worker), [], 'only a worker without jobs is ended');
    this.#workers.delete(worker);
  }

  #in(worker: number): PlayedJob[] {
    return [...this.#jobs.values()].filter((each) => each.worker === worker);
  }

  #start(played: PlayedJob, id: number, hasShare: boolean): void {
    const { job } = played;
    const worker = present(this.#workers.get(id), 'a worker that is alive');
    const beginMs = Math.max(this.#nowMs, worker.freeMs);
    this.#checkStart(played, id, beginMs);
    played.worker = id;
    if (job.kind !== 'rows') worker.freeMs = beginMs + played.workMs;
    const whileThere = (happen: () => void) => (): unknown =>
      this.#jobs.has(played.id) && played.worker === id && happen();
    const begin = (): void => {
      const roomBytes = Math.min(this.#freeBytes(), hasShare ? budget.shareBytesMax : Infinity);
      if (played.sizeBytes > roomBytes) return this.#refuseMemory(played);
      played.heldBytes = played.sizeBytes;
      const end = whileThere(() => this.#end(played));
      const isLarge = job.kind === 'query' && job.tenant === 'large';
      if (isLarge) this.#askForHelp(id);
      this.#at(this.#nowMs + played.workMs, whileThere(isLarge ? () => this.#read(500 * mib, end) : end));
    };
    this.#at(beginMs, whileThere(begin));
  }

  #askForHelp(owner: number): void {
    const wantedCount = this.#random.below(4);
    for (let i = 0; i < wantedCount; i++) this.#submit({ kind: 'rows', owner, wantedCount }, 0, secondMs);
    if (wantedCount === 0) this.#submit({ kind: 'steps', owner }, mib, 100);
  }

  #refuseMemory(played: PlayedJob): void {
    Object.assign(played, { worker: undefined, isRetry: true, sinceMs: this.#nowMs });
    this.#tell({ kind: 'out-of-memory', id: played.id });
  }

  #forget({ id, onEnd }: PlayedJob): void {
    this.#jobs.delete(id);
    if (onEnd) this.#at(this.#nowMs, onEnd);
  }

  #end(played: PlayedJob): void {
    this.#forget(played);
    this.#tell({ kind: 'ended', id: played.id });
  }

  #die(worker: number): void {
    if (worker === 0 || !this.#workers.delete(worker)) return;
    this.#count('died');
    this.#diedMs = this.#nowMs;
    this.#tell({ kind: 'died', worker });
    for (const played of this.#in(worker)) this.#end(played);
  }

  #checkStart(played: PlayedJob, worker: number, beginMs: number): void {
    const { job, isRetry, sinceMs } = played;
    const others = this.#in(worker).filter((each) => each.job.kind !== 'rows');
    const { priority } = jobPolicies[job.kind];
    this.#count(`${job.kind}${isRetry ? ' again' : ''}${job.kind === 'read' && worker > 0 ? ' in a lent worker' : ''}`);
    if (priority === 'low' || priority === 'preemptible' || (job.kind === 'read' && worker > 0))
      assert.deepEqual(others, [], 'steps, rows and reads take only idle workers');
    if (job.kind === 'long-rule') {
      const isForClients = this.#state.workers.some(({ id, serves }) => id === worker && serves === 'clients');
      assert.ok(others.length === 0 && !isForClients, 'a long rule takes an idle worker that clients do not need');
    } else assert.ok(!others.some((each) => each.job.kind === 'long-rule'), 'no job waits behind a long rule');
    if (!isRetry) this.#checkOvertaking(played);
    if (this.#hasFaults) return;
    if (worker > 0) assert.ok(!others.some((each) => each.job.kind === 'read'), 'a lent worker gets no other job');
    if (
      job.kind === 'quick-rule' &&
      !isRetry &&
      !this.#jobs.values().some((each) => each.job.kind === job.kind && each.isRetry)
    )
      assert.ok(beginMs - sinceMs <= ruleWaitMsMax, `a rule has waited for ${beginMs - sinceMs} ms`);
  }

  /** At each level, a group with nothing running is served before any other group is served twice. */
  #checkOvertaking(started: PlayedJob): void {
    let family = [...this.#jobs.values()].filter(({ job, isRetry }) => pathOf(job).length > 0 && !isRetry);
    for (const [level, name] of pathOf(started.job).entries()) {
      const groups = Map.groupBy(family, ({ job }) => pathOf(job)[level]);
      family = groups.get(name) ?? [];
      for (const { overtakenBy } of family) overtakenBy[level]?.clear();
      for (const [other, jobs] of groups) {
        if (other === name || jobs.some(({ worker }) => worker !== undefined)) continue;
        for (const { overtakenBy } of jobs) {
          assert.ok(!overtakenBy[level]?.has(name), `${name} has overtaken ${other} twice`);
          overtakenBy[level]?.add(name);
        }
      }
    }
  }

  #isQueued(id: number): boolean {
    return this.#state.jobs.some((each) => each.id === id && each.stage.name === 'queued');
  }

  #holdersCountOf(kind: Job['kind']): number {
    return this.#state.jobs.filter(({ job, stage }) => job.kind === kind && stage.name !== 'queued').length;
  }

  #check(): void {
    const { activeMax, workersMax } = this.#state.limits;
    const all = [...this.#jobs.values()];
    const running = all.filter(({ worker }) => worker !== undefined);
    const countOf = (...kinds: Job['kind'][]): number => running.filter(({ job }) => kinds.includes(job.kind)).length;
    const retriedCount = running.filter(({ job, isRetry }) => job.kind === 'query' && isRetry).length;
    const clientsCount = countOf('query', 'report') - retriedCount;
    assert.ok(clientsCount <= activeMax && retriedCount <= 1, 'queries keep their concurrency');
    assert.ok(
      Math.max(countOf('quick-rule'), countOf('slow-rule')) <= Math.max(1, activeMax >> 1),
      'rules keep their concurrency',
    );
    assert.ok(
      this.#state.workers.filter(({ serves }) => serves === 'clients').length <= workersMax,
      'workers keep their limit',
    );
    assert.ok(countOf('untried-rule') <= 1, 'a slow rule waits behind one untried rule at most');
    assert.ok(
      this.#state.workers.filter(({ serves }) => serves === 'long-rule').length <= Math.max(1, workersMax >> 1),
      'long rules keep their limit of workers',
    );
    assert.ok(this.#reservations.normal <= 1 && this.#reservations.high <= 5, 'each kind has one reservation at most');
    const working = new Set(
      running
        .filter(({ job, worker }) => job.kind !== 'rows' && this.#workers.has(worker || -1))
        .map(({ worker }) => worker),
    );
    const helpers = running.filter(
      ({ job, isRecalled, worker }) => job.kind === 'rows' && !isRecalled && this.#workers.has(worker ?? -1),
    );
    assert.ok(helpers.length <= Math.max(0, workersMax - working.size), 'helpers use only spare processors');
    assert.ok(!helpers.some(({ worker }) => working.has(worker)), 'a helper is recalled when its worker gets a job');
    for (const { id, job, worker, isRetry, sinceMs } of all) {
      if (worker !== undefined) continue;
      // After the death of the last worker, queries wait for the next.
      if (job.kind === 'query' && !isRetry && this.#nowMs > this.#diedMs + secondMs)
        assert.equal(clientsCount, activeMax, 'no query waits while a slot is free');
      if (job.kind === 'slow-rule' && this.#isQueued(id) && !isRetry)
        assert.ok(
          this.#holdersCountOf(job.kind) >= Math.max(1, activeMax >> 1),
          'only slow rules keep a slow rule from a slot',
        );
      // A read may queue behind other reads, each of which begins in time and is short.
      if (job.kind === 'read') assert.ok(this.#nowMs - sinceMs <= 4 * secondMs, 'a read waits for memory only briefly');
    }
  }
}
