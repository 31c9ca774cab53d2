// The identity of the store in this data directory: a random id. It stays the same as long as no acknowledged data can be missing.
//
// Peers use the id to remember which data a store has acknowledged. So a directory that may have lost some must get a new id. That is the
// case for a copy (another directory with the same files), and if the WAL lost synced records.
//
// A directory that was rolled back in place (a snapshot of the file system) cannot notice it. Its peers do, because the position of its WAL
// is lower than what it told them before.
import { ByteReader, ByteWriter, TimbalaError } from '../../base/index.ts';
import { type Random, randomHex } from '../../ports/index.ts';
import type { DamageReport } from '../contracts.ts';
import type { StateFiles } from './state-files.ts';

/** Name of the file in cluster/. */
export const storeStateName = 'store';

export interface StoreIdentity {
  /** 32 hexadecimal digits. */
  readonly id: string;
  /** Why the directory is a new store; undefined if it is the same store as before. */
  readonly reason: 'new' | 'copied' | 'lost-records' | undefined;
}

interface Stored {
  readonly id: string;
  /** The value of Disk.identity() when the id was created. */
  readonly place: string;
  /** The losses of the WAL that were known when the id was created. */
  readonly losses: readonly string[];
}

/** `place`: Disk.identity(). `damage`: the damage that the replay of the WAL found. The id is durable when this returns. */
export function identifyStore(
  files: StateFiles,
  random: Random,
  place: string,
  damage: readonly DamageReport[],
): StoreIdentity {
  const losses = damage.filter(({ kind }) => kind === 'corrupt').map(({ file, offset }) => `${file} ${offset}`);
  const bytes = files.load(storeStateName);
  const stored = bytes && decode(bytes);
  let reason: StoreIdentity['reason'];
  if (!stored) reason = 'new';
  else if (stored.place !== place) reason = 'copied';
  else if (losses.some((loss) => !stored.losses.includes(loss))) reason = 'lost-records';
  if (stored && reason === undefined) return { id: stored.id, reason };
  return { id: saveFresh(files, random, place, losses), reason };
}

/**
 * Makes the directory a new store, because acknowledged data may be missing. Durable when it returns. The process must then end, because
 * its peers still know it by the old id.
 */
export function renewStore(files: StateFiles, random: Random, place: string): void {
  const bytes = files.load(storeStateName);
  saveFresh(files, random, place, bytes ? decode(bytes).losses : []);
}

/** Undefined on a single node. */
export function storedIdentity(files: StateFiles): string | undefined {
  const bytes = files.load(storeStateName);
  return bytes && decode(bytes).id;
}

function saveFresh(files: StateFiles, random: Random, place: string, losses: readonly string[]): string {
  const id = randomHex(random, 16);
  files.save(storeStateName, encode({ id, place, losses }));
  return id;
}

function encode({ id, place, losses }: Stored): Uint8Array<ArrayBuffer> {
  const writer = new ByteWriter();
  writer.bytes(Buffer.from(id, 'hex'));
  writer.string(place);
  writer.uvarint(losses.length);
  for (const loss of losses) writer.string(loss);
  return writer.copy();
}

function decode(bytes: Uint8Array): Stored {
  try {
    const reader = new ByteReader(bytes);
    const id = Buffer.from(reader.bytes(16)).toString('hex');
    const place = reader.string();
    return { id, place, losses: Array.from({ length: reader.uvarint() }, () => reader.string()) };
  } catch (cause) {
    throw new TimbalaError(
      'STATE_CORRUPT',
      'cluster/store can not be decoded; remove it, and the data directory gets a new id',
      {
        cause,
      },
    );
  }
}
