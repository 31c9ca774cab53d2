// Makes parts/ and MANIFEST agree at a start.
//
// It first reads and decides everything, so newer formats and missing parts are found before anything changes. Then it sets aside
// undecidable parts as parts/<id>.damaged, writes a new MANIFEST, and finally deletes what is no longer needed. If a crash interrupts this,
// the next start comes to the same decisions.
import { TimbalaError } from '../../base/index.ts';
import type { Disk, Log } from '../../ports/index.ts';
import { parseSegmentName } from '../log/frame.ts';
import type { PartEntry } from '../manifest/manifest-edit.ts';
import type { Manifest } from '../manifest/manifest-file.ts';
import { isPartDamage, type PartMeta, readWholeMeta } from '../part/index.ts';
import { partPath } from './catalog.ts';
import { judgeParts, type PartJudgement } from './part-judgement.ts';

export const asideSuffix = '.damaged';
const unfinishedSuffix = '.tmp';

export interface RecoveryOptions {
  readonly disk: Disk;
  readonly log: Log;
}

interface FoundPart {
  readonly meta: PartMeta;
  readonly sizeBytes: number;
}

/** What MANIFEST named and the directory no longer has. */
export interface Lost {
  /** The numbers of the lost parts. */
  readonly parts: readonly number[];
  /** Number of deletes after the last one that MANIFEST knows, as far as parts mention them. */
  readonly deletesCount: number;
}

/** Makes MANIFEST and parts/ agree, durably. Throws PART_VERSION and PART_MISSING before it changes anything. */
export function recoverParts(options: RecoveryOptions, manifest: Manifest): Lost {
  const { disk, log } = options;
  const { state } = manifest;
  const found = findParts(disk);
  const absent = [...state.parts.keys()].filter((id) => !found.has(id));
  const givenUp = absent.filter((id) => disk.exists(`${partPath(id)}${asideSuffix}`));
  // If the disk reorders writes, the edit may have survived a crash without the part's new name.
  const unnamed = absent.filter((id) => disk.exists(`${partPath(id)}${unfinishedSuffix}`) && !givenUp.includes(id));
  refuseEmpty(absent.length - givenUp.length - unnamed.length, found.size, state.parts.size);
  const metas = new Map([...found].map(([id, part]) => [id, part?.meta]));
  for (const id of unnamed) metas.set(id, undefined);
  const judgement = judgeParts({
    named: new Map([...state.parts].filter(([id]) => !givenUp.includes(id))),
    found: metas,
    nextPartId: state.nextPartId,
    isComplete: manifest.isComplete,
    walGenerations: walGenerations(disk),
    horizonMs: state.sizeHorizonMs,
  });
  if (!disk.exists('parts')) disk.makeDirectory('parts');
  for (const id of unnamed) disk.rename(`${partPath(id)}${unfinishedSuffix}`, partPath(id));
  for (const id of judgement.aside) disk.rename(partPath(id), `${partPath(id)}${asideSuffix}`);
  if (unnamed.length + judgement.aside.length > 0) disk.syncDirectory('parts');
  for (const [id, entry] of state.parts) {
    const meta = found.get(id)?.meta;
    if (meta) state.parts.set(id, withLocalBytes(entry, meta));
  }
  const add = judgement.adopt.map((id) => entryOf(id, found.get(id) as FoundPart));
  // Numbers are never used twice, not even those of parts that MANIFEST has lost.
  state.nextPartId = Math.max(state.nextPartId, ...[...found.keys()].map((id) => id + 1));
  const deletesLost = Math.max(0, ...add.map(({ tombstoneSeq }) => tombstoneSeq - state.tombstoneSeq));
  const generation = Math.max(0, ...judgement.adopt.map((id) => metas.get(id)?.generation ?? 0));
  const isFlushed = generation > (state.flushedGenerations.get(0) ?? 0) && !walGenerations(disk).has(generation);
  manifest.save({
    add,
    remove: [...givenUp, ...judgement.gone],
    ...(isFlushed ? { flushed: { ingester: 0, generation } } : {}),
  });
  removeUnneeded(options, judgement.obsolete);
  tell(log, judgement, add, deletesLost);
  return { parts: judgement.missing, deletesCount: deletesLost };
}

function findParts(disk: Disk): Map<number, FoundPart | undefined> {
  const found = new Map<number, FoundPart | undefined>();
  if (!disk.exists('parts')) return found;
  for (const { name } of disk.list('parts')) {
    if (/^\d+$/.test(name)) found.set(Number(name), findPart(disk, `parts/${name}`));
  }
  return found;
}

function findPart(disk: Disk, directory: string): FoundPart | undefined {
  try {
    return readWholeMeta(disk, directory);
  } catch (error) {
    if (isPartDamage(error)) return undefined;
    throw error;
  }
}

function walGenerations(disk: Disk): Set<number> {
  const names = disk.exists('log') ? disk.list('log') : [];
  return new Set(names.flatMap(({ name }) => parseSegmentName(name)?.generation ?? []));
}

/** If several parts are named and none exists, an unmounted file system is more likely than the loss of all parts. */
function refuseEmpty(absentCount: number, foundCount: number, namedCount: number): void {
  if (foundCount > 0 || absentCount < 2) return;
  throw new TimbalaError(
    'PART_MISSING',
    `MANIFEST names ${namedCount} data files, and parts/ has none of them; nothing was changed. Mount its file system, or restore ` +
      'parts/ from a copy; to go on without a data file, make an empty directory parts/<number>.damaged',
  );
}

export function entryOf(id: number, { meta, sizeBytes }: FoundPart): PartEntry {
  const { level, startMs, endMs, minTimeMs, maxTimeMs, seriesCount, samplesCount, tombstoneSeq } = meta;
  const entry = { id, level, startMs, endMs, minTimeMs, maxTimeMs, seriesCount, samplesCount, sizeBytes, tombstoneSeq };
  return withLocalBytes(entry, meta);
}

function withLocalBytes(entry: PartEntry, { moved, pagesBytes }: PartMeta): PartEntry {
  return moved ? { ...entry, localBytes: entry.sizeBytes - pagesBytes + moved.keptBytes } : entry;
}

function removeUnneeded({ disk, log }: RecoveryOptions, obsolete: readonly number[]): void {
  const unfinished = disk
    .list('parts')
    .map(({ name }) => name)
    .filter((name) => /^\d+\.tmp$/.test(name));
  for (const name of [...obsolete.map(String), ...unfinished]) {
    disk.removeTree(`parts/${name}`);
    log.info('unfinished-part-removed', { part: name });
  }
}

function tell(log: Log, { aside, missing }: PartJudgement, adopted: readonly PartEntry[], deletesLost: number): void {
  for (const { id, minTimeMs, maxTimeMs, samplesCount } of adopted) {
    const text = 'MANIFEST had lost this data file, which is intact; it is used again';
    log.error('part-adopted', { part: id, fromMs: minTimeMs, toMs: maxTimeMs, samplesCount, text });
  }
  for (const id of aside) {
    const text = `MANIFEST does not name this data file, and it can't be read; it is kept as ${partPath(id)}${asideSuffix}`;
    log.error('part-set-aside', { part: id, text });
  }
  for (const id of missing) {
    const text = `MANIFEST names this data file, but ${partPath(id)} is not there; queries that need it carry a warning`;
    log.error('part-missing', {
      part: id,
      text,
      remedy: `restore it, or create a directory ${partPath(id)}${asideSuffix} to give it up`,
    });
  }
  if (deletesLost > 0) {
    const text = 'MANIFEST had lost deletes, so deleted samples may reappear; delete them again';
    log.error('deletes-lost', { deletesCount: deletesLost, text });
  }
}
