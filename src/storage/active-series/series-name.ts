// Reads tenant and metric from the canonical bytes of a series' labels, and nothing else. This runs for every new series. Neighbours
// usually share both, so a text is decoded only if it differs from the last one.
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

export class SeriesName {
  tenant = defaultTenant;
  metric = '';
  /** False for the companions with start timestamps and exemplars, and for a node's own metrics. Histograms are series of their own. */
  isCounted = true;
  #hasOwnName = false;
  #at = 0;

  read(labels: Uint8Array): this {
    let tenant = defaultTenant;
    this.isCounted = true;
    for (this.#at = 0; this.#at < labels.length;) {
      const nameEnd = this.#endOfText(labels);
      const name = this.#at;
      // Names are sorted, and those of interest begin with an underscore.
      if ((labels[name] as number) > underscore) break;
      this.#at = nameEnd;
      const end = this.#endOfText(labels);
      const value = this.#at;
      this.#at = end;
      if (isText(labels, name, nameEnd, metricNameLabel)) {
        if (isText(labels, value, end, this.metric)) continue;
        this.metric = utf8Text(labels.subarray(value, end));
        this.#hasOwnName = ownNames.test(this.metric);
      } else if (isText(labels, name, nameEnd, tenantLabel)) {
        tenant = isText(labels, value, end, this.tenant) ? this.tenant : utf8Text(labels.subarray(value, end));
      } else if (isText(labels, name, nameEnd, valueKindLabel)) {
        this.isCounted = isText(labels, value, end, 'histogram');
      }
    }
    this.tenant = tenant;
    if (this.#hasOwnName && tenant === defaultTenant && isOwnMetric(decodeLabels(labels))) this.isCounted = false;
    return this;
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

/** Always false for a text that is not ASCII. */
function isText(bytes: Uint8Array, start: number, end: number, text: string): boolean {
  if (end - start !== text.length) return false;
  for (let i = text.length - 1; i >= 0; i--) {
    const byte = bytes[start + i] as number;
    if (byte !== text.charCodeAt(i) || byte >= 0x80) return false;
  }
  return true;
}
