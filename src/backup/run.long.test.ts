// What a run saves, keeps and refuses.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimObjectStore } from '../../sim/object-store.ts';
import { dayMs, hourMs, mib, present, TimbalaError } from '../base/index.ts';
import { ruleSeriesNames } from '../documents/index.ts';
import { Matcher } from '../model/index.ts';
import { Comparison } from './compare.ts';
import { chooseBackup } from './choice.ts';
import { listKey } from './list.ts';
import { pruneBackups, usualKeepRule } from './prune.ts';
import type { BackupResult } from './run.ts';
import { SavedOrigin } from './saved-origin.ts';
import { objectBytes, PieceOpener, savePiece } from './saved-piece.ts';
import { spanName } from './spans.ts';
import { borderMs, scratch, TestOrigin } from '../../test/fixtures/backup/origin.ts';
import { verifyBackup } from './verify.ts';

const always = { startMs: -Infinity, endMs: Infinity };
const upA = { __name__: 'up', job: 'a' };
const savedNames = ({ saved }: BackupResult): string[] => saved.map(spanName);

function prepare(): { origin: TestOrigin; objects: SimObjectStore } {
  const origin = new TestOrigin().fill([-40, -9, -8, -1, 0, 2, 3]);
  return { origin, objects: new SimObjectStore(origin) };
}

async function assertSame(origin: TestOrigin, objects: SimObjectStore): Promise<void> {
  const list = await chooseBackup(objects, undefined);
  assert.deepEqual((await verifyBackup(objects, list, scratch())).faults, []);
  const comparison = await Comparison.prepare([origin, new SavedOrigin(objects, list)], always, scratch());
  assert.deepEqual(await comparison.days(), []);
  assert.equal(origin.openCount, 0);
}

test('a run saves days, and today in windows of two hours; the next saves only what has changed', async () => {
  const { origin, objects } = prepare();
  origin.deletes = [{ id: 'd', selectors: [[new Matcher('job', '=~', 'c.*')]], startMs: -Infinity, endMs: 5 }];
  const first = await origin.backUp(objects);
  const today = ['2026-01-30T08', '2026-01-30T06', '2026-01-30T00'];
  assert.deepEqual(savedNames(first), [
    ...today,
    '2026-01-29',
    '2026-01-27',
    '2026-01-26',
    '2026-01-19',
    '2026-01-18',
    '2025-12-18',
  ]);
  assert.deepEqual(await chooseBackup(objects, undefined), first.list);
  await assertSame(origin, objects);

  origin.asked.length = 0;
  assert.deepEqual(savedNames(await origin.backUp(objects)), []);
  assert.deepEqual(origin.asked.slice(-2), ['2025-12-26 +32', '2025-11-24 +32'], 'old windows are compared as a whole');

  origin.set(upA, borderMs - 8 * dayMs + 5, 1);
  origin.set(upA, borderMs - 20 * dayMs, 1);
  origin.set(upA, borderMs - 40 * dayMs, undefined);
  assert.deepEqual(savedNames(await origin.backUp(objects)), ['2026-01-19', '2026-01-07', '2025-12-18']);
  await assertSame(origin, objects);

  origin.time += 13 * hourMs;
  assert.deepEqual(savedNames(await origin.backUp(objects)), ['2026-01-30']);
  origin.time += 40 * dayMs;
  assert.deepEqual(savedNames(await origin.backUp(objects)), [], 'merges change no day');
  await assertSame(origin, objects);
});

test('a span that came from several copies counts each sample once, and is saved again', async () => {
  const { origin, objects } = prepare();
  origin.cleanUntilMs = borderMs + 2 * dayMs;
  await origin.backUp(objects);
  await assertSame(origin, objects);
  origin.cleanUntilMs = Infinity;
  assert.equal((await origin.backUp(objects)).saved.length, 4);
});

test('expired days leave the backup, and the day that is expiring is saved again only if its samples have changed', async () => {
  const { origin, objects } = prepare();
  await origin.backUp(objects);
  origin.retainedFromMs = borderMs - 7.7 * dayMs;
  const { list, saved } = await origin.backUp(objects);
  assert.deepEqual([saved.map(spanName), list.spans.map(spanName).at(-1)], [['2026-01-19'], '2026-01-19']);
  origin.retainedFromMs += hourMs;
  assert.deepEqual(savedNames(await origin.backUp(objects)), []);
  const lastMs = borderMs - 7.01 * dayMs;
  // A late sample, its correction, and its delete.
  for (const value of [7, 3, undefined]) {
    origin.set(upA, lastMs + 1, value);
    const [day = assert.fail(`${value} is not saved`)] = (await origin.backUp(objects)).saved;
    assert.deepEqual(day.totals, origin.totalsOf(day));
  }
  await assertSame(origin, objects);
});

test('an interrupted run is no backup, and the next continues it', async () => {
  const { origin, objects } = prepare();
  const stop = new AbortController();
  const onProgress = ({ span }: { span: string }): void =>
    void (span === '2026-01-20' && stop.abort(new Error('stopped')));
  await assert.rejects(origin.backUp(objects, { signal: stop.signal, onProgress }), /stopped/);
  await assert.rejects(chooseBackup(objects, undefined), { code: 'BACKUP_NOT_FOUND' });
  assert.deepEqual(savedNames(await origin.backUp(objects)), ['2026-01-19', '2026-01-18', '2025-12-18']);
  await assertSame(origin, objects);
});

test('if samples may be missing, a run fails, or makes a partial backup that is restored only by name', async () => {
  const { origin, objects } = prepare();
  const { list: whole } = await origin.backUp(objects);
  origin.set(upA, borderMs + 5, 1);
  origin.warnings = ['two nodes are down'];
  await assert.rejects(
    origin.backUp(objects),
    /BACKUP_INCOMPLETE: samples of 2026-01-27 may be missing: two nodes.*--partial/,
  );
  const { list } = await origin.backUp(objects, { isPartial: true });
  assert.deepEqual([list.state, list.warnings], ['partial', origin.warnings]);
  assert.equal((await chooseBackup(objects, undefined)).name, whole.name);
  assert.equal((await chooseBackup(objects, list.name)).name, list.name);
});

test('a span whose pieces get lost is opened again', async () => {
  const { origin, objects } = prepare();
  let failuresCount = 2;
  objects.onOperation = ({ key }) => {
    if (key.startsWith('pieces/2026-01-26') && failuresCount-- > 0)
      throw new TimbalaError('SPAN_LOST', 'a node has restarted');
  };
  await origin.backUp(objects);
  await assertSame(origin, objects);
});

test("another cluster writes nothing until it takes over, and never pushes out the first one's last backup", async () => {
  const { origin, objects } = prepare();
  const { list } = await origin.backUp(objects);
  const empty = new TestOrigin();
  empty.id = 'b'.repeat(32);
  const before = new Map(objects.objects);
  await assert.rejects(empty.backUp(objects), /BACKUP_OTHER_OWNER: sim:\/\/objects\/owner .*--take-over/);
  assert.deepEqual(objects.objects, before);
  empty.time = origin.time += 900 * dayMs;
  await empty.backUp(objects, { takesOver: true });
  await empty.backUp(objects);
  await pruneBackups(objects, usualKeepRule);
  assert.deepEqual((await verifyBackup(objects, await chooseBackup(objects, list.name), scratch())).faults, []);
});

test('a flipped byte in any object is reported by its name, and so is a missing or shorter one', async () => {
  const { origin, objects } = prepare();
  const { list } = await origin.backUp(objects);
  const faultsOf = async (readsAll: boolean): Promise<readonly string[]> =>
    chooseBackup(objects, list.name).then(
      async (chosen) => (await verifyBackup(objects, chosen, readsAll ? scratch() : undefined)).faults,
      (error: unknown) => [String(error)],
    );
  for (const [key, object] of [...objects.objects].filter(([name]) => name !== 'owner')) {
    const { bytes } = object;
    const isList = key === listKey(list.name);
    const places = isList
      ? [...bytes.keys()].filter((at) => at < 120 || at % 37 === 0 || at > bytes.length - 5)
      : [bytes.length >> 1];
    const changed = [...places.map((at) => bytes.with(at, (bytes[at] as number) ^ 2)), bytes.subarray(1)];
    for (const [i, other] of changed.entries()) {
      object.bytes = other;
      const faults = await faultsOf(i < places.length);
      assert.ok(faults.length === 1 && faults[0]?.includes(`sim://objects/${key} `), `${key}, change ${i}: ${faults}`);
    }
    object.bytes = bytes;
  }
  const key = `${list.spans[4]?.pieces[1]?.path}/000000`;
  await objects.remove(key);
  assert.match((await faultsOf(false)).join(), new RegExp(`${key} is missing`));
  const warnings: string[] = [];
  assert.deepEqual(savedNames(await origin.backUp(objects, { warn: (text) => warnings.push(text) })), ['2026-01-27']);
  assert.match(warnings.join(), /is missing/);
  await assertSame(origin, objects);
});

test('a damaged list stops prunes but not runs; a newer one stops both', async () => {
  const { origin, objects } = prepare();
  const { list } = await origin.backUp(objects);
  const object = present(objects.objects.get(listKey(list.name)), 'the list');
  const text = Buffer.from(object.bytes).toString();
  object.bytes = Buffer.from(text.replace('"version":1', '"version":2'));
  await assert.rejects(origin.backUp(objects), { code: 'BACKUP_VERSION' });
  object.bytes = Buffer.from(text.replace('complete', 'completE'));
  origin.time += 900 * dayMs;
  await origin.backUp(objects);
  const before = new Map(objects.objects);
  await assert.rejects(pruneBackups(objects, usualKeepRule), new RegExp(`BACKUP_DAMAGED: .*${list.name}`));
  assert.deepEqual(objects.objects, before);
});

test('a prune keeps all recent backups, the last of each day and of each month, and their pieces', async () => {
  const { origin, objects } = prepare();
  await objects.put('pieces/notes.txt', Uint8Array.of(1));
  for (let run = 0; run < 90; run++) {
    origin.set(upA, borderMs + 5, run);
    await origin.backUp(objects);
    origin.time += 12 * hourMs - 1000;
  }
  const rule = { allMs: dayMs, dailyMs: 3 * dayMs, monthlyMs: 365 * dayMs };
  const trial = await pruneBackups(objects, rule, true);
  const countBefore = objects.objects.size;
  const pruned = await pruneBackups(objects, rule);
  assert.deepEqual(pruned, trial);
  assert.equal(objects.objects.size, countBefore - pruned.objectsCount - pruned.backups.length);
  const names = [...objects.objects.keys()].flatMap((key) => /^backups\/(.*)\.json$/.exec(key)?.[1] ?? []);
  const expected = ['20260131T12', '20260228T12', '20260313T12', '20260314T12', '20260315T12', '20260316T00'];
  assert.deepEqual(
    names.map((name) => name.slice(0, 11)),
    expected,
  );
  for (const name of names) {
    assert.deepEqual((await verifyBackup(objects, await chooseBackup(objects, name), scratch())).faults, []);
  }
  assert.ok(pruned.objectsCount > 400 && objects.objects.has('pieces/notes.txt'), `${pruned.objectsCount}`);
});

test('own metrics that are stored during a comparison are not a difference', async () => {
  for (const writesCount of [1, Infinity]) {
    const still = new TestOrigin().fill([3]);
    const running = new TestOrigin().fill([3]);
    let storedCount = 0;
    const store = (): void => running.set({ __name__: 'up', job: 'timbala' }, running.time - ++storedCount, 1);
    store();
    const totalOf = running.totalOf.bind(running);
    running.totalOf = (span, of) => {
      if (of === 'own' && storedCount <= writesCount) store();
      return totalOf(span, of);
    };
    assert.deepEqual(await (await Comparison.prepare([still, running], always, scratch())).days(), []);
  }
});

test('a comparison names the days and series that differ, without own metrics and expired days', async () => {
  const { origin, objects } = prepare();
  const { list } = await origin.backUp(objects);
  const ends = [origin, new SavedOrigin(objects, list)] as const;
  origin.set({ __name__: 'up', job: 'timbala' }, borderMs + 7, 1);
  origin.set(upA, borderMs - 40 * dayMs, undefined);
  origin.set(upA, borderMs - dayMs, 99);
  origin.set({ __name__: 'new' }, borderMs - 20 * dayMs, 1);
  const differences = async (range = always): Promise<string[]> => {
    const found: string[] = [];
    const comparison = await Comparison.prepare(ends, range, scratch());
    for (const day of await comparison.days()) {
      for await (const { labels, samplesCounts } of comparison.series(day)) {
        found.push(`${spanName(day)} ${day.samplesCounts} ${labels} ${samplesCounts}`);
      }
    }
    return found;
  };
  const all = ['2026-01-26 8,8 up{job="a"} 4,4', '2026-01-07 1,0 new 1,0', '2025-12-18 7,8 up{job="a"} 3,4'];
  assert.deepEqual(await differences(), all);
  assert.deepEqual(await differences({ startMs: borderMs - 19.5 * dayMs, endMs: borderMs - 2 * dayMs }), [all[1]]);
  origin.retainedFromMs = borderMs - 39.9 * dayMs;
  assert.deepEqual(await differences(), all.slice(0, 2));
  assert.equal((await Comparison.prepare(ends, always, scratch())).unretainedBeforeMs, borderMs - 39 * dayMs);
});

test('the state of rules is no difference, also beside a list without its totals, and a result is one', async () => {
  const sites = [new TestOrigin().fill([0, 1]), new TestOrigin().fill([0, 1])] as const;
  const { alertsName, ...stateNames } = ruleSeriesNames;
  for (const [i, site] of sites.entries()) {
    for (const name of Object.values(stateNames)) {
      for (const more of [{}, { job: 'timbala' }, { __tenant__: 'shop' }])
        site.set({ __name__: name, ...more }, borderMs + i, i);
    }
    site.set({ __name__: alertsName }, borderMs + dayMs, i);
    site.set({ __name__: stateNames.slotName }, borderMs + dayMs, i);
  }
  const objects = new SimObjectStore(sites[0]);
  const { list } = await sites[0].backUp(objects);
  const spans = list.spans.map((span) => ({
    ...span,
    totals: span.totals && { all: span.totals.all, own: span.totals.own },
  }));
  for (const first of [sites[0], new SavedOrigin(objects, list), new SavedOrigin(objects, { ...list, spans })]) {
    const comparison = await Comparison.prepare([first, sites[1]], always, scratch());
    const [day = assert.fail(), ...others] = await comparison.days();
    const named = await Array.fromAsync(comparison.series(day), ({ labels }) => String(labels));
    assert.deepEqual([spanName(day), day.samplesCounts, others, named], ['2026-01-28', [9, 9], [], ['ALERTS']]);
  }
});

test('files are cut into objects, and read across their borders', async () => {
  const objects = new SimObjectStore({ nowMs: () => 0 });
  const files = [5, objectBytes + mib, 0, objectBytes - mib - 5].map((length, file) =>
    Buffer.alloc(length, `${file}abcdef`),
  );
  const read = async ({
    file,
    offset,
    sizeBytes,
  }: {
    file: number;
    offset: number;
    sizeBytes: number;
  }): Promise<Uint8Array> => present(files[file], 'file').subarray(offset, offset + sizeBytes);
  const saved = await savePiece(
    objects,
    'pieces/a/b',
    { fileSizes: files.map(({ length }) => length), read },
    () => undefined,
  );
  assert.deepEqual([...objects.objects.keys()], ['pieces/a/b/000000', 'pieces/a/b/000001', 'pieces/a/b/piece.json']);
  const piece = await new PieceOpener(objects).open(saved);
  for (const [file, bytes] of files.entries()) {
    for (const offset of [0, objectBytes - 2 * mib]) {
      const chunk = { file, offset, sizeBytes: 4 * mib };
      assert.ok(
        Buffer.from(await piece.read(chunk)).equals(bytes.subarray(offset, offset + 4 * mib)),
        `file ${file} at ${offset}`,
      );
    }
  }
});
