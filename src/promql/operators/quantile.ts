// The φ-quantile over the series of a group. It keeps all rows, because it needs all values of a step together.
import { quantileOf } from '../functions/index.ts';
import type { QueryControl } from '../queryable.ts';
import type { Accumulator } from './accumulators.ts';
import type { Row } from './operator.ts';
import { forEachStep, pack, type PackedRow } from './packed-row.ts';
import { WorkMeter } from './work-meter.ts';

export class QuantileAccumulator implements Accumulator {
  readonly #quantiles: Float64Array;
  readonly #rows: readonly PackedRow[][];
  readonly #control: QueryControl;
  readonly #work: WorkMeter;

  /** `quantiles`: φ at each step. */
  constructor(groupsCount: number, quantiles: Float64Array, control: QueryControl) {
    this.#quantiles = quantiles;
    this.#rows = Array.from({ length: groupsCount }, () => []);
    this.#control = control;
    this.#work = new WorkMeter(control);
  }

  add(group: number, row: Row): void {
    this.#rows[group]?.push(pack(row, this.#control));
  }

  read(group: number, into: Row): void {
    into.clear();
    forEachStep(this.#rows[group] ?? [], this.#work, (step, values) => {
      into.values[step] = quantileOf(this.#quantiles[step] as number, values);
      into.presence[step] = 1;
      into.presentCount++;
    });
  }
}
