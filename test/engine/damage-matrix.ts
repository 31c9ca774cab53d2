// Damages every kind of file in every way, after every kind of change. Samples outside the damaged file must still be found, deleted
// samples must not come back, and the damage must be reported.
//
// A situation is one data directory on the simulated disk. Each damage is done to a copy of it, which is then opened twice. CI runs
// a short form, `npm run trial -- damage` all of it.
import assert from 'node:assert/strict';
import { dayMs, hourMs, minuteMs } from '../../src/base/index.ts';
import { Matcher, SampleBuffer } from '../../src/model/index.ts';
import type { Log } from '../../src/ports/index.ts';
import { SimClock } from '../../sim/clock.ts';
import { SimDisk } from '../../sim/disk.ts';
import { body, deleteSeries, control, openWorld, type Sample, startMs, type World } from '../crash/world.ts';

export interface Situation {
  readonly name: string;
  readonly disk: SimDisk;
  /** Contents of the files before the last change. */
  readonly earlier: ReadonlyMap<string, Uint8Array>;
  /** The samples that the undamaged directory returns, as `series timestamp`. */
  readonly samples: ReadonlySet<string>;
}

const scrape = (timeMs: number): Sample[] =>
  [1, 2, 3].map((series) => ({ series, timestampMs: timeMs + series, bits: BigInt(timeMs) }));
/** Samples at this time are only in the WAL. */
const unflushedMs = startMs - 5 * minuteMs;

const changes: Readonly<Record<string, (world: World) => Promise<void>>> = {
  flush: (world) => store(world, startMs - 3 * dayMs),
  merge: async (world) => {
    await store(world, startMs - 90 * dayMs + minuteMs);
    await world.clock.runUntil(world.storage.compactor.compactNow());
  },
  // Retention by size, with a limit that removes the oldest part.
  retention: (world) => world.clock.runUntil(world.storage.compactor.compactNow()),
  delete: (world) => world.clock.runUntil(deleteSeries(world, 2, 0, startMs - dayMs)),
};

async function store({ clock, storage }: World, timeMs: number): Promise<void> {
  await clock.runUntil(storage.ingester.write(body(scrape(timeMs))));
  await clock.runUntil(storage.ingester.flushNow());
}

export async function makeSituations(): Promise<Situation[]> {
  const situations: Situation[] = [];
  for (const [name, change] of Object.entries(changes)) {
    const before = await openWorld(new SimDisk());
    for (const days of [90, 40]) await store(before, startMs - days * dayMs);
    before.storage.ingester.state.save('record', Uint8Array.of(1));
    // A node that stops after a short run does not save the state of retention.
    await before.clock.advance(hourMs);
    const { partsBytes } = before.storage.compactor.status();
    await before.clock.runUntil(before.storage.close());
    const options = name === 'retention' ? { retentionBytes: partsBytes - 1 } : {};
    const world = await openWorld(before.disk.afterCrash(undefined), options);
    const earlier = readFiles(world.disk);
    await change(world);
    world.storage.ingester.state.save('record', Uint8Array.of(1, 2, 3));
    for (const timeMs of [unflushedMs, unflushedMs + minuteMs]) {
      await world.clock.runUntil(world.storage.ingester.write(body(scrape(timeMs))));
      for (const [path, bytes] of readFiles(world.disk)) if (!earlier.has(path)) earlier.set(path, bytes);
    }
    await world.clock.runUntil(world.storage.close());
    const disk = world.disk.afterCrash(undefined);
    const { samples, reports } = await look(disk.afterCrash(undefined));
    assert.deepEqual(reports, [], `${name}: the directory is whole`);
    assert.ok(samples.size > 6, name);
    assert.ok(disk.exists('retention'), name);
    situations.push({ name, disk, earlier, samples });
  }
  return situations;
}

function readFiles(disk: SimDisk, directory = '.'): Map<string, Uint8Array> {
  const files = new Map<string, Uint8Array>();
  for (const { name, isDirectory } of disk.list(directory)) {
    const path = directory === '.' ? name : `${directory}/${name}`;
    if (isDirectory) for (const [inner, bytes] of readFiles(disk, path)) files.set(inner, bytes);
    else files.set(path, readFile(disk, path));
  }
  return files;
}

function readFile(disk: SimDisk, path: string): Uint8Array {
  const file = disk.open(path, 'read');
  const bytes = new Uint8Array(file.sizeBytes());
  file.read(bytes, 0);
  return bytes;
}

/** Opens the directory and reads everything. `reports` is what an operator sees. */
async function look(disk: SimDisk, isThorough = false): Promise<{ samples: Set<string>; reports: string[] }> {
  const reports: string[] = [];
  const tell = (event: string, fields?: object): void => void reports.push(`${event} ${JSON.stringify(fields)}`);
  const log: Log = { debug: () => {}, info: () => {}, warn: tell, error: tell, child: () => log };
  const world = await openWorld(disk, { clock: new SimClock(startMs), log });
  const { clock, storage } = world;
  const { damage } = await clock.runUntil(storage.ingester.replayed);
  reports.push(...damage.map(({ kind, file, text }) => `${kind} ${file} ${text}`));
  const samples = new Set<string>();
  const session = storage.reader.openQuerySession();
  const request = { matchers: [new Matcher('series', '!=', '')], startMs: 0, endMs: 4e12 };
  const [selection] = await clock.runUntil(session.select([request], control));
  const buffer = new SampleBuffer();
  for (const series of selection?.series ?? []) {
    series.read(buffer);
    for (const timeMs of buffer.timestampsMs.subarray(0, buffer.count)) {
      samples.add(`${series.labels.get('series')} ${timeMs}`);
    }
  }
  reports.push(...session.warnings());
  session.close();
  try {
    storage.ingester.state.load('record');
  } catch (error) {
    reports.push(String(error));
  }
  // The regular check of all parts finds damage that no query notices.
  if (isThorough && reports.length === 0) await clock.advance(10 * minuteMs);
  await clock.runUntil(storage.close());
  return { samples, reports };
}

export interface Damage {
  readonly path: string;
  readonly kind: string;
  /** If undefined, the file is removed. */
  readonly bytes: Uint8Array | undefined;
}

/** `density`: number of places in each file. */
export function* damagesOf({ disk, earlier }: Situation, density: number): Generator<Damage> {
  for (const [path, whole] of readFiles(disk)) {
    // Neither file holds data: one is a lock, the other reserves space on a full disk.
    if (['lock', 'reserve'].includes(path) || whole.length === 0) continue;
    for (let place = 0; place < density; place++) {
      const offset = Math.floor(((place + 0.5) * whole.length) / density);
      yield { path, kind: `bit flipped at ${offset}`, bytes: whole.with(offset, (whole[offset] as number) ^ 1) };
      yield { path, kind: `cut at ${offset}`, bytes: whole.slice(0, offset) };
      yield { path, kind: `zero up to ${offset}`, bytes: whole.slice().fill(0, 0, offset) };
      yield { path, kind: `zero from ${offset}`, bytes: whole.slice().fill(0, offset) };
    }
    yield { path, kind: 'emptied', bytes: new Uint8Array() };
    yield { path, kind: 'removed', bytes: undefined };
    const before = earlier.get(path);
    if (before && Buffer.compare(before, whole) !== 0) yield { path, kind: 'put back from before', bytes: before };
  }
}

/**
 * Damage to these files need not be reported. They only help to recover others, or can be replaced by an older version or by what other
 * nodes know.
 */
const isSilent = ({ path, kind }: Damage): boolean =>
  ['MANIFEST.copy', 'log/0.segments', 'retention'].includes(path) ||
  // The size then counts as new, and deletes nothing for a day.
  (path === 'retention-size' && kind === 'removed') ||
  (path.startsWith('cluster/') && ['removed', 'put back from before'].includes(kind));

/** Damages a copy of the directory. Throws if more is lost than the file held. */
export async function checkDamage(situation: Situation, damage: Damage): Promise<void> {
  const { name, samples: expected } = situation;
  const { path, kind, bytes } = damage;
  const what = `after ${name}, ${path} ${kind}`;
  const disk = situation.disk.afterCrash(undefined);
  const before = readFile(disk, path);
  disk.removeFile(path);
  if (bytes) disk.open(path, 'create').write(bytes, 0);
  const mayLack = lackedBy(situation.disk, path);
  for (const start of ['first', 'second']) {
    const { samples, reports } = await look(disk, path.startsWith('parts/'));
    for (const sample of expected) {
      const timeMs = Number(sample.split(' ')[1]);
      assert.ok(
        samples.has(sample) || mayLack(timeMs),
        `${what}: ${sample} is missing at the ${start} start; ${reports}`,
      );
    }
    for (const sample of samples) assert.ok(expected.has(sample), `${what}: ${sample} has come back; ${reports}`);
    // The padding between blocks has no meaning and no checksum.
    const isHarmless = path.startsWith('parts/') && samples.size === expected.size;
    const isChanged = !bytes || Buffer.compare(bytes, before) !== 0;
    if (start === 'second' || !isChanged || isHarmless || isSilent(damage)) continue;
    assert.ok(reports.length > 0, `${what}: nobody is told`);
  }
}

/** Tells which samples are lost with a file. */
function lackedBy(disk: SimDisk, path: string): (timeMs: number) => boolean {
  if (/^log\/\d+-/.test(path)) return (timeMs) => timeMs >= unflushedMs;
  const part = /^parts\/\d+/.exec(path)?.[0];
  if (!part) return () => false;
  const { meta } = JSON.parse(new TextDecoder().decode(readFile(disk, `${part}/meta.json`)));
  return (timeMs) => meta.minTimeMs <= timeMs && timeMs <= meta.maxTimeMs;
}
