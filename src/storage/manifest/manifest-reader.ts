// Reads MANIFEST and its copy, and decides which one is valid (docs/formats/manifest.md#recovery). A damaged record is no problem if the
// other file has it. If both are damaged, this uses what is readable of the better one, and `isComplete` is false. The parts then provide
// the rest (compactor/part-recovery.ts). Changes nothing on disk.
import { crc32 } from 'node:zlib';
import { codeOf } from '../../base/index.ts';
import type { Disk } from '../../ports/index.ts';
import type { DamageReport } from '../contracts.ts';
import { isNewerFormat, newerFormat } from '../newer-format.ts';
import { readFile } from '../read-file.ts';
import { applyEncoded, ManifestState } from './manifest-edit.ts';

export const manifestPath = 'MANIFEST';
export const copyPath = 'MANIFEST.copy';
/** The version follows. */
const magic = new TextEncoder().encode('TMBLMAN');
/** All versions have the same format. Version 1 is only read, and has no histograms. Version 3 says that tenants are on. */
export const manifestVersions = { plain: 1, withHistograms: 2, withTenants: 3 } as const;
const versionMax = manifestVersions.withTenants;
const fileIdAt = magic.length + 1;
export const headerBytes = 16;
export const recordHeaderBytes = 8;

/** The contents of one of the two files. */
interface Reading {
  readonly path: string;
  readonly fileId: string;
  /** 0 if the header is damaged. */
  readonly version: number;
  readonly state: ManifestState;
  /** Number of valid records. */
  readonly recordsCount: number;
  /** Offset of the first invalid record. */
  readonly brokenAt: number | undefined;
  /** True if the invalid record had been committed. That is certain if a valid record follows it, or if it is the first. */
  readonly isCorrupt: boolean;
}

export interface ManifestContent {
  readonly version: number;
  readonly state: ManifestState;
  readonly damage: readonly DamageReport[];
  /** False if committed edits may be missing from `state`. */
  readonly isComplete: boolean;
}

/** Any thread may ask this. */
export const mayHoldTenants = (disk: Disk): boolean => readManifest(disk).version >= manifestVersions.withTenants;

/** Throws MANIFEST_VERSION. If neither file exists, the state is empty. It only counts as complete if nothing was ever stored. */
export function readManifest(disk: Disk): ManifestContent {
  const main = readOne(disk, manifestPath);
  const copy = readOne(disk, copyPath);
  refuseNewer(main, copy);
  // A version number above the known ones is damaged here, and is ignored.
  const known = [main, copy].map((reading) => reading?.version ?? 0).filter((version) => version <= versionMax);
  return { ...chooseContent(disk, main, copy), version: Math.max(manifestVersions.plain, ...known) };
}

function chooseContent(
  disk: Disk,
  main: Reading | undefined,
  copy: Reading | undefined,
): Omit<ManifestContent, 'version'> {
  if (!main) return withoutMain(disk, copy);
  const isSame = copy !== undefined && copy.fileId === main.fileId;
  if (copy && !copy.isCorrupt && isBehind(main, copy, isSame)) {
    const what = main.brokenAt === undefined ? 'older than its copy' : 'damaged';
    return fromCopy(copy, main.brokenAt ?? 0, `${what}; all ${copy.recordsCount} records were read from ${copyPath}`);
  }
  if (main.brokenAt === undefined) {
    const text = 'the header is damaged; all records are whole';
    const damage: DamageReport[] = [{ file: manifestPath, offset: 0, kind: 'corrupt', text }];
    const isSound = main.version >= manifestVersions.plain && main.version <= versionMax;
    return { state: main.state, damage: isSound ? [] : damage, isComplete: true };
  }
  const { state, brokenAt, isCorrupt, recordsCount } = main;
  const text = isCorrupt
    ? `a committed edit is damaged, and ${copyPath} does not have it; kept ${recordsCount} others, the data files tell the rest`
    : `unfinished edit cut; kept ${recordsCount} before it`;
  const kind = isCorrupt ? 'corrupt' : 'torn-tail';
  // If the copy ends with the same record, the edit after it was still being written.
  const isComplete = !isCorrupt && isSame;
  return { state, damage: [{ file: manifestPath, offset: brokenAt, kind, text }], isComplete };
}

function withoutMain(disk: Disk, copy: Reading | undefined): Omit<ManifestContent, 'version'> {
  if (copy && copy.recordsCount > 0) {
    return fromCopy(copy, 0, `missing; ${copy.recordsCount} records were read from ${copyPath}`);
  }
  // These directories are created after the first MANIFEST and never removed.
  const isNew = !disk.exists('log') && (!disk.exists('parts') || disk.list('parts').length === 0);
  if (isNew) return { state: new ManifestState(), damage: [], isComplete: true };
  const text =
    'missing, and so is its copy; it is rebuilt from the data files. Deletes that were not yet applied are forgotten';
  return {
    state: new ManifestState(),
    damage: [{ file: manifestPath, offset: 0, kind: 'corrupt', text }],
    isComplete: false,
  };
}

function fromCopy(copy: Reading, offset: number, text: string): Omit<ManifestContent, 'version'> {
  const damage: DamageReport[] = [{ file: manifestPath, offset, kind: 'corrupt', text }];
  return { state: copy.state, damage, isComplete: copy.brokenAt === undefined };
}

function isBehind(main: Reading, copy: Reading, isSame: boolean): boolean {
  if (isSame || main.recordsCount === 0) return copy.recordsCount > main.recordsCount;
  return isOlder(main.state, copy.state);
}

/** The counters only rise. So of two states of the same directory, the one with a smaller counter is older. */
function isOlder(state: ManifestState, than: ManifestState): boolean {
  if (state.nextPartId < than.nextPartId || state.tombstoneSeq < than.tombstoneSeq) return true;
  return [...than.flushedGenerations].some(
    ([ingester, generation]) => (state.flushedGenerations.get(ingester) ?? 0) < generation,
  );
}

/** A flipped bit in the version is not a newer format. The copy, which has the same id, shows the difference. */
function refuseNewer(main: Reading | undefined, copy: Reading | undefined): void {
  for (const reading of [main, copy]) {
    if (!reading || reading.version <= versionMax) continue;
    const other = reading === main ? copy : main;
    const isSame = other?.fileId === reading.fileId && other.version <= versionMax;
    if (isSame && isOneBitOff(reading.version, other.version)) continue;
    const found = `format version ${reading.version}`;
    throw newerFormat({ kind: 'MANIFEST', path: reading.path, found, known: versionMax });
  }
}

function isOneBitOff(a: number, b: number): boolean {
  const difference = a ^ b;
  return difference !== 0 && (difference & (difference - 1)) === 0;
}

function readOne(disk: Disk, path: string): Reading | undefined {
  if (!disk.exists(path)) return undefined;
  const bytes = readFile(disk, path);
  const isOurs = bytes.length >= headerBytes && magic.every((byte, index) => bytes[index] === byte);
  const version = isOurs ? (bytes[magic.length] as number) : 0;
  const fileId = bytes.slice(fileIdAt, headerBytes);
  const state = new ManifestState();
  const reading = { path, fileId: Buffer.from(fileId).toString('hex'), version, state };
  let recordsCount = 0;
  let brokenAt: number | undefined;
  for (let offset = headerBytes; offset < bytes.length;) {
    const payload = recordAt(bytes, fileId, offset);
    if (payload && applyRecord(state, payload, path, brokenAt !== undefined)) {
      recordsCount++;
      offset += recordHeaderBytes + payload.length;
      continue;
    }
    const next = nextRecord(bytes, fileId, offset);
    if (brokenAt === undefined) {
      // Each edit is synced before the next one is written. So an invalid record before a valid one is damage, not an unfinished write.
      brokenAt = offset;
      if (next === undefined) return { ...reading, recordsCount, brokenAt, isCorrupt: recordsCount === 0 };
    }
    if (next === undefined) break;
    offset = next;
  }
  if (recordsCount === 0) brokenAt ??= 0;
  return { ...reading, recordsCount, brokenAt, isCorrupt: brokenAt !== undefined };
}

/** Returns false if the record cannot be applied; it then counts as damaged. */
function applyRecord(state: ManifestState, payload: Uint8Array, path: string, isAfterGap: boolean): boolean {
  try {
    applyEncoded(state, payload, path, isAfterGap);
    return true;
  } catch (error) {
    if (isNewerFormat(error)) throw error;
    if (!/^(?:MANIFEST_CORRUPT|DECODE_)/.test(codeOf(error))) throw error;
    return false;
  }
}

function nextRecord(bytes: Uint8Array, fileId: Uint8Array, offset: number): number | undefined {
  for (let at = offset + 1; at < bytes.length; at++) if (recordAt(bytes, fileId, at)) return at;
  return undefined;
}

/** The header of the file. */
export function encodeHeader(version: number, fileId: Uint8Array): Uint8Array {
  return Uint8Array.of(...magic, version, ...fileId);
}

/** The payload of the record at `offset`, if the record is valid. */
function recordAt(bytes: Uint8Array, fileId: Uint8Array, offset: number): Uint8Array | undefined {
  if (bytes.length - offset < recordHeaderBytes) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset + offset, recordHeaderBytes);
  const length = view.getUint32(0, true);
  if (length > bytes.length - offset - recordHeaderBytes) return undefined;
  const record = bytes.subarray(offset, offset + recordHeaderBytes + length);
  return view.getUint32(4, true) === checksum(fileId, offset, record) ? record.subarray(recordHeaderBytes) : undefined;
}

/** The checksum covers the file's id, the offset, the length and the payload. */
export function checksum(fileId: Uint8Array, offset: number, record: Uint8Array): number {
  const place = new Uint8Array(8);
  new DataView(place.buffer).setBigUint64(0, BigInt(offset), true);
  const seeded = crc32(record.subarray(0, 4), crc32(place, crc32(fileId)));
  return crc32(record.subarray(recordHeaderBytes), seeded);
}
