// The entries of retention by selector that are in force, and how their horizons move (docs/formats/state.md#retention-by-selector).
//
// An entry has two effects. Samples before `hiddenBeforeMs` are left out of queries and refused from clients. They are still stored,
// compared and copied, so that the entry can be taken back. Only samples before `removedBeforeMs` are given up. That horizon follows the
// other one after a rest, which is counted in running time: the wall clock may be what is wrong.
//
// All entries share one count of the rest. So those with the same time pass a part together, and it is rewritten once for all of them.
import { ByteReader, ByteWriter, dayMs, hourMs, windowMs } from '../base/index.ts';

export interface KeepEntry {
  /** Matchers of stored series, as JSON: `[[name, operator, value], …]`. */
  readonly selector: string;
  readonly keepMs: number;
}

/** Each horizon is a multiple of two hours or `noHorizonMs`, and none is later than the one above it. */
export interface EntryInForce extends KeepEntry {
  readonly hiddenBeforeMs: number;
  /** Samples before this time have been hidden since the present rest began. */
  readonly restingBeforeMs: number;
  readonly removedBeforeMs: number;
}

export interface SelectorRetention {
  /** Of two values, the one with the higher number is the newer. */
  readonly version: number;
  /** How long the present rest has lasted. */
  readonly restedMs: number;
  /** How often a `removedBeforeMs` has moved back or gone. Each time, nodes may differ in what they have left. */
  readonly relaxedCount: number;
  /** By selector, each once. */
  readonly entries: readonly EntryInForce[];
}

/** What the document `limits` asks for. */
export interface WantedRetention {
  readonly documentVersion: number;
  /** True: the entries may be a mistake that the operator has tried to take back. They hide, but their rest does not go on. */
  readonly isHeld?: boolean;
  /** By selector, each once. */
  readonly entries: readonly KeepEntry[];
}

export interface HorizonTiming {
  readonly horizonRestMs: number;
  /** The horizons and the count of the rest are renewed this often. */
  readonly horizonStepMs: number;
}

export interface HorizonClock extends HorizonTiming {
  /** Age counts from this time. */
  readonly presentMs: number;
  /** Running time since the last version took effect. */
  readonly elapsedMs: number;
}

export const horizonTiming: HorizonTiming = { horizonRestMs: dayMs, horizonStepMs: hourMs };
export const noHorizonMs = Number.MIN_SAFE_INTEGER;
export const noSelectorRetention: SelectorRetention = { version: 0, restedMs: 0, relaxedCount: 0, entries: [] };

/** What follows from a newer document outranks all steps under older ones, also those that a node took just before it crashed. */
const versionsPerDocument = 2 ** 24;

export function hiddenBeforeMsOf({ keepMs }: KeepEntry, presentMs: number): number {
  return Math.floor((presentMs - keepMs) / windowMs) * windowMs;
}

export function areInForce(wanted: readonly KeepEntry[], { entries }: SelectorRetention): boolean {
  const isSame = ({ selector, keepMs }: KeepEntry, index: number): boolean =>
    entries[index]?.selector === selector && entries[index].keepMs === keepMs;
  return wanted.length === entries.length && wanted.every(isSame);
}

/** Whether samples count again that were given up before. */
export function isRelaxed(before: SelectorRetention, after: Pick<SelectorRetention, 'entries'>): boolean {
  const removed = new Map(after.entries.map(({ selector, removedBeforeMs }) => [selector, removedBeforeMs]));
  return before.entries.some((entry) => entry.removedBeforeMs > (removed.get(entry.selector) ?? noHorizonMs));
}

/** The next version; undefined if none is due. */
export function nextRetention(
  before: SelectorRetention,
  wanted: WantedRetention,
  clock: HorizonClock,
): SelectorRetention | undefined {
  const { presentMs, horizonRestMs, horizonStepMs } = clock;
  const elapsedMs = wanted.isHeld ? 0 : clock.elapsedMs;
  // Nodes whose clocks differ a little must not correct each other.
  const isDue = (entry: EntryInForce): boolean =>
    elapsedMs >= horizonStepMs || Math.abs(hiddenBeforeMsOf(entry, presentMs) - entry.hiddenBeforeMs) > windowMs;
  if (areInForce(wanted.entries, before) && !before.entries.some(isDue)) return undefined;
  const known = new Map(before.entries.map((entry) => [entry.selector, entry]));
  // While no step could be taken, nobody could take an entry back either. So that time does not count.
  const restedMs = before.restedMs + Math.floor(Math.min(elapsedMs, 2 * horizonStepMs));
  const isRestOver = restedMs >= horizonRestMs;
  const beginsRest = isRestOver || !wanted.entries.some(({ selector }) => known.has(selector));
  const entries = wanted.entries.map((entry): EntryInForce => {
    const { restingBeforeMs = noHorizonMs, removedBeforeMs = noHorizonMs } = known.get(entry.selector) ?? {};
    const hiddenBeforeMs = hiddenBeforeMsOf(entry, presentMs);
    return {
      ...entry,
      hiddenBeforeMs,
      restingBeforeMs: beginsRest ? hiddenBeforeMs : Math.min(restingBeforeMs, hiddenBeforeMs),
      removedBeforeMs: Math.min(isRestOver ? restingBeforeMs : removedBeforeMs, hiddenBeforeMs),
    };
  });
  return {
    version: Math.max(before.version + 1, wanted.documentVersion * versionsPerDocument),
    restedMs: beginsRest ? 0 : restedMs,
    relaxedCount: before.relaxedCount + Number(isRelaxed(before, { entries })),
    entries,
  };
}

export function encodeRetention({
  version,
  restedMs,
  relaxedCount,
  entries,
}: SelectorRetention): Uint8Array<ArrayBuffer> {
  const writer = new ByteWriter();
  for (const number of [version, restedMs, relaxedCount, entries.length]) writer.uvarint(number);
  for (const { selector, keepMs, hiddenBeforeMs, restingBeforeMs, removedBeforeMs } of entries) {
    writer.string(selector);
    for (const timeMs of [keepMs, hiddenBeforeMs, restingBeforeMs, removedBeforeMs]) writer.i64(timeMs);
  }
  return writer.copy();
}

/** Throws a DECODE_ error. */
export function decodeRetention(bytes: Uint8Array): SelectorRetention {
  const reader = new ByteReader(bytes);
  const counts = { version: reader.uvarint(), restedMs: reader.uvarint(), relaxedCount: reader.uvarint() };
  const entries: EntryInForce[] = [];
  for (let leftCount = reader.uvarint(); leftCount > 0; leftCount--) {
    entries.push({
      selector: reader.string(),
      keepMs: reader.i64(),
      hiddenBeforeMs: reader.i64(),
      restingBeforeMs: reader.i64(),
      removedBeforeMs: reader.i64(),
    });
  }
  return { ...counts, entries };
}
