// A target of Kubernetes as layers of fields, most of which it shares with others: those of its service, of its pod, of its port.
import { remembering } from '../../../base/index.ts';
import type { FoundTarget } from '../source.ts';

/** By the name of the label without its prefix. */
export type TargetFields = Readonly<Record<string, string | number | boolean | undefined>>;

const prefix = '__meta_kubernetes_';
const withoutPrefix = ['__address__', 'instance'];

const labelOf = remembering((field) => (withoutPrefix.includes(field) ? field : prefix + field));
const fieldOf = remembering(
  (label) => [label, label.slice(prefix.length)].find((field) => labelOf(field) === label && !(field in {})) ?? '',
);

export class LayeredTarget implements FoundTarget {
  readonly #layers: readonly TargetFields[];

  /** A later layer wins. */
  constructor(layers: readonly TargetFields[]) {
    this.#layers = layers;
  }

  get(name: string): string {
    const field = fieldOf(name);
    return field && String(this.#layers.findLast((layer) => layer[field] !== undefined)?.[field] ?? '');
  }

  entries(needsMeta: boolean): [string, string][] {
    if (!needsMeta) return withoutPrefix.map((name) => [name, this.get(name)]);
    const entries: [string, string][] = [];
    for (const layer of this.#layers)
      for (const field of Object.keys(layer))
        if (layer[field] !== undefined) entries.push([labelOf(field), String(layer[field])]);
    return entries;
  }
}
