// A helper in the query's own thread. It reads by a session of its own, as a real one does, and works at the moment of an offer.
import type { SeededRandom } from '../../src/base/index.ts';
import { computeBatch, LimitedQueryControl, type Others, RowBoard } from '../../src/promql/index.ts';
import { engineKernels } from '../../src/wasm/index.ts';
import { loadTestModules } from '../fixtures/wasm/modules.ts';

const kernels = engineKernels(loadTestModules());

export class PlayedHelper extends RowBoard {
  deliveredCount = 0;
  /** Must be set before an evaluation. */
  unpack: Parameters<typeof computeBatch>[1] = () => [];
  /** With this much work for a heavy query, each series is a batch. */
  readonly others: Others = {
    rows: { summon: () => this, heavyNs: 1 },
    countIdle: () => Promise.resolve(0),
    evaluateSteps: () => Promise.resolve(undefined),
  };
  readonly #random: SeededRandom | undefined;

  /** With `random`, it leaves some offers alone, and refuses some. */
  constructor(random?: SeededRandom) {
    super(RowBoard.withSlots(8).memory);
    this.#random = random;
    this.countHelper(1);
  }

  override offer(offered: number): void {
    super.offer(offered);
    const chance = this.#random?.below(30);
    const slot = chance !== undefined && chance > 25 ? undefined : this.take(0);
    if (slot === undefined) return;
    if (chance !== 0) this.compute(this.bytesOf(slot));
    if (this.deliver(slot, chance !== 0) && chance !== 0) this.deliveredCount++;
  }

  compute(slot: Uint8Array): void {
    computeBatch(slot, this.unpack, new LimitedQueryControl(), kernels);
  }
}
