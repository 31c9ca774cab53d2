// The labels of a target during relabeling: what the steps have changed, over what was discovered, over the defaults of the job. Nothing
// is copied, so a target that an early step drops costs only the labels that were read until then.
import { Labels } from '../../model/index.ts';
import type { FoundTarget } from './source.ts';

export class LabelDraft {
  readonly #found: FoundTarget;
  readonly #defaults: Labels;
  /** An empty value removes the label. */
  readonly #changes = new Map<string, string>();

  constructor(found: FoundTarget, defaults: Labels) {
    this.#found = found;
    this.#defaults = defaults;
  }

  get(name: string): string {
    return this.#changes.get(name) ?? (this.#found.get(name) || this.#defaults.get(name));
  }

  with(name: string, value: string): this {
    this.#changes.set(name, value);
    return this;
  }

  filter(keep: (name: string) => boolean): this {
    for (const [name] of this.entries()) if (!keep(name)) this.#changes.set(name, '');
    return this;
  }

  /** As in FoundTarget. */
  entries(needsMeta = true): [string, string][] {
    const all = new Map([...this.#defaults.entries(), ...this.#found.entries(needsMeta), ...this.#changes]);
    return [...all].filter(([, value]) => value !== '');
  }

  toLabels(): Labels {
    return Labels.of(this.entries());
  }
}
