// The partitions of the latest changes to a layer of marks. With it, a reader that knows an earlier shape of the layer is told
// only the difference.

/** About so many changes take as many bytes as a whole layer. */
const keptMin = 4096;

export class ChangeJournal {
  /** All changes after this shape are noted. An earlier shape may be that of another layer of the same window. */
  #sinceShape = Number.POSITIVE_INFINITY;
  #shapes: number[] = [];
  #partitions: number[] = [];

  /** `shape` is that after the change, and ascends. Without a partition, anything may have changed. */
  note(shape: number, partition: number | undefined): void {
    if (partition === undefined || shape < this.#sinceShape) {
      this.#sinceShape = shape;
      this.#shapes = [];
      this.#partitions = [];
      return;
    }
    this.#shapes.push(shape);
    this.#partitions.push(partition);
    if (this.#shapes.length < 2 * keptMin) return;
    this.#sinceShape = this.#shapes.splice(0, keptMin).at(-1) as number;
    this.#partitions.splice(0, keptMin);
  }

  /** The partitions that have changed since the layer had this shape, with repetitions; undefined if they are not known. */
  since(shape: number): number[] | undefined {
    if (shape < this.#sinceShape) return undefined;
    return this.#partitions.slice(this.#shapes.findLastIndex((each) => each <= shape) + 1);
  }
}
