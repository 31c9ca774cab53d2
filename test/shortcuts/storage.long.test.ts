// Cached lists, their facts, late labels and united reads change no answer. Over the real storage, each query, rule and list is compared
// with an evaluation that has none of them.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gib, mib, minuteMs, SeededRandom } from '../../src/base/index.ts';
import { type ListFacts, nameMatcher, type Tenants } from '../../src/model/index.ts';
import { createInlineChannel } from '../../src/ports/index.ts';
import { LimitedQueryControl, PromqlEngine, ReplicaLabels, seriesView } from '../../src/promql/index.ts';
import { planMemory } from '../../src/server/common/memory-plan.ts';
import { newLedgerMemory } from '../../src/server/query/ledger.ts';
import { QueryMemory, SharedQueryControl } from '../../src/server/query/memory.ts';
import { type Session, TypedCalls } from '../../src/server/query/typed-calls.ts';
import { type CachedList, SeriesListCache } from '../../src/storage/reader/series-list-cache.ts';
import type { World } from '../crash/world.ts';
import { openStore } from '../long-range/store.ts';
import { casesCount, testSeeds } from '../support/seeds.ts';
import { pick } from '../view/targets.ts';
import { expressions, Rollouts } from './rollouts.ts';
import { disturb, NoCache, scrape } from './store.ts';

const engine = new PromqlEngine();
const replicaLabels = new ReplicaLabels();
const viewOf = (session: Session, { tenants }: { readonly tenants: Tenants }) =>
  seriesView(session, { replicaLabels, tenants });

/** Loses the labels of two lists in three. */
class ForgetfulCache extends SeriesListCache {
  hitsCount = 0;

  override labelsOf(list: CachedList): ReturnType<SeriesListCache['labelsOf']> {
    return this.hitsCount++ % 3 === 0 ? super.labelsOf(list) : undefined;
  }
}

/** The planted bug: a list whose members have changed keeps the facts of the one before, if it is as long. */
class StaleCache extends ForgetfulCache {
  readonly #facts = new Map<string, ListFacts>();

  override add(...[key, found]: Parameters<SeriesListCache['add']>): CachedList {
    const list = super.add(key, found);
    const name = `${key} ${found.places.firstPlace.length}`;
    const facts = this.#facts.get(name) ?? list.facts;
    this.#facts.set(name, facts);
    return { ...list, facts };
  }
}

/** The rules of a query worker. Each has `bytesMax`. */
function rulesOver({ storage, clock }: World, bytesMax = 64 * mib) {
  const queryBudget = { ...planMemory(8 * gib, 2).queryBudget, queryBytesMax: bytesMax };
  const start = { memory: { queryBudget }, account: { ofNode: newLedgerMemory(), ofThread: newLedgerMemory() } };
  const memory = new QueryMemory({ start, channels: { budget: createInlineChannel()[0] }, ports: {} });
  const sessions: Session[] = [];
  const calls = new TypedCalls({
    clock,
    engine: () => engine,
    rulesBytesMax: 64 * mib,
    control: () => new SharedQueryControl({ use: 'rule', memoryLimit: 'free' }, memory),
    openSession: () => sessions[sessions.push(storage.reader.openQuerySession()) - 1] as Session,
    view: viewOf,
  });
  return async (texts: readonly string[], tenants: Tenants, isUnited: boolean) => {
    const queries = texts.map((text) => ({ text, timeMs: clock.nowMs(), isRepeated: true }));
    const results = await clock.runUntil(
      calls.evaluate({
        id: 1,
        tenants,
        queuedMs: 0,
        memoryLimit: 'free',
        subqueryStepMs: minuteMs,
        queries,
        areQuick: isUnited,
      }),
    );
    assert.equal(memory.heldBytes, 0);
    return { results, readsCount: sessions.splice(0).length };
  };
}

async function panelOf({ storage, clock }: World, text: string, tenants: Tenants): Promise<unknown> {
  const session = storage.reader.openQuerySession();
  const query = { text, startMs: clock.nowMs() - 3 * minuteMs, endMs: clock.nowMs(), stepMs: minuteMs };
  const asked = engine.rangeQuery(query, viewOf(session, { tenants }), new LimitedQueryControl());
  return clock.runUntil(asked.catch(String)).finally(() => session.close());
}

async function seriesOf({ storage, clock }: World, tenants: Tenants, limit: number | undefined): Promise<string[]> {
  const session = storage.reader.openQuerySession();
  const selectors = [[nameMatcher('orders_total')], [nameMatcher('latency')]];
  const request = { selectors, startMs: clock.nowMs() - 10 * minuteMs, endMs: clock.nowMs(), limit };
  const asked = viewOf(session, { tenants }).series(request, new LimitedQueryControl());
  return (await clock.runUntil(asked).finally(() => session.close())).map(String);
}

async function compare(seed: number, cache: ForgetfulCache): Promise<void> {
  const random = new SeededRandom(seed);
  const world = await openStore();
  const pods = { default: new Rollouts(random, world.clock.nowMs()), shop: new Rollouts(random, world.clock.nowMs()) };
  const rules = rulesOver(world);
  for (let step = 1; step <= 60; step++) {
    await scrape(world, pods, 1 + random.below(12));
    if (random.below(6) === 0) await disturb(world, random, step);
    for (const tenants of [['default'], ['shop'], ['default', 'shop']]) {
      const panel = pick(random, expressions);
      const answers = async (lists: SeriesListCache) => {
        Object.assign(world.storage.reader, { lists });
        const listed = [];
        for (const limit of [undefined, 3, undefined, 3]) listed.push(await seriesOf(world, tenants, limit));
        return [
          (await rules(expressions, tenants, lists === cache)).results,
          await panelOf(world, panel, tenants),
          listed,
        ];
      };
      assert.deepEqual(
        await answers(cache),
        await answers(new NoCache(1)),
        `step ${step} differs for ${tenants.join()}`,
      );
    }
  }
  assert.ok(cache.hitsCount > 300, `only ${cache.hitsCount} lists were used again`);
}

for (const seed of testSeeds(casesCount(2, 20)))
  test(`shortcuts change no answer, seed ${seed}`, () => compare(seed, new ForgetfulCache(16 * mib)));

test('a stale fact is caught', () => assert.rejects(compare(1, new StaleCache(16 * mib)), /step \d+ differs/));

test('lists leave the cache when a flush or a merge has replaced their sources', async () => {
  const world = await openStore();
  const { ingester, compactor, reader } = world.storage;
  const pods = { default: new Rollouts(new SeededRandom(1), world.clock.nowMs()) };
  const flush = (): Promise<unknown> => ingester.flushNow();
  for (const replace of [flush, flush, () => compactor.compactNow()]) {
    await scrape(world, pods, 4);
    await panelOf(world, 'orders_total', ['default']);
    await world.clock.runUntil(replace());
    await panelOf(world, 'orders_total', ['default']);
    const kept: CachedList[] = [];
    reader.lists.forget((list) => kept.push(list) > 0);
    const sources = new Set(kept.map(({ partIds, oldestGeneration }) => `${partIds.join()} ${oldestGeneration}`));
    assert.equal(sources.size, 1, [...sources].join('; '));
  }
});

async function scrapedWorld(): Promise<World> {
  const world = await openStore();
  await scrape(world, { default: new Rollouts(new SeededRandom(1), world.clock.nowMs()) }, 20);
  Object.assign(world.storage.reader, { lists: new NoCache(1) });
  return world;
}

test('rules that exceed a limit only together all succeed, and stay apart for ten minutes', async () => {
  const world = await scrapedWorld();
  const rules = rulesOver(world, 50_000);
  const texts = Array.from({ length: 30 }, (_, index) => `count(last_over_time(orders_total{pod!="${index}"}[1h]))`);
  const readsCounts = [];
  for (const minutes of [0, 9, 2]) {
    await world.clock.advance(minutes * minuteMs);
    const { results, readsCount } = await rules(texts, ['default'], true);
    assert.equal(results.filter((result) => result !== 'slow' && 'rows' in result).length, texts.length);
    readsCounts.push(readsCount);
  }
  assert.deepEqual(readsCounts, [31, 30, 31]);
});

test('only the rule that reads damaged data gets the warning', async () => {
  const world = await scrapedWorld();
  const { reader } = world.storage;
  const open = reader.openQuerySession.bind(reader);
  reader.openQuerySession = () => {
    const session = open();
    const select = session.select.bind(session);
    session.select = (requests, control) => {
      if (requests.some(({ matchers }) => matchers.join().includes('rare'))) session.noteLack('damaged');
      return select(requests, control);
    };
    return session;
  };
  const rules = rulesOver(world);
  const { results } = await rules(['orders_total', 'rare', 'latency'], ['default'], true);
  assert.deepEqual(
    results.map((result) => result !== 'slow' && 'rows' in result && result.lack),
    [undefined, 'damaged', undefined],
  );
  assert.equal((await rules(['orders_total', 'latency'], ['default'], true)).readsCount, 1);
});
