// Blocks that go as pieces must leave what remote write leaves. Each import has a tenant of its own, so that one cluster serves all.
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test, type TestContext } from 'node:test';
import { SimDisk } from '../../sim/disk.ts';
import { importPorts } from '../../test/fixtures/import/ports.ts';
import { histogramChunks, putSeededBlocks, seededSpanMs } from '../../test/fixtures/import/seeded-blocks.ts';
import { floatChunk, putBlock, type TestSample } from '../../test/fixtures/import/sources.ts';
import { TestCluster } from '../../test/fixtures/server/cluster.ts';
import {
  oneSample,
  startTestNode,
  type TestNode,
  until,
  writeBody,
  writeHeaders,
} from '../../test/fixtures/server/node.ts';
import { freePorts } from '../../test/support/ports.ts';
import { removeDirectory, temporaryDirectory } from '../../test/support/processes.ts';
import { dayMs, errorMessage, hourMs, SeededRandom, sumOf, TimbalaError, timeText } from '../base/index.ts';
import { directorySource } from '../import/index.ts';
import type { ImportMachine } from '../import/storing/index.ts';
import { SystemClock } from '../node/index.ts';
import type { Disk } from '../ports/index.ts';
import { parseArguments } from './arguments.ts';
import { askApi, nodeAt, tenantNode } from '../client/index.ts';
import { runExportCommand } from './export.ts';
import { runImportCommand } from './import.ts';

const retentionDays = 400;
const todayMs = Math.floor(Date.now() / dayMs) * dayMs;
const catalogWindowMs = 32 * dayMs;
const windowStartMs = (Math.floor(todayMs / catalogWindowMs) - 5) * catalogWindowMs;

const directory = temporaryDirectory('import-pieces');
after(() => removeDirectory(directory));
const roles = { admin: ['admin'], importer: ['import', 'read'] };
type User = keyof typeof roles;
const secretOf = (user: string): string => `${user}-secret-of-this-test`;
const tokens = Object.entries(roles).map(([name, own]) => {
  writeFileSync(join(directory, name), secretOf(name));
  return { name, sha256: hash('sha256', secretOf(name)), roles: own, tenants: ['*'] };
});
writeFileSync(join(directory, 'web.yml'), JSON.stringify({ timbala: { tokens } }));
const headers = { ...writeHeaders, 'x-scope-orgid': 'default', authorization: `Bearer ${secretOf('admin')}` };
const options = { retention: `${retentionDays}d`, 'web-config-file': join(directory, 'web.yml') };

/** The command waits a minute for a member that is away. */
class ImpatientClock extends SystemClock {
  override setTimer(...[delayMs, ...others]: Parameters<SystemClock['setTimer']>) {
    return super.setTimer(delayMs / 100, ...others);
  }
}

class Target {
  readonly nodes: readonly TestNode[];

  static async start(t: TestContext, nodesCount: number): Promise<Target> {
    if (nodesCount === 1) {
      const node = await startTestNode(undefined, options);
      t.after(() => node.node.close());
      await node.node.ready;
      return new Target([node]);
    }
    const cluster = new TestCluster(await freePorts(nodesCount), [], options);
    t.after(() => cluster.close());
    await cluster.start();
    await cluster.ready();
    return new Target(cluster.nodes);
  }

  private constructor(nodes: readonly TestNode[]) {
    this.nodes = nodes;
  }

  #address(user: User, index = 0): string {
    return `${this.nodes[index]?.url}?token_file=${join(directory, user)}`;
  }

  ask<Data>(path: string, body?: object, index = 0): Promise<Data> {
    return askApi<Data>(nodeAt(this.#address('admin', index)), path, body);
  }

  async post(path: string, body?: Uint8Array<ArrayBuffer>): Promise<void> {
    for (const { url } of this.nodes)
      assert.ok((await fetch(url + path, { method: 'POST', headers, ...(body && { body }) })).ok);
  }

  /** Retention counts from the newest stored sample, so one of the present keeps imports from moving it. */
  async setLimits(): Promise<void> {
    const limits = { drop: ['{__name__=~"debug_.*"}'], retention: [{ match: 'brief', keep: '170d' }] };
    await this.post('/api/v1/write', writeBody([oneSample({ __name__: 'up' }, Date.now(), 1)]));
    await this.post('/internal/flush');
    await this.ask('documents', { documents: [{ name: 'limits', text: JSON.stringify(limits) }] });
    for (const index of this.nodes.keys()) {
      const isApplied = async () =>
        JSON.stringify(await this.ask('status/limits', undefined, index)).includes('debug_');
      await until(isApplied, 'the limits apply');
    }
    const body = writeBody([oneSample({ __name__: 'brief' }, todayMs - 180 * dayMs, 1)]);
    const isRefused = async (): Promise<boolean> => {
      const answer = await fetch(`${this.nodes[0]?.url}/api/v1/write`, { method: 'POST', headers, body });
      return answer.headers.has('x-timbala-skipped-samples');
    };
    await until(isRefused, 'the retention of the limits applies');
  }

  async import(disk: Disk, user: User, tenant: string, change?: (machine: ImportMachine) => ImportMachine) {
    const command = parseArguments(['import', 'x', `--http-addr=${this.#address(user)}`, `--tenant=${tenant}`], {});
    assert.equal(command.kind, 'import');
    let told = '';
    const ports = importPorts(directorySource(disk), (text) => void (told += text), change);
    const failure = await runImportCommand(command, { ...ports, clock: new ImpatientClock() }).then(
      () => '',
      errorMessage,
    );
    return {
      told,
      failure,
      result: /^Imported.*/m.exec(told)?.[0],
      codes: new Set(failure.match(/\b[A-Z]+_[A-Z_]+/g)),
    };
  }

  /** An export has no histograms as text, so a query gives these. */
  async export(tenant: string) {
    const words = ['export', '{__name__!="",__replica__!="none"}', '--format=jsonl', '--partial', `--tenant=${tenant}`];
    const command = parseArguments([...words, `--http-addr=${this.#address('admin')}`], {});
    assert.equal(command.kind, 'export');
    const parts: Buffer[] = [];
    await runExportCommand(command, {
      clock: new SystemClock(),
      isTerminal: false,
      tell: () => {},
      writeText: async (text) => void parts.push(...(await Array.fromAsync(text, (part) => Buffer.from(part)))),
      openDirectory: () => assert.fail(),
    });
    const node = await tenantNode({ httpAddress: this.#address('admin'), tenant });
    const query = new URLSearchParams({ query: '{block!="",__replica__!="none"}[500d]' });
    const { result } = await askApi<{ result: object[] }>(node, `query?${query}`);
    const lines = Buffer.concat(parts).toString().split('\n');
    return [...lines, ...result.map((series) => JSON.stringify(series))].toSorted();
  }

  events(event: string): TestNode['log']['infos'] {
    return this.nodes.flatMap(({ log }) => log.infos.filter((line) => line.event === event));
  }

  /** With all copies. */
  get samplesInPieces(): number {
    return sumOf(this.events('day-restored'), ({ fields }) => Number(fields['samplesCount']));
  }
}

for (const [nodesCount, seeds] of [
  [1, [1, 2, 3]],
  [5, [7]],
] as const) {
  test(`seeded blocks give the same export and result by both routes, on ${nodesCount} nodes`, async (t) => {
    const target = await Target.start(t, nodesCount);
    await target.setLimits();
    for (const seed of seeds) {
      const disk = new SimDisk();
      // Some seeds reach past the retention of the node, some past that of a selector, and some neither.
      const ageMs = [retentionDays * dayMs + seededSpanMs / 3, 190 * dayMs, 100 * dayMs][seed % 3] as number;
      await putSeededBlocks(disk, seed, todayMs - ageMs);
      const before = target.samplesInPieces;
      const written = await target.import(disk, 'importer', `written-${seed}`);
      assert.match(written.told, /Blocks go by remote write.*need the role admin/);
      assert.equal(target.samplesInPieces, before);
      const pieces = await target.import(disk, 'admin', `pieces-${seed}`);
      assert.ok(target.samplesInPieces > before, pieces.told);
      const context = `seed ${seed}\n${written.failure}\n${pieces.failure}`;
      assert.deepEqual([pieces.codes, pieces.result], [written.codes, written.result], context);
      const expected = await target.export(`written-${seed}`);
      assert.match(expected.join(), /load.*histograms/);
      assert.deepEqual(await target.export(`pieces-${seed}`), expected, context);

      const stored = target.samplesInPieces;
      const again = await target.import(disk, 'admin', `pieces-${seed}`);
      assert.equal(target.samplesInPieces, stored, again.told);
      assert.deepEqual(await target.export(`pieces-${seed}`), expected, context);
    }
  });
}

const noisyCount = 7000 * 30;

/** A part grows by tiles of some thousand series, so little room cuts this block into several pieces. */
function noisyBlock(): Disk {
  const disk = new SimDisk();
  const random = new SeededRandom(1);
  const samples = (): TestSample[] =>
    Array.from({ length: 30 }, (_, i) => [windowStartMs + 8 * i * hourMs, random.float()]);
  const series = Array.from(
    { length: 7000 },
    (_, id) => [{ __name__: 'noise', id: `${id}` }, floatChunk(samples())] as const,
  );
  putBlock(disk, { startMs: windowStartMs, endMs: windowStartMs + 10 * dayMs, series });
  return disk;
}
const littleRoom = (machine: ImportMachine): ImportMachine => ({ ...machine, freeBytes: 400_000 });

test('the pieces of one import are not merged, and the audit log has the import', async (t) => {
  const target = await Target.start(t, 1);
  assert.equal((await target.import(noisyBlock(), 'admin', 'shop', littleRoom)).failure, '');
  assert.ok(target.events('day-restored').length >= 3);
  assert.equal(target.samplesInPieces, noisyCount);
  await target.post('/internal/compact');
  assert.deepEqual(target.events('parts-merged'), []);
  await target.nodes[0]?.node.close();
  const audited = target.events('past-written').map(({ fields }) => fields);
  assert.equal(
    sumOf(audited, (fields) => Number(fields['samplesCount'])),
    noisyCount,
  );
  assert.partialDeepStrictEqual(audited[0], { user: 'admin', tenant: 'shop', oldestSample: timeText(windowStartMs) });
});

test('an import that ended within a window goes on after the last series that is stored', async (t) => {
  const target = await Target.start(t, 1);
  const disk = noisyBlock();
  const broken = await target.import(disk, 'admin', 'shop', (machine) => ({
    ...littleRoom(machine),
    spawn() {
      const thread = machine.spawn();
      const open = thread.disk.open.bind(thread.disk);
      t.mock.method(thread.disk, 'open', (...asked: Parameters<Disk['open']>) => {
        if (asked[0].startsWith(`${windowStartMs}-2/`)) throw new TimbalaError('DISK_IO', 'the third piece is lost');
        return open(...asked);
      });
      return thread;
    },
  }));
  assert.match(broken.failure, /the third piece is lost/);
  assert.equal(target.events('day-restored').length, 2);
  const again = await target.import(disk, 'admin', 'shop', littleRoom);
  assert.deepEqual([again.failure, target.samplesInPieces], ['', noisyCount]);
  await target.import(disk, 'importer', 'written');
  assert.deepEqual(await target.export('shop'), await target.export('written'));
});

test('a window that has other samples in one day goes as pieces in all other days, and the difference is told', async (t) => {
  const target = await Target.start(t, 1);
  const disk = noisyBlock();
  const other = new SimDisk();
  const timeMs = windowStartMs + 9 * dayMs;
  const series = [[{ __name__: 'noise', id: '0' }, floatChunk([[timeMs, 2]])]] as const;
  putBlock(other, { startMs: timeMs, endMs: timeMs + hourMs, series });
  await target.import(other, 'importer', 'shop');
  assert.match((await target.import(disk, 'admin', 'shop')).failure, /SAMPLES_DIFFER: .* for 1 sample/);
  assert.equal(target.samplesInPieces, (noisyCount * 9) / 10);
});

test('the result says what took remote write, and why', async (t) => {
  const target = await Target.start(t, 1);
  const disk = new SimDisk();
  for (const startMs of [windowStartMs, Date.now() - hourMs]) {
    const series = [
      [{ __name__: 'load' }, floatChunk([[startMs, 2]])],
      [{ __name__: 'latency' }, ...histogramChunks(new SeededRandom(1), [startMs])],
    ] as const;
    putBlock(disk, { startMs, endMs: startMs + 1, series });
  }
  const { told } = await target.import(disk, 'admin', 'pieces');
  assert.match(
    told,
    /100 %, 2 of 2 blocks, 4 samples, \d+ a second\n1 sample .*: they are native histograms\n2 samples .*node's clock/,
  );
  assert.match((await target.import(disk, 'admin', 'pieces')).told, /is stored already/);
  assert.match(
    (await target.import(disk, 'importer', 'written')).told,
    /4 samples of blocks took remote write: .*role admin/,
  );
});

test('an import through a member that has left ends with the advice to ask another', async (t) => {
  const target = await Target.start(t, 4);
  await target.ask('admin/cluster/decommission', new URLSearchParams());
  await until(async () => (await target.ask<{ state: string }>('status/cluster')).state === 'left', 'it has left');
  assert.match(
    (await target.import(noisyBlock(), 'admin', 'default')).failure,
    /has left its cluster, so name another with --http-addr/,
  );
});

test('while a member is away, blocks go by remote write, and the command says why', async (t) => {
  const target = await Target.start(t, 3);
  const disk = new SimDisk();
  const series = [[{ __name__: 'load' }, floatChunk([[windowStartMs, 2]])]] as const;
  putBlock(disk, { startMs: windowStartMs, endMs: windowStartMs + hourMs, series });
  await target.nodes[2]?.node.close();
  const { told, failure } = await target.import(disk, 'admin', 'default');
  assert.match(told + failure, /by remote write.*Imported: 1 sample in 1 block.\n$/s);
  assert.match((await target.export('default')).join(), /"load"},"values":\[2\]/);
});
