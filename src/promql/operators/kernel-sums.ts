// The accumulator of a `sum` whose slots lie in the kernel, so that blocks of series are added without becoming rows. Other rows are copied
// in. It has a slot for each group at each step. A sum with too many of them gets tiles (accumulators.ts), as does one that begins while a
// fragment has paused with the kernel's slots.
import { present } from '../../base/index.ts';
import type { Accumulator, PartialState } from './accumulators.ts';
import type { Evaluation } from './evaluation.ts';
import { Row } from './operator.ts';
import { floatRunsOf } from './packed-row.ts';
import type { KernelSlots, RowKernel } from './row-kernel.ts';
import { copyValues, gather } from './runs.ts';

/** The results may take this fraction of a query's memory. Tiles need less if most slots stay empty. */
const bytesFractionMax = 1 / 16;

export class KernelSums implements Accumulator {
  readonly #kernel: RowKernel;
  readonly #evaluation: Evaluation;
  readonly #stepsCount: number;
  readonly #width: number;
  /** Views of the kernel, until it is released. */
  #slots: KernelSlots | undefined;
  #results: Pick<KernelSlots, 'sums' | 'marks'> | undefined;
  #row: Row | undefined;

  /** Undefined if the kernel cannot take them. The caller must release them. */
  static begin(groupsCount: number, stepsCount: number, evaluation: Evaluation): KernelSums | undefined {
    const kernel = evaluation.kernels?.rows;
    const width = stepsCount + (stepsCount % 2);
    const isTooLarge = Row.bytes(groupsCount * width) > bytesFractionMax * (evaluation.control.bytesMax ?? Infinity);
    if (!kernel || stepsCount > kernel.results.length || isTooLarge) return undefined;
    const slots = kernel.beginSums(groupsCount, width);
    return slots && new KernelSums(kernel, slots, stepsCount, width, evaluation);
  }

  private constructor(kernel: RowKernel, slots: KernelSlots, stepsCount: number, width: number, of: Evaluation) {
    this.#kernel = kernel;
    this.#slots = slots;
    this.#stepsCount = stepsCount;
    this.#width = width;
    this.#evaluation = of;
  }

  add(group: number, row: Row): void {
    const { isFull, firstPresent, endPresent } = row;
    const { results, presence } = this.#kernel;
    copyValues(row.values, firstPresent, results, firstPresent, endPresent - firstPresent);
    if (!isFull) presence.set(row.presence);
    this.#kernel.addRow(group, firstPresent, endPresent, isFull);
  }

  read(group: number, into: Row): void {
    const { sums, marks } = this.#results ?? this.#held();
    const base = group * this.#width;
    const { values, presence, stepsCount } = into;
    copyValues(sums, base, values, 0, stepsCount);
    let presentCount = 0;
    for (let step = 0; step < stepsCount; step++) presentCount += presence[step] = marks[base + step] as number;
    into.presentCount = presentCount;
    into.histograms = undefined;
    if (this.#results) return;
    const { compensations } = this.#held();
    for (let step = 0; step < stepsCount; step++)
      values[step] = (values[step] as number) + (compensations[base + step] as number);
  }

  /** As in FoldAccumulator. Not after `keepResults`. */
  partial(group: number): PartialState {
    const { sums, compensations } = this.#held();
    const row = (this.#row ??= new Row(this.#stepsCount));
    this.read(group, row);
    const runs = floatRunsOf(row);
    const base = group * this.#width;
    return { runs, columns: [sums, compensations].map((column) => gather(runs, column.subarray(base))) };
  }

  /** Copies the results out of the kernel, so that they can be read after it is released. */
  keepResults(): void {
    const { sums, marks } = this.#held();
    this.#evaluation.control.addBytes(Row.bytes(sums.length));
    this.#kernel.finishSums();
    this.#results = { sums: sums.slice(), marks: marks.slice() };
  }

  release(): void {
    this.#slots = undefined;
    this.#kernel.releaseSums();
  }

  #held(): KernelSlots {
    return present(this.#slots, 'the slots of the kernel');
  }
}
