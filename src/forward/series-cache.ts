// What an entry makes of each series: its labels after external labels and relabeling, and the time of its newest sample. Relabeling can
// give several *sources* the same labels, and they then share one *record*.
//
// A full cache takes no more series: all come round in turn, so evicting one for another would make every one miss.
import { crc32 } from 'node:zlib';
import { discard, hourMs, minuteMs, reportIfBug } from '../base/index.ts';
import { Labels } from '../model/index.ts';
import type { Relabeling } from '../relabel/index.ts';
import { encodeLabelFields } from '../wire/index.ts';
import { ByteArena } from './arena.ts';
import { sourceLabelsOf } from './source-labels.ts';
import { LabelTable, tableEntryBytes } from './label-table.ts';

const offsets = { newestMs: 0, shardKey: 8, target: 12, length: 16, labels: 20 };

/** The *fate* of a source is one of these, or the address of its record. Its sign is negative until the source is seen again. */
const filtered = 1;
const invalid = 2;
const firstAddress = 3;

/** Points at one of the records. */
export class OutgoingSeries {
  readonly records = new ByteArena();
  address = 0;

  constructor() {
    this.records.extend(firstAddress);
  }

  /** Adds a record, and points at it. */
  add(view: DataView, start: number, end: number, shardKey: number, target: number): void {
    const { records } = this;
    this.address = records.extend(offsets.labels);
    records.append(view, start, end);
    records.view.setInt32(this.address + offsets.shardKey, shardKey, true);
    records.view.setInt32(this.address + offsets.target, target, true);
    records.view.setInt32(this.address + offsets.length, end - start, true);
    this.newestMs = -Infinity;
  }

  /** The Label fields of its TimeSeries lie in `records`, from `start` to `end`. */
  get start(): number {
    return this.address + offsets.labels;
  }

  get end(): number {
    return this.start + this.records.view.getInt32(this.address + offsets.length, true);
  }

  /** Equal for equal labels. */
  get shardKey(): number {
    return this.records.view.getInt32(this.address + offsets.shardKey, true);
  }

  /** The key of the target of its first source. */
  get target(): number {
    return this.records.view.getInt32(this.address + offsets.target, true);
  }

  get newestMs(): number {
    return this.records.view.getFloat64(this.address + offsets.newestMs, true);
  }

  set newestMs(timeMs: number) {
    this.records.view.setFloat64(this.address + offsets.newestMs, timeMs, true);
  }
}

/** So many selectors of targets are kept, for the gaps that name them. */
const selectorsMax = 10_000;

/** The results of a rule count as a target of their own, even if they keep the labels of scraped ones. */
function targetSelectorOf(source: Labels): string {
  const name = source.metricName;
  const instance = source.get('instance');
  if (!instance || name.includes(':') || name.startsWith('ALERTS')) return `{__name__=${JSON.stringify(name)}}`;
  return `{job=${JSON.stringify(source.get('job'))},instance=${JSON.stringify(instance)}}`;
}

export class OutgoingCache {
  readonly #externalLabels: readonly (readonly [name: string, value: string])[];
  readonly #relabel: Relabeling;
  readonly #bytesMax: number;
  readonly #fates = new LabelTable();
  /** By the labels after relabeling. */
  readonly #addresses = new LabelTable();
  /** By the key of the target, which is a hash of its selector. */
  #selectors = new Map<number, string>();
  #series = new OutgoingSeries();
  #sweptMs = -Infinity;

  constructor(externalLabels: Labels, relabel: Relabeling, bytesMax: number) {
    this.#externalLabels = externalLabels.entries();
    this.#relabel = relabel;
    // An address has 31 bits.
    this.#bytesMax = Math.min(bytesMax, 2 ** 31);
  }

  get #hasRoom(): boolean {
    return this.#series.records.length + tableEntryBytes * (this.#fates.count + this.#addresses.count) < this.#bytesMax;
  }

  /**
   * The range has the Label fields of a TimeSeries, in any order. The result is valid until the next call. `filtered`: relabeling drops
   * the series. `invalid`: relabeling fails or removes its name, or it is pushed and storage refuses its labels.
   */
  find(view: DataView, start: number, end: number, isPushed = false): OutgoingSeries | 'filtered' | 'invalid' {
    let fate = this.#fates.get(view, start, end);
    if (fate < 0) this.#fates.set((fate = -fate));
    if (fate === 0) {
      const isKept = this.#hasRoom;
      fate = this.#fateOf(new Uint8Array(view.buffer, view.byteOffset + start, end - start), isKept, isPushed);
      if (isKept) this.#fates.set(fate);
    }
    if (fate < firstAddress) return fate === filtered ? 'filtered' : 'invalid';
    this.#series.address = fate;
    return this.#series;
  }

  #fateOf(given: Uint8Array, isKept: boolean, isPushed: boolean): number {
    let source: Labels | undefined;
    let labels: Labels | undefined;
    try {
      source = sourceLabelsOf(given, isPushed);
      if (!source) return invalid;
      labels = source;
      for (const [name, value] of this.#externalLabels) if (!labels.has(name)) labels = labels.with(name, value);
      labels = this.#relabel(labels);
    } catch (error) {
      return reportIfBug(error) ?? invalid;
    }
    if (!labels) return filtered;
    if (labels.metricName === '') return invalid;
    const { buffer, length } = encodeLabelFields(labels.entries());
    const selector = targetSelectorOf(source);
    const target = crc32(selector) | 0;
    if (this.#selectors.size < selectorsMax) this.#selectors.set(target, selector);
    return this.#recordOf(new DataView(buffer), 0, length, target, isKept).address;
  }

  /** They find the stored series of these targets. Undefined if one is not known. */
  selectorsOf(targets: readonly number[]): string[] | undefined {
    const selectors = targets.flatMap((target) => this.#selectors.get(target) ?? []);
    return selectors.length === targets.length ? selectors : undefined;
  }

  /** A new record that is not kept is overwritten by the next one. */
  #recordOf(view: DataView, start: number, end: number, target: number, isKept: boolean): OutgoingSeries {
    const series = this.#series;
    series.address = this.#addresses.get(view, start, end);
    if (series.address !== 0) return series;
    series.add(view, start, end, this.#addresses.shortHash, target);
    if (isKept) this.#addresses.set(series.address);
    else series.records.length = series.address;
    return series;
  }

  /** Now and then forgets the series that have had no sample since the last time. `nowMs` may be any measure of the samples' time. */
  sweep(nowMs: number): void {
    if (Math.abs(nowMs - this.#sweptMs) < (this.#hasRoom ? hourMs : 2 * minuteMs)) return;
    this.#sweptMs = nowMs;
    const old = this.#series;
    const oldSelectors = this.#selectors;
    this.#series = new OutgoingSeries();
    this.#selectors = new Map();
    this.#addresses.replaceAll(() => 0);
    this.#fates.replaceAll((fate) => {
      if (fate < firstAddress) return fate < 0 ? 0 : -fate;
      old.address = fate;
      const moved = this.#recordOf(old.records.view, old.start, old.end, old.target, true);
      moved.newestMs = old.newestMs;
      const selector = oldSelectors.get(old.target);
      if (selector) this.#selectors.set(old.target, selector);
      return -moved.address;
    });
    discard(old.records.view);
  }
}
