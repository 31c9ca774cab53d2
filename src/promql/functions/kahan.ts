// Compensated summation by Kahan, in Neumaier's form (Zeitschrift für Angewandte Mathematik und Mechanik 54, 1974), which is also precise
// if a term is larger than the sum. It has Prometheus's order of operations, so that sums are equal in every bit.

/** A sum and its rounding errors so far. The fields are public, because some algorithms scale both. */
export class KahanSum {
  sum = 0;
  compensation = 0;

  add(value: number): void {
    const sum = this.sum;
    const next = sum + value;
    if (next === Infinity || next === -Infinity) this.compensation = 0;
    else if (Math.abs(sum) >= Math.abs(value)) this.compensation += sum - next + value;
    else this.compensation += value - next + sum;
    this.sum = next;
  }

  /** The best estimate. An infinite sum has no compensation. */
  get total(): number {
    return this.sum + this.compensation;
  }
}
