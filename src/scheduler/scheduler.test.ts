// Slots and helpers, job by job. Where jobs run and when workers start is tested with the pool, and memory with the ledger.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as settle } from 'node:timers/promises';
import { SimClock } from '../../sim/clock.ts';
import { schedulerOver } from '../../test/fixtures/server/scheduler.ts';
import { gib } from '../base/index.ts';
import { planMemory } from '../server/common/memory-plan.ts';
import { decide } from './decide.ts';
import { type Job, queriesWaitingMax } from './jobs.ts';
import { firstState, queuedCountOf, type ScheduledJob, type SchedulerEvent } from './state.ts';

function stage(limits: Parameters<typeof schedulerOver>[2]) {
  const clock = new SimClock(0);
  const { scheduler } = schedulerOver(clock, planMemory(16 * gib, 2).queryBudget, limits);
  const started: ReturnType<typeof submit>[] = [];
  function submit(job: Job) {
    const watched = { job, state: 'waits', end: (): void => ticket.end() };
    const ticket = scheduler.submit(job, { recall: () => (watched.state = 'recalled') });
    const note = (decision: Awaited<typeof ticket.decision>): void => {
      watched.state = decision.kind === 'start' ? `in ${decision.worker}` : decision.reason;
      if (decision.kind === 'start') started.push(watched);
    };
    void ticket.decision.then(note);
    return watched;
  }
  return { clock, scheduler, submit, started };
}

const statesOf = (jobs: readonly { readonly state: string }[]): string => jobs.map(({ state }) => state).join();

test('a free slot goes to the tenant that has the fewest, and equal ones alternate', async () => {
  const order = async (activeMax: number): Promise<string> => {
    const { scheduler, submit, started } = stage({ activeMax });
    for (const tenant of 'aaaaaabbc') submit({ kind: 'query', tenant });
    await settle();
    for (const { end } of started) await settle(end());
    assert.deepEqual([scheduler.activeCount, scheduler.waitingCount], [0, 0]);
    return started.map(({ job }) => 'tenant' in job && job.tenant).join('');
  };
  assert.equal(await order(1), 'aabcabaaa');
  assert.equal(await order(3), 'aaabcabaa');
});

test('a tenant that has filled the queue gives way to another, but not to itself', async () => {
  const { scheduler, submit } = stage({ activeMax: 1 });
  const ask = (tenant: string) => submit({ kind: 'query', tenant });
  const running = ask('a');
  const flood = Array.from({ length: queriesWaitingMax }, () => ask('a'));
  const surplus = ask('a');
  const other = ask('b');
  await settle();
  assert.equal(statesOf([...flood.slice(-2), surplus, other]), 'waits,queue-full,queue-full,waits');
  running.end();
  flood[0]?.end();
  await settle();
  assert.deepEqual([other.state, scheduler.waitingCount], ['in 1', queriesWaitingMax - 2]);
});

/** `reader`: a letter each for the tenant, the user and the dashboard. */
const queryOf = ([tenant = '', user = '', dashboard]: string): Job => ({ kind: 'query', tenant, user, dashboard });

test('within a tenant its users alternate, and within a user its dashboards', async () => {
  const { submit, started } = stage({ activeMax: 1 });
  for (const reader of 'agw agw agw agw agx agx as1 as2 as3 bgw'.split(' ')) submit(queryOf(reader));
  await settle();
  for (const { end } of started) await settle(end());
  const order = started.map(({ job }) => job.kind === 'query' && `${job.tenant}${job.user}${job.dashboard}`);
  assert.equal(order.join(' '), 'agw agw bgw as1 agx as2 agw as3 agx agw');
});

test('a full queue refuses the newest query of the longest branch, and invented dashboards gain nothing against other users', async () => {
  const { submit } = stage({ activeMax: 1 });
  const wall = Array.from({ length: 701 }, () => submit(queryOf('agw')));
  const invented = Array.from({ length: 300 }, (_, i) =>
    submit({ kind: 'query', tenant: 'a', user: 's', dashboard: `${i}` }),
  );
  const later = ['agx', 'auw', 'bgw', 'agw'].map((reader) => submit(queryOf(reader)));
  await settle();
  assert.equal(statesOf(later), 'waits,waits,waits,queue-full');
  assert.equal(statesOf(wall.slice(-4)), 'waits,queue-full,queue-full,queue-full');
  const more = Array.from({ length: 400 }, (_, i) =>
    submit({ kind: 'query', tenant: 'a', user: 's', dashboard: `-${i}` }),
  );
  await settle();
  const waitingCountOf = (jobs: typeof wall): number => jobs.filter(({ state }) => state === 'waits').length;
  assert.deepEqual([wall, [...invented, ...more]].map(waitingCountOf), [498, 499]);
});

/** How often a decision looks at a job, if so many queries wait. */
function looksCountOf(event: SchedulerEvent, waitingCount: number): number {
  const budget = planMemory(16 * gib, 2).queryBudget;
  const facts = { nowMs: 0, freeBytes: () => gib, residentBytes: () => 0 };
  const events = [{ kind: 'opened' } as const, ...Array.from({ length: waitingCount + 20 }, (_, id) => submitted(id))];
  const empty = firstState({ activeMax: 20, workersMax: 2, memoryBytes: 16 * gib, budget });
  const full = events.reduce((state, each) => decide(state, each, facts).state, empty);
  assert.equal(queuedCountOf(full), waitingCount);
  let looksCount = 0;
  const counting: ProxyHandler<ScheduledJob> = { get: (job, name) => (looksCount++, Reflect.get(job, name)) };
  decide({ ...full, jobs: full.jobs.map((job) => new Proxy(job, counting)) }, event, facts);
  return looksCount;
}

const submitted = (id: number): SchedulerEvent => ({
  kind: 'submitted',
  id,
  job: { kind: 'query', tenant: 'a', user: `user ${id % 3}`, dashboard: `${id}`.padStart(200) },
});

test('with a full queue, each kind of decision looks at each job a bounded number of times', () => {
  for (const event of [submitted(-1), { kind: 'ended', id: 0 }, { kind: 'cancelled', id: 500 }] as const) {
    const looksCount = looksCountOf(event, queriesWaitingMax);
    assert.ok(looksCount > queriesWaitingMax && looksCount < 60 * queriesWaitingMax, `${event.kind}: ${looksCount}`);
  }
});

/** Five workers, of which the first two have a query each. */
async function withOwners() {
  const staged = stage({ workersMax: 5 });
  staged.scheduler.countSpare(1, 4);
  await settle();
  const queries = [1, 2].map(() => staged.submit({ kind: 'query', tenant: 'a' }));
  const help = (owner: number, wantedCount: number) =>
    Array.from({ length: wantedCount }, () => staged.submit({ kind: 'rows', owner, wantedCount }));
  return { ...staged, queries, help };
}

test('a query gets the helpers that it lacks, and all queries no more than there are spare processors', async () => {
  const { help } = await withOwners();
  const helpers = [help(1, 2), help(1, 2), help(2, 2)];
  await settle();
  assert.deepEqual(helpers.map(statesOf), ['in 3,in 4', 'no-worker,no-worker', 'in 5,no-worker']);
});

test('a helper is recalled when its worker gets a query, and when a rule needs its processor', async () => {
  const { submit, help, queries, clock } = await withOwners();
  const helpers = help(1, 3);
  await settle();
  const third = submit({ kind: 'query', tenant: 'a' });
  assert.equal(statesOf(helpers), 'recalled,in 4,in 5');
  // The rule starts a worker of its own while all others are busy, and keeps it.
  const others = [1, 2].map(() => submit({ kind: 'query', tenant: 'a' }));
  const first = submit({ kind: 'quick-rule', tenant: 'a' });
  await clock.advance(200);
  assert.equal(statesOf([...queries, third, ...others, first]), 'in 1,in 2,in 3,in 4,in 5,in 6');
  for (const { end } of [first, ...others, ...helpers]) end();
  const later = help(1, 2);
  await settle();
  const second = submit({ kind: 'quick-rule', tenant: 'a' });
  await settle();
  assert.equal(statesOf([...later, second]), 'in 4,recalled,in 6');
});

test('steps and helpers get no worker while a query waits for a slot', async () => {
  const { scheduler, submit } = stage({ activeMax: 1, workersMax: 2 });
  scheduler.countSpare(1, 1);
  await settle();
  const jobs = [
    submit({ kind: 'query', tenant: 'a' }),
    submit({ kind: 'report', tenant: 'a' }),
    submit({ kind: 'steps', owner: 1 }),
    submit({ kind: 'rows', owner: 1, wantedCount: 1 }),
  ];
  await settle();
  assert.equal(statesOf(jobs), 'in 1,waits,no-worker,no-worker');
});
