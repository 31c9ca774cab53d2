// What an entry makes of each series: its labels after external labels and relabeling, and the time of its newest sample.
//
// A series is found by 85 bits of a hash of its encoded labels. The labels themselves as a key would double the memory, and cost a string
// for each sample. A full cache takes no more series: all come round in turn, so evicting one for another would make every one miss.
import { hourMs, minuteMs, reportIfBug } from '../base/index.ts';
import { Labels } from '../model/index.ts';
import type { Relabeling } from '../relabel/index.ts';
import { encodeLabelFields, FieldReader } from '../wire/index.ts';

/** Of the heap, beside the text of the labels. */
const [sourceBytes, resultBytes] = [100, 130];

/** Relabeling can give several series the same labels. They then share this object. */
export interface OutgoingSeries {
  /** The Label fields of a TimeSeries, with a character for each byte. */
  readonly fields: string;
  /** Equal for equal labels. */
  readonly shardKey: number;
  newestMs: number;
}

/** `filtered`: relabeling drops it. `invalid`: relabeling fails, or removes its name. */
type SeriesFate = OutgoingSeries | 'filtered' | 'invalid';

interface SourceSeries {
  readonly check: number;
  readonly fate: SeriesFate;
  isUsed: boolean;
}

const lanes = new Int32Array(3);

/** Leaves its result in `lanes`. */
function hashRange(view: DataView, start: number, end: number): void {
  let [a, b, c] = [end - start, 1, 2];
  for (let at = start; at < end; at += 4) {
    // The last word overlaps the one before it. Every label has more than four bytes.
    const word = view.getInt32(Math.min(at, end - 4), true);
    a = Math.imul(a ^ word, 0x9e3779b1);
    a ^= a >>> 15;
    b = Math.imul((b + a) | 0, 0x85ebca77);
    b ^= b >>> 13;
    c = Math.imul(c ^ b, 0xc2b2ae3d);
    c ^= c >>> 16;
  }
  lanes[0] = a;
  lanes[1] = b;
  lanes[2] = c;
}

function* labelsIn(fields: Uint8Array): Generator<[string, string]> {
  for (const series = FieldReader.of(fields); series.next();) {
    const pair: [string, string] = ['', ''];
    for (const label = series.message(); label.next();) pair[label.field - 1] = label.text();
    yield pair;
  }
}

export class OutgoingCache {
  readonly #externalLabels: Labels;
  readonly #relabel: Relabeling;
  readonly #bytesMax: number;
  readonly #sources = new Map<number, SourceSeries>();
  readonly #results = new Map<string, OutgoingSeries>();
  #usedBytes = 0;
  #sweptMs = -Infinity;

  constructor(externalLabels: Labels, relabel: Relabeling, bytesMax: number) {
    this.#externalLabels = externalLabels;
    this.#relabel = relabel;
    this.#bytesMax = bytesMax;
  }

  /** The range has the Label fields of a TimeSeries, in any order. */
  fateOf(view: DataView, start: number, end: number): SeriesFate {
    hashRange(view, start, end);
    const key = ((lanes[0] as number) >>> 11) * 2 ** 32 + ((lanes[2] as number) >>> 0);
    const check = lanes[1] as number;
    const known = this.#sources.get(key);
    if (known?.check === check) {
      known.isUsed = true;
      return known.fate;
    }
    const fate = this.#relabeled(new Uint8Array(view.buffer, view.byteOffset + start, end - start));
    if (this.#usedBytes < this.#bytesMax) {
      this.#sources.set(key, { check, fate, isUsed: true });
      this.#count(fate);
    }
    return fate;
  }

  #relabeled(given: Uint8Array): SeriesFate {
    let labels: Labels | undefined;
    try {
      labels = this.#relabel(Labels.of([...this.#externalLabels.entries(), ...labelsIn(given)]));
    } catch (error) {
      return reportIfBug(error) ?? 'invalid';
    }
    if (!labels) return 'filtered';
    if (labels.metricName === '') return 'invalid';
    const { buffer, length } = encodeLabelFields(labels.entries());
    const fields = Buffer.from(buffer).toString('latin1');
    hashRange(new DataView(buffer), 0, length);
    const shardKey = (lanes[2] as number) >>> 8;
    return this.#results.get(fields) ?? { fields, shardKey, newestMs: -Infinity };
  }

  #count(fate: SeriesFate): void {
    this.#usedBytes += sourceBytes;
    if (typeof fate === 'string' || this.#results.has(fate.fields)) return;
    this.#results.set(fate.fields, fate);
    this.#usedBytes += resultBytes + fate.fields.length;
  }

  /** Now and then forgets the series that have had no sample since the last time. `nowMs` may be any measure of the samples' time. */
  sweep(nowMs: number): void {
    if (Math.abs(nowMs - this.#sweptMs) < (this.#usedBytes < this.#bytesMax ? hourMs : 2 * minuteMs)) return;
    this.#sweptMs = nowMs;
    this.#results.clear();
    this.#usedBytes = 0;
    for (const [key, source] of this.#sources) {
      if (source.isUsed) this.#count(source.fate);
      else this.#sources.delete(key);
      source.isUsed = false;
    }
  }
}
