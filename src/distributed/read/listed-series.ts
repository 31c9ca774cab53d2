// Unites the label sets that this node and others have found for a list of series. It counts the memory of those from other nodes; the
// storage has counted that of its own.
import { decodeLabels, Labels, LabelsSet } from '../../model/index.ts';
import type { QueryControl } from '../../promql/index.ts';
import { labelsBytesUsual } from '../../storage/index.ts';

/** Memory of a label set and its places here, of a reference, and of an interned string. The characters were counted with their frame. */
const labelSetBytes = 160;
const pointerBytes = 8;
const stringBytes = 48;

export class ListedSeries {
  /** No two are equal. */
  readonly all: Labels[] = [];
  readonly #known = new LabelsSet();
  /** Decoding makes a new string for each name and value, although most of them repeat. */
  readonly #interned = new Map<string, string>();

  addOwn(series: readonly Labels[]): void {
    for (const labels of series) if (this.#known.add(labels)) this.all.push(labels);
  }

  /** Throws if the query would use too much memory. */
  addTold(encoded: Uint8Array, control: QueryControl): void {
    const decoded = decodeLabels(encoded);
    if (this.#known.has(decoded)) return;
    let bytes = labelSetBytes + pointerBytes * decoded.pairs.length;
    const pairs = decoded.pairs.map((text) => {
      const known = this.#interned.get(text);
      if (known !== undefined) return known;
      bytes += stringBytes;
      this.#interned.set(text, text);
      return text;
    });
    control.addBytes(Math.max(labelsBytesUsual, bytes));
    const labels = new Labels(pairs);
    this.#known.add(labels);
    this.all.push(labels);
  }
}
