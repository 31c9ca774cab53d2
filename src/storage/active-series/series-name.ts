// Reads tenant and metric from the canonical bytes of a series' labels, and nothing else. This runs for every new series. Neighbours
// usually share both, and then only the bytes that hold them are compared.
import { utf8Text } from '../../base/index.ts';
import {
  decodeLabels,
  defaultTenant,
  isOwnMetric,
  metricNameLabel,
  tenantLabel,
  valueKindLabel,
} from '../../model/index.ts';

const underscore = 0x5f;
/** The names that a node gives to its own metrics. */
const ownNames = /^(?:timbala_|process_|up$)/;
const textsCount = 1024;
const keptTextBytesMax = 256;

export class SeriesName {
  tenant = defaultTenant;
  metric = '';
  /** False for the companions with start timestamps and exemplars, and for a node's own metrics. Histograms are series of their own. */
  isCounted = true;
  /** The first bytes of the last series, which decided all three. Empty if it took more than these. */
  readonly #decisive = new Uint8Array(256);
  #decisiveCount = 0;
  #at = 0;
  /** Recent names, by a hash of their bytes. A new string would have to be decoded, and hashed for each map in which it is looked up. */
  readonly #texts = Array<string>(textsCount).fill('');

  /** True if all three are short, and hold for every series that has the same labels beginning with an underscore. */
  get isShared(): boolean {
    return this.#decisiveCount > 0;
  }

  read(labels: Uint8Array): this {
    const decisive = this.#decisive;
    let at = this.#decisiveCount - 1;
    if (at < 0 || at >= labels.length) return this.#parse(labels);
    while (at >= 0 && labels[at] === decisive[at]) at--;
    return at < 0 ? this : this.#parse(labels);
  }

  #parse(labels: Uint8Array): this {
    this.tenant = defaultTenant;
    this.metric = '';
    this.isCounted = true;
    this.#decisiveCount = 0;
    for (this.#at = 0; this.#at < labels.length;) {
      const nameEnd = this.#endOfText(labels);
      const name = this.#at;
      // Names are sorted, and those of interest begin with an underscore.
      if ((labels[name] as number) > underscore) {
        if (name < this.#decisive.length) this.#decisiveCount = name + 1;
        break;
      }
      this.#at = nameEnd;
      const end = this.#endOfText(labels);
      const value = this.#at;
      this.#at = end;
      if (isText(labels, name, nameEnd, metricNameLabel)) this.metric = this.#textOf(labels, value, end);
      else if (isText(labels, name, nameEnd, tenantLabel)) this.tenant = this.#textOf(labels, value, end);
      else if (isText(labels, name, nameEnd, valueKindLabel)) this.isCounted = isText(labels, value, end, 'histogram');
    }
    if (this.tenant === defaultTenant && ownNames.test(this.metric)) {
      this.isCounted &&= !isOwnMetric(decodeLabels(labels));
      this.#decisiveCount = 0;
    }
    for (let at = 0; at < this.#decisiveCount; at++) this.#decisive[at] = labels[at] as number;
    return this;
  }

  #textOf(labels: Uint8Array, start: number, end: number): string {
    let hash = 0;
    for (let at = start; at < end; at++) hash = (Math.imul(hash, 31) + (labels[at] as number)) | 0;
    const slot = hash & (textsCount - 1);
    const known = this.#texts[slot] as string;
    if (isText(labels, start, end, known)) return known;
    const text = utf8Text(labels.subarray(start, end));
    // `isText` compares bytes with characters, which is only right for ASCII.
    if (text.length === end - start && text.length <= keptTextBytesMax) this.#texts[slot] = text;
    return text;
  }

  /** Reads the length of a text, and stays at its first byte. */
  #endOfText(labels: Uint8Array): number {
    let length = 0;
    for (let shift = 0; ; shift += 7) {
      const byte = labels[this.#at++] as number;
      length |= (byte & 0x7f) << shift;
      if (!(byte >= 0x80)) return this.#at + length;
    }
  }
}

function isText(bytes: Uint8Array, start: number, end: number, text: string): boolean {
  if (end - start !== text.length) return false;
  for (let i = 0; i < text.length; i++) if (bytes[start + i] !== text.charCodeAt(i)) return false;
  return true;
}
