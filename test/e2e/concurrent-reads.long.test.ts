// Readers take their snapshots and outlines of the head without asking the ingester. No simulation meets a write that is half done, so here
// real threads read beside writers, late samples, flushes and deletes. TIMBALA_TEST_QUERIES sets the number of queries.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Dispatcher } from 'undici';
import { openClient } from '../../bench/load/client.ts';
import { sendBody } from '../../bench/load/sender.ts';
import { encodeLabelFields, WriteRequestBuilder } from '../../bench/load/write-request.ts';
import { metricsAt, post } from '../../bench/node-calls.ts';
import { hourMs, minuteMs, present, secondMs } from '../../src/base/index.ts';
import { LocalCluster } from '../support/local-cluster.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import type { ApiAnswer, MatrixEntry } from '../support/prometheus-api.ts';
import { casesCount, testRandom } from '../support/seeds.ts';
import { startTimbala } from '../support/servers.ts';

const queriesCount = Number(process.env['TIMBALA_TEST_QUERIES'] ?? casesCount(1500, 100_000));
const writersCount = 2;
const readersCount = 16;
/** In disorder, so many samples fill all runs of a series, and then its buffer. */
const stepsCount = 64;
/** The series that nobody reads make a write long enough for a reader to meet it. */
const seriesCount = 200;
const startMs = Math.floor((Date.now() - hourMs) / secondMs) * secondMs;
const random = testRandom();
const oneOf = <Item>(items: readonly Item[]): Item => present(items[random.below(items.length)], 'an item');

const valueOf = (set: number, step: number): number => Math.sqrt(1 + step) * (1 + set);

/** Series that one writer fills, a step with each request. */
interface SeriesSet {
  readonly id: number;
  readonly acknowledgedSteps: number[];
  state: 'written' | 'whole' | 'deleting' | 'deleted';
}

class Run {
  readonly counts = { queries: 0, ofDeleted: 0, besideWrites: 0, flushes: 0 };
  readonly #urls: readonly string[];
  readonly #sets: SeriesSet[] = [];
  #hasFailed = false;

  constructor(urls: readonly string[]) {
    this.#urls = urls;
  }

  /** A short run also waits until a query has followed a delete. */
  get #goesOn(): boolean {
    return !this.#hasFailed && (this.counts.queries < queriesCount || this.counts.ofDeleted === 0);
  }

  async #repeat(step: (clients: readonly Dispatcher[]) => Promise<void>): Promise<void> {
    const clients = this.#urls.map(openClient);
    try {
      while (this.#goesOn) await step(clients);
    } catch (error) {
      this.#hasFailed = true;
      throw error;
    } finally {
      await Promise.all(clients.map((client) => client.close()));
    }
  }

  async #writeSet(clients: readonly Dispatcher[]): Promise<void> {
    const set: SeriesSet = { id: this.#sets.length, acknowledgedSteps: [], state: 'written' };
    this.#sets.push(set);
    const builder = new WriteRequestBuilder();
    const fields = Array.from({ length: seriesCount }, (_, series) =>
      encodeLabelFields(Object.entries({ __name__: 'raced', series: String(series), set: String(set.id) })),
    );
    const steps = Array.from({ length: stepsCount }, (_, step) => step);
    while (steps.length > 0) {
      const step = steps.splice(set.id % 2 === 0 ? 0 : random.below(steps.length), 1)[0] as number;
      for (const each of fields)
        builder.addSeries(each, [startMs + step * secondMs], Float64Array.of(valueOf(set.id, step)));
      await sendBody(oneOf(clients), builder.finish());
      set.acknowledgedSteps.push(step);
    }
    set.state = 'whole';
  }

  async #read(clients: readonly Dispatcher[]): Promise<void> {
    const deleted = this.#sets.filter(({ state }) => state === 'deleted');
    const set = oneOf([...this.#sets.slice(-2 * writersCount), ...deleted.slice(-1)]);
    const before = set.state;
    const due = [...set.acknowledgedSteps];
    const query = `raced{set="${set.id}",series=~"0|${seriesCount - 1}"}[10m]`;
    const form = new URLSearchParams({ query, time: String((startMs + 5 * minuteMs) / secondMs) });
    const { body } = await oneOf(clients).request({ method: 'GET', path: `/api/v1/query?${form.toString()}` });
    const { data, error, warnings } = (await body.json()) as ApiAnswer<{ result: MatrixEntry[] }>;
    assert.ok(data && !warnings, error ?? warnings?.join());
    this.counts.queries++;
    this.counts.ofDeleted += Number(before === 'deleted');
    this.counts.besideWrites += Number(before === 'written');
    if (before === 'deleted') return assert.deepEqual(data.result, [], `set ${set.id} was deleted`);
    const isKept = set.state === 'written' || set.state === 'whole';
    if (isKept && due.length > 0) assert.equal(data.result.length, 2, `the series of set ${set.id}`);
    for (const { values } of data.result) {
      const steps = values.map(([seconds]) => seconds - startMs / secondMs);
      assert.deepEqual(
        values.map(([, value]) => Number(value)),
        steps.map((step) => valueOf(set.id, step)),
      );
      if (isKept)
        assert.deepEqual(
          due.filter((step): boolean => !steps.includes(step)),
          [],
          `set ${set.id} lacks these steps`,
        );
    }
  }

  /** Either a flush, or a delete of a set that the head probably still has. */
  async #disturb(): Promise<void> {
    await sleep(100 + random.below(800));
    const set = this.#sets.findLast(({ state }) => state === 'whole');
    if (set && this.counts.flushes > 0 && (this.counts.ofDeleted === 0 || random.below(2) === 0)) {
      set.state = 'deleting';
      await post(
        oneOf(this.#urls),
        `/api/v1/admin/tsdb/delete_series?match[]=${encodeURIComponent(`raced{set="${set.id}"}`)}`,
      );
      set.state = 'deleted';
    } else {
      await post(oneOf(this.#urls), '/internal/flush');
      this.counts.flushes++;
    }
  }

  async play(): Promise<void> {
    const outcomes = await Promise.allSettled([
      ...Array.from({ length: writersCount }, () => this.#repeat((clients) => this.#writeSet(clients))),
      ...Array.from({ length: readersCount }, () => this.#repeat((clients) => this.#read(clients))),
      this.#repeat(() => this.#disturb()),
    ]);
    for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
  }
}

/** Idle readers keep a snapshot, which must not keep a flushed generation in memory. */
async function assertNothingPinned(url: string): Promise<void> {
  await post(url, '/internal/flush');
  for (
    const untilMs = performance.now() + minuteMs;
    (await metricsAt(url))('timbala_head_generations') > 1;
    await sleep(100)
  )
    assert.ok(performance.now() < untilMs, `${url} keeps a flushed generation`);
}

for (const nodesCount of [1, 3]) {
  test(`queries have every acknowledged write and delete, on ${nodesCount === 1 ? 'one node' : 'three members'}`, async (t) => {
    const directory = temporaryDirectory('concurrent-reads');
    const cluster = nodesCount > 1 ? await LocalCluster.start({ directory, nodesCount }) : undefined;
    const nodes = cluster?.nodes.map((node) => node.process) ?? [await startTimbala({ directory })];
    t.after(async () => {
      await Promise.all(nodes.map((node) => node.kill()));
      removeDirectory(directory);
    });
    const urls = nodes.map(({ url }) => url);
    const run = new Run(urls);
    await run.play();
    t.diagnostic(JSON.stringify(run.counts));
    assert.ok(run.counts.besideWrites > queriesCount / 10);
    for (const url of urls) await assertNothingPinned(url);
  });
}
