// Selects series for a query that may use rollups. Other nodes then send rollups in the place of most samples, but only this node can
// tell if they hold: the other server of a pair may fill a gap, or another node may have a late sample. The evaluation cannot wait for
// more. So each series is read once on trial, and what it lacks is asked for.
import { assert } from '../../base/index.ts';
import { SampleBuffer } from '../../model/index.ts';
import { sampleBytes } from '../operators/loaded-series.ts';
import { CountedControl } from '../query-control.ts';
import type { Queryable, QueryControl, Selection, SelectRequest, Sparing, TimeRange } from '../queryable.ts';
import { withRollups } from './rolled-up-series.ts';

/** The second trial nearly always succeeds. After it, other nodes send all samples. */
const trialsMax = 2;

export async function selectRolledUp(
  source: Pick<Queryable, 'select'>,
  requests: readonly SelectRequest[],
  control: QueryControl,
): Promise<Selection[]> {
  let trials = requests.map(({ rollups }) => rollups && new Trial([]));
  for (let attempt = 1; ; attempt++) {
    const counted = new CountedControl(control);
    const asked = requests.map((request, i) => (trials[i] ? { ...request, sparing: trials[i] } : request));
    const selections = (await source.select(asked, counted)).map(({ series }, i) => ({
      series: withRollups(series, requests[i] as SelectRequest, counted),
    }));
    const passed = trials.map((trial, i) => trial?.passes(selections[i] as Selection, control));
    if (!passed.includes(false)) return selections;
    counted.giveBack();
    trials = trials.map((trial) => (attempt < trialsMax ? trial?.next() : undefined));
  }
}

class Trial implements Sparing {
  readonly needed: readonly TimeRange[];
  readonly #lacking: TimeRange[] = [];
  #isSpared = false;
  #isOver = false;

  constructor(needed: readonly TimeRange[]) {
    this.needed = needed;
  }

  onSpared(): void {
    this.#isSpared = true;
  }

  onLacking(range: TimeRange): void {
    assert(!this.#isOver, 'the evaluation reads no samples that the trial has not read');
    this.#lacking.push(range);
  }

  passes({ series }: Selection, control: QueryControl): boolean {
    const counted = new CountedControl(control);
    if (this.#isSpared) {
      const samples = new SampleBuffer(256, (additional) => counted.addBytes(sampleBytes * additional));
      for (const each of series) {
        control.check();
        each.read(samples);
      }
    }
    counted.giveBack();
    this.#isOver = true;
    return this.#lacking.length === 0;
  }

  next(): Trial {
    const joined: TimeRange[] = [];
    for (const range of [...this.needed, ...this.#lacking].sort((a, b) => a.startMs - b.startMs)) {
      const last = joined.at(-1);
      if (!last || range.startMs > last.endMs + 1) joined.push(range);
      else joined[joined.length - 1] = { startMs: last.startMs, endMs: Math.max(last.endMs, range.endMs) };
    }
    return new Trial(joined);
  }
}
