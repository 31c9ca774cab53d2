// Tenant and metric of the series of one head. A replay asks for those of every series, and to read its labels would cost as much as
// registering it. So the answer is remembered by the few labels that decide it.
import type { LiveHead } from '../head/generations.ts';
import { SeriesName } from './series-name.ts';

type Name = Readonly<Pick<SeriesName, 'tenant' | 'metric' | 'isCounted'>>;

/** An entry takes a few hundred bytes at most. */
const knownCountMax = 8192;

export class HeadNames {
  readonly #reader: LiveHead['reader'];
  readonly #name = new SeriesName();
  readonly #known = new Map<number, Name>();

  constructor(reader: LiveHead['reader']) {
    this.#reader = reader;
  }

  of(ref: number): Name {
    const key = this.#reader.reservedLabelsKey(ref);
    const known = this.#known.get(key);
    if (known) return known;
    const { tenant, metric, isCounted, isShared } = this.#name.read(this.#reader.identity(ref).labelBytes);
    const name = { tenant, metric, isCounted };
    if (this.#known.size === knownCountMax) this.#known.clear();
    if (key >= 0 && isShared) this.#known.set(key, name);
    return name;
  }
}
