import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { testSeeds } from '../../../test/support/seeds.ts';
import { SeededRandom } from '../../base/index.ts';
import type { Random } from '../../ports/index.ts';
import { SimDisk } from '../../../sim/disk.ts';
import { readFile } from '../read-file.ts';
import { applyEncoded, encodeState, type ManifestEdit, ManifestState, type PartEntry } from './manifest-edit.ts';
import { Manifest } from './manifest-file.ts';

function seeded(seed: number): Random {
  const random = new SeededRandom(seed);
  return {
    float: () => random.float(),
    fill: (target) => {
      for (let i = 0; i < target.length; i++) target[i] = random.below(256);
    },
  };
}

const part = (id: number): PartEntry => ({
  id,
  level: 1,
  startMs: -id,
  endMs: 86_400_000 * id,
  minTimeMs: 5,
  maxTimeMs: 7 * id,
  seriesCount: id,
  samplesCount: 1e12,
  sizeBytes: 300,
  tombstoneSeq: 2,
});

const edits: ManifestEdit[] = [
  { add: [part(1), part(2)], flushed: { ingester: 0, generation: 4 } },
  { addTombstones: [{ seq: 1, startMs: -5, endMs: 9, fingerprints: new Uint8Array(32).fill(3) }] },
  { add: [part(3)], remove: [1, 2] },
  { sizeHorizonMs: -77, removeTombstones: [1] },
  { addDrops: [{ seq: 2, partitions: Uint16Array.of(0, 7, 65_535) }] },
  {
    addTombstones: [
      {
        seq: 3,
        startMs: 1,
        endMs: 2,
        fingerprints: new Uint8Array(0),
        rule: { id: 'd-1', selectors: Uint8Array.of(1, 2) },
      },
    ],
  },
  { addDrops: [{ seq: 4, partitions: Uint16Array.of(9) }], removeDrops: [2] },
  { flushed: { ingester: 0, generation: 5 } },
];

const stateAfter = (count: number): string => {
  const state = new ManifestState();
  for (const edit of edits.slice(0, count)) state.apply(edit);
  return Buffer.from(encodeState(state)).toString('hex');
};

const open = (disk: SimDisk, fatal: unknown[] = []): Manifest =>
  Manifest.open({ disk, random: seeded(9), onFatal: (error) => fatal.push(error) });
const stateOf = (manifest: Manifest): string => Buffer.from(encodeState(manifest.state)).toString('hex');

function flip(disk: SimDisk, path: string, offset: number): void {
  const byte = readFile(disk, path)[offset] as number;
  disk.open(path, 'write').write(Uint8Array.of(byte ^ 1), offset);
}

suite('MANIFEST', () => {
  test('every committed edit is there after a restart, and ids are never reused', () => {
    const disk = new SimDisk();
    const manifest = open(disk);
    for (const edit of edits) manifest.commit(edit);
    assert.equal(stateOf(manifest), stateAfter(edits.length));
    const again = open(disk.afterCrash(new SeededRandom(1)));
    assert.equal(stateOf(again), stateAfter(edits.length));
    assert.equal(again.state.nextPartId, 4);
    assert.equal(again.state.tombstoneSeq, 4);
    assert.deepEqual([...again.state.drops.values()], [{ seq: 4, partitions: Uint16Array.of(9) }]);
    assert.equal(again.state.tombstones.get(3)?.rule?.id, 'd-1');
  });

  test('after a crash at any operation it has all committed edits, and at most the unfinished one besides', () => {
    for (let crashAt = 1; crashAt < 26; crashAt++) {
      const disk = new SimDisk();
      disk.fault = { atOperation: crashAt, kind: 'crash' };
      let committed = 0;
      try {
        const manifest = open(disk);
        for (const edit of edits) {
          manifest.commit(edit);
          committed++;
        }
      } catch {
        assert.ok(disk.crashed);
      }
      for (const seed of testSeeds(20)) {
        const found = stateOf(open(disk.afterCrash(new SeededRandom(seed * 100 + crashAt))));
        assert.ok(
          found === stateAfter(committed) || found === stateAfter(committed + 1),
          `crash at ${crashAt}, seed ${seed}`,
        );
      }
    }
  });

  test('after any operation fails, an edit is whole or absent, and later edits work or the process ends', () => {
    for (let failAt = 1; failAt < 16; failAt++) {
      const disk = new SimDisk();
      disk.fault = { atOperation: failAt, kind: 'full' };
      const fatal: unknown[] = [];
      let manifest: Manifest;
      try {
        manifest = open(disk, fatal);
      } catch {
        continue;
      }
      const applied: ManifestEdit[] = [];
      for (const edit of edits) {
        try {
          manifest.commit(edit);
          applied.push(edit);
        } catch (error) {
          // The caller repeats a failed edit, unless the process has to end.
          if (fatal.length > 0) break;
          assert.match(String(error), /DISK_FULL/);
          manifest.commit(edit);
          applied.push(edit);
        }
      }
      const found = stateOf(open(disk.afterCrash(fatal.length > 0 ? undefined : new SeededRandom(failAt))));
      assert.ok(
        [stateAfter(applied.length), stateAfter(applied.length + fatal.length)].includes(found),
        `fail at ${failAt}`,
      );
    }
  });

  test('a flipped bit anywhere in MANIFEST or its copy loses no edit and is reported', () => {
    const disk = new SimDisk();
    const manifest = open(disk);
    for (const edit of edits) manifest.commit(edit);
    for (const path of ['MANIFEST', 'MANIFEST.copy']) {
      const size = disk.open(path, 'read').sizeBytes();
      for (let offset = 0; offset < size; offset += 3) {
        const damaged = disk.afterCrash(undefined);
        flip(damaged, path, offset);
        const found = open(damaged);
        assert.equal(stateOf(found), stateAfter(edits.length), `${path}, offset ${offset}`);
        assert.equal(found.isComplete, true);
        if (path === 'MANIFEST') assert.equal(found.damage[0]?.kind, 'corrupt', `offset ${offset}`);
      }
    }
  });

  test('if MANIFEST was cut, zeroed, removed or replaced by an older version, its copy is read', () => {
    const disk = new SimDisk();
    const manifest = open(disk);
    manifest.commit(edits[0] as ManifestEdit);
    const earlier = readFile(disk, 'MANIFEST');
    for (const edit of edits.slice(1)) manifest.commit(edit);
    const whole = readFile(disk, 'MANIFEST');
    const contents = [
      earlier,
      new Uint8Array(0),
      new Uint8Array(whole.length),
      whole.slice(0, whole.length / 2),
      undefined,
    ];
    for (const [index, bytes] of contents.entries()) {
      const damaged = disk.afterCrash(undefined);
      damaged.removeFile('MANIFEST');
      if (bytes) damaged.open('MANIFEST', 'create').write(bytes, 0);
      const found = open(damaged);
      assert.equal(stateOf(found), stateAfter(edits.length), `content ${index}`);
      assert.equal(found.damage[0]?.kind, 'corrupt', `content ${index}`);
    }
  });

  test('without a copy, valid edits after a damaged one still count, and a possible loss is reported', () => {
    const disk = new SimDisk();
    const manifest = open(disk);
    manifest.save();
    const at = disk.open('MANIFEST', 'read').sizeBytes();
    for (const edit of edits) manifest.commit(edit);
    disk.removeFile('MANIFEST.copy');
    flip(disk, 'MANIFEST', at + 12);
    const found = open(disk);
    assert.equal(found.isComplete, false);
    assert.deepEqual([...found.state.parts.keys()], [3]);
    assert.equal(found.state.tombstones.get(3)?.rule?.id, 'd-1');
  });

  test('a copy that an earlier release left behind does not replace a newer MANIFEST', () => {
    const disk = new SimDisk();
    const manifest = open(disk);
    manifest.commit(edits[0] as ManifestEdit);
    const old = readFile(disk, 'MANIFEST.copy');
    for (const edit of edits.slice(1)) manifest.commit(edit);
    manifest.save();
    disk.removeFile('MANIFEST.copy');
    disk.open('MANIFEST.copy', 'create').write(old, 0);
    const found = open(disk);
    assert.equal(stateOf(found), stateAfter(edits.length));
    assert.deepEqual(found.damage, []);
  });

  test('a newer format is refused, whether it has a new version or an unknown field', () => {
    const disk = new SimDisk();
    open(disk).save();
    for (const path of ['MANIFEST', 'MANIFEST.copy']) disk.open(path, 'write').write(Uint8Array.of(5), 7);
    assert.throws(() => open(disk), { code: 'MANIFEST_VERSION', message: /MANIFEST has format version 5/ });
    // If only one of the two files has it, a single flipped bit is damage, and anything else is a newer version.
    disk.open('MANIFEST.copy', 'write').write(Uint8Array.of(1), 7);
    disk.open('MANIFEST', 'write').write(Uint8Array.of(200), 7);
    assert.throws(() => open(disk), { code: 'MANIFEST_VERSION' });
    disk.open('MANIFEST', 'write').write(Uint8Array.of(5), 7);
    assert.equal(open(disk).isComplete, true);
    const file = Uint8Array.of(99);
    assert.throws(() => applyEncoded(new ManifestState(), file, 'MANIFEST'), { code: 'MANIFEST_VERSION' });
  });

  test('a directory has version 3 from its first tenant on', () => {
    const disk = new SimDisk();
    const version = (of = disk): number => {
      const header = new Uint8Array(8);
      of.open('MANIFEST', 'read').read(header, 0);
      return header[7] as number;
    };
    const manifest = open(disk);
    manifest.save();
    assert.equal(version(), 2);
    manifest.commit({ add: [part(1)] });
    manifest.allowTenants();
    manifest.commit({ add: [part(2)] });
    assert.equal(version(), 3);
    const crashed = disk.afterCrash(new SeededRandom(3));
    // A flipped bit in one of the two files does not reset the version.
    crashed.open('MANIFEST', 'write').write(Uint8Array.of(2), 7);
    const reopened = open(crashed);
    assert.deepEqual([reopened.state.parts.size, reopened.isComplete], [2, true]);
    reopened.save();
    assert.equal(version(crashed), 3);
  });

  test('a file that has grown is rewritten and still contains everything', () => {
    const disk = new SimDisk();
    const manifest = open(disk);
    for (let id = 1; id <= 9000; id++) manifest.commit({ add: [part(id)], ...(id > 10 ? { remove: [id - 10] } : {}) });
    assert.ok(disk.open('MANIFEST', 'read').sizeBytes() < 300_000);
    assert.equal(open(disk.afterCrash(new SeededRandom(3))).state.parts.size, 10);
  });
});
