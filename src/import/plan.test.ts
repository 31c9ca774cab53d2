// The planner alone, on descriptions of blocks.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { noChoices } from '../../test/fixtures/import/sources.ts';
import { testSeeds } from '../../test/support/seeds.ts';
import { SeededRandom } from '../base/index.ts';
import type { BlockMeta } from './block-meta.ts';
import { SourceCoverage } from './coverage.ts';
import type { SourceFolder } from './folders.ts';
import { entriesOf, type ImportChoices, type ImportPast, planImport } from './plan.ts';

const metaOf = (id: string, more: Partial<BlockMeta> = {}): BlockMeta => ({
  id,
  directory: id,
  minTimeMs: 0,
  maxTimeMs: 100,
  samplesCount: 1,
  seriesCount: 1,
  externalLabels: [],
  resolutionMs: 0,
  parents: [],
  sources: [id],
  share: { index: 0, count: 1 },
  isPartial: false,
  ...more,
});

const folderOf = (metas: readonly BlockMeta[], directory = ''): SourceFolder => ({
  directory,
  hasHead: false,
  blocks: metas.map((meta) => ({ state: 'whole', directory: meta.directory, meta })),
});

const planned = (metas: readonly BlockMeta[], choices: Partial<ImportChoices> = {}, past?: ImportPast): string[] =>
  planImport([folderOf(metas)], { ...noChoices, ...choices }, past).blocks.map(({ meta }) => meta.id);

test("parents hide a block only in Prometheus's directory", () => {
  const metas = [metaOf('a'), metaOf('b', { parents: ['a'], sources: ['a'] })];
  assert.deepEqual(planned(metas), ['a', 'b']);
  assert.deepEqual(planned(metas.map((meta) => ({ ...meta, externalLabels: undefined }))), ['b']);
});

test('a downsampled block is left out only for finer blocks with all its sources', () => {
  const coarse = metaOf('hourly', { resolutionMs: 3_600_000, sources: ['a', 'b'] });
  const fine = metaOf('fine', { resolutionMs: 300_000, sources: ['b'] });
  assert.deepEqual(planned([coarse, metaOf('backfilled'), metaOf('a')]), ['a', 'backfilled', 'hourly']);
  assert.deepEqual(planned([coarse, fine, metaOf('a')]), ['a', 'fine']);
  const pastOf = (meta: BlockMeta) => ({
    stored: new SourceCoverage([entriesOf({ folder: '', meta })]),
    tenants: new Map(),
  });
  assert.deepEqual(planned([fine], {}, pastOf(metaOf('b'))), [], 'its raw block has expired since it was stored');
  assert.deepEqual(planned([metaOf('b')], {}, pastOf(fine)), ['b']);
});

test('--only, --start and --end select blocks', () => {
  const metas = ['shop', 'bank', 'farm'].map((tenant, i) =>
    metaOf(tenant, { externalLabels: [['tenant_id', tenant]], minTimeMs: 100 * i, maxTimeMs: 100 * (i + 1) }),
  );
  assert.deepEqual(
    planned(metas, {
      only: [
        ['tenant_id', 'shop'],
        ['tenant_id', 'farm'],
      ],
    }),
    ['shop', 'farm'],
  );
  assert.deepEqual(planned(metas, { range: { startMs: 100, endMs: 199 } }), ['bank']);
});

test('a label is left out unless sites or shards would merge', () => {
  const without = (name: string, ...values: string[]) =>
    planned(
      values.map((value) => metaOf(value, { externalLabels: [[name, value]] })),
      { labels: [[name, '']] },
    );
  assert.equal(without('replica', 'a', 'b').length, 2);
  assert.equal(without('prometheus_replica', 'main-0', 'main-1').length, 2);
  assert.throws(() => without('prometheus_replica', 'main-0', 'main-shard-1-0'), /keeps the shards apart/);
  assert.throws(() => without('site', 'eu', 'us'), /keeps the sites apart/);
});

test('a folder keeps its tenant label, or its lack of one, when others come and go', () => {
  const tenantsAfter = (before: ImportPast['tenants'], ...names: string[]) =>
    planImport(
      names.map((name) => folderOf([metaOf(name)], name)),
      noChoices,
      { stored: new SourceCoverage(), tenants: before },
    ).tenants;
  assert.equal(tenantsAfter(tenantsAfter(new Map(), 'shop', 'bank'), 'shop').get('shop'), 'shop');
  assert.deepEqual(Object.fromEntries(tenantsAfter(tenantsAfter(new Map(), 'shop'), 'shop', 'bank')), {
    shop: '',
    bank: 'bank',
  });
});

/** A compactor of Mimir or Cortex, which writes one share at a time, and removes a block some time after all its successors are there. */
class Compactor {
  blocks = ['s0', 's1', 's2', 's3'].map((id) => metaOf(id));
  readonly #random: SeededRandom;
  #unwritten: BlockMeta[] = [];
  #replaced: BlockMeta[] = [];
  #count = 0;

  constructor(random: SeededRandom) {
    this.#random = random;
  }

  step(): void {
    const next = this.#unwritten.pop();
    if (next) return void this.blocks.push(next);
    const old = this.#replaced.pop();
    if (old) return void (this.blocks = this.blocks.filter((each) => each !== old));
    const { share } = this.blocks[this.#random.below(this.blocks.length)] as BlockMeta;
    this.#replaced = this.blocks
      .filter((each) => each.share.count === share.count && each.share.index === share.index)
      .slice(0, 2);
    const merged = {
      sources: this.#replaced.flatMap(({ sources }) => sources),
      parents: this.#replaced.map(({ id }) => id),
    };
    const shares =
      share.count === 1 && this.#random.below(2) === 0 ? [0, 1].map((index) => ({ index, count: 2 })) : [share];
    this.#unwritten = shares.map((own) => metaOf(`b${this.#count++}`, { ...merged, share: own }));
  }
}

/** Each source has two series. */
const samplesIn = ({ sources, share }: BlockMeta): string[] =>
  sources.flatMap((id) => [0, 1].flatMap((series) => (series % share.count === share.index ? `${id} ${series}` : [])));

test('whatever a compactor does meanwhile, the receipt has a block only if its samples were read, and all are read in the end', () => {
  for (const seed of testSeeds(300)) {
    const random = new SeededRandom(seed);
    const compactor = new Compactor(random);
    const past = { stored: new SourceCoverage(), tenants: new Map() };
    const read = new Set<string>();
    for (let stepsLeft = 40; ;) {
      const { blocks, stored } = planImport([folderOf(compactor.blocks)], noChoices, past);
      assert.ok(
        stored.every(({ meta }) => samplesIn(meta).every((sample) => read.has(sample))),
        `seed ${seed}`,
      );
      if (blocks.length === 0) break;
      for (const block of blocks) {
        for (let count = random.below(6); count > 0 && stepsLeft-- > 0; count--) compactor.step();
        if (!compactor.blocks.includes(block.meta)) continue;
        for (const sample of samplesIn(block.meta)) read.add(sample);
        past.stored.add(entriesOf(block));
      }
    }
    assert.equal(read.size, 8, `seed ${seed}`);
  }
});
