// Names the series of an import, for every source and route: it gives them the labels that their files do not contain.
//
// The result depends only on a series and its *origin*, which is made of the flags, the external labels of one block, and the node's
// replica labels. If it depended on other blocks, two runs over a changing bucket would store one series under two names.
import { ByteWriter, compareBytes, utf8Text } from '../base/index.ts';
import { Labels, podLabel, replicaLabelName } from '../model/index.ts';
import { ReplicaLabels } from '../promql/index.ts';
import { encodeLabelFields } from '../wire/index.ts';
import { boundText } from '../wire/text/index.ts';

export type LabelPairs = readonly (readonly [name: string, value: string])[];
/** Name and value in UTF-8. They are not decoded, so every byte stays. A label that is used again keeps its field of a write request. */
export type RawLabel = readonly [name: Uint8Array, value: Uint8Array] & { field?: Uint8Array };

/** The replica label that every node knows. */
export const ownReplicaLabel = '__replica__';
/** The label's value in the samples that are made of downsampled blocks. */
export const derivedReplica = 'downsampled';
export const boundLabels = ['le', 'quantile'];

/** Mimir and Cortex note tenants, shards and late samples in these external labels, which no query shows. */
const internalLabels = ['__org_id__', '__ingester_id__', '__shard_id__', '__compactor_shard_id__', '__out_of_order__'];

export interface LabelChoices {
  /** The labels of `--label`. An empty value leaves out an external label of blocks. */
  readonly labels: LabelPairs;
  /** The node's `--replica-labels`, as far as they are known. */
  readonly replicaLabels: readonly string[];
  readonly normalizesBounds: boolean;
}

export interface ImportOrigin extends Omit<LabelChoices, 'labels'> {
  /** Labels of a bucket. As in Thanos, they replace those of a series. */
  readonly external: LabelPairs;
  /** Labels of `--label`. As in Prometheus's remote write, a series keeps its own. */
  readonly added: LabelPairs;
  /** True for downsampled blocks. All servers' series then become one copy. */
  readonly isDerived: boolean;
}

export const shownExternal = (external: LabelPairs = []): LabelPairs =>
  external.filter(([name, value]) => value !== '' && !internalLabels.includes(name));

export const hiddenIn = ({ replicaLabels }: Pick<LabelChoices, 'replicaLabels'>): ReplicaLabels =>
  ReplicaLabels.withPods(replicaLabels);

/** `ofBlock`: its external labels. */
export function originOf(choices: LabelChoices, ofBlock: LabelPairs = [], isDerived = false): ImportOrigin {
  const given = new Map(choices.labels);
  const known = hiddenIn(choices).names;
  const isMoved = (name: string): boolean => {
    if (name === ownReplicaLabel) return true;
    if (known.includes(name)) return given.get(name) === '';
    return replicaLabelName.test(name) && !given.get(name);
  };
  const shown = shownExternal(ofBlock);
  const external = shown.filter(([name]) => !isMoved(name) && given.get(name) !== '');
  const moved = shown.flatMap(([name, value]) => (isMoved(name) ? value : []));
  if (moved.length > 0) external.push([ownReplicaLabel, moved.join('/')]);
  const added = [...given].filter(([name, value]) => value !== '' && !external.some(([other]) => other === name));
  return {
    external,
    added,
    replicaLabels: choices.replicaLabels,
    normalizesBounds: choices.normalizesBounds,
    isDerived,
  };
}

export const originKey = (origin: ImportOrigin): string => JSON.stringify(origin);

const utf8 = new TextEncoder();
const exportedPrefix = utf8.encode('exported_');
const rawLabel = ([name, value]: readonly [string, string]): RawLabel => [utf8.encode(name), utf8.encode(value)];
const indexOf = (labels: readonly RawLabel[], name: Uint8Array): number =>
  labels.findIndex(([other]) => compareBytes(other, name) === 0);
const rawBounds = boundLabels.map((name) => utf8.encode(name));

export const decodedLabels = (labels: readonly RawLabel[]): Labels =>
  Labels.of(labels.map(([name, value]) => [utf8Text(name), utf8Text(value)]));

export class SeriesLabeller {
  /** Names of labels in which a series has differed from its block. */
  readonly replacedNames = new Set<string>();
  /** False if the last series has kept a value of its own, and so lies outside the area of its origin (area.ts). */
  isInArea = true;
  readonly #origin: ImportOrigin;
  readonly #hidden: ReplicaLabels;
  readonly #fields = new ByteWriter();
  readonly #external: readonly RawLabel[];
  readonly #added: readonly RawLabel[];
  readonly #reordering: readonly Uint8Array[];

  constructor(origin: ImportOrigin) {
    this.#origin = origin;
    this.#hidden = hiddenIn(origin);
    this.#external = origin.external.map(rawLabel);
    this.#added = origin.added.map(rawLabel);
    const given = [...origin.external, ...origin.added].map(([name]) => name);
    const names = [
      ...(origin.normalizesBounds ? boundLabels : []),
      ...(origin.isDerived ? [...this.#hidden.names, ...given] : []),
    ];
    this.#reordering = names.map((name) => utf8.encode(name));
  }

  /**
   * The position of the first label whose change may move the series among those that share the labels before it. −1 if there is none.
   */
  firstReordering(labels: readonly RawLabel[]): number {
    if (this.#reordering.length === 0) return -1;
    return labels.findIndex(([name]) => this.#reordering.some((other) => compareBytes(name, other) === 0));
  }

  /** Returns the labels for a write request, as a view that is valid until the next call. May change `labels`. */
  encode(labels: RawLabel[]): Uint8Array {
    this.#fields.clear();
    for (const label of this.storedLabels(labels)) this.#fields.bytes((label.field ??= encodeLabelFields([label])));
    return this.#fields.view();
  }

  of(labels: Labels): Labels {
    const { external, added, normalizesBounds } = this.#origin;
    if (external.length === 0 && !normalizesBounds && added.every(([name]) => labels.has(name))) return labels;
    return decodedLabels(this.storedLabels(labels.entries().map(rawLabel)));
  }

  /** May change `labels`, which are sorted by name. */
  storedLabels(labels: RawLabel[]): RawLabel[] {
    const { isDerived, normalizesBounds } = this.#origin;
    this.isInArea = true;
    if (normalizesBounds) for (const name of rawBounds) normalizeBound(labels, indexOf(labels, name));
    for (const label of this.#external) this.#putExternal(labels, label);
    for (const label of this.#added) {
      const own = labels[indexOf(labels, label[0])];
      if (!own) labels.push(label);
      else if (compareBytes(own[1], label[1]) !== 0) this.#leaveArea(utf8Text(label[0]));
    }
    if (isDerived)
      return this.#hidden
        .removeFrom(decodedLabels(labels))
        .with(ownReplicaLabel, derivedReplica)
        .entries()
        .map(rawLabel);
    if (this.#external.length + this.#added.length > 0) labels.sort(([a], [b]) => compareBytes(a, b));
    return labels;
  }

  /** The area of derived samples names no replica label. */
  #leaveArea(name: string): void {
    if (!this.#origin.isDerived || !this.#hidden.names.includes(name)) this.isInArea = false;
  }

  #putExternal(labels: RawLabel[], label: RawLabel): void {
    const index = indexOf(labels, label[0]);
    if (index < 0) return void labels.push(label);
    const [, own] = labels[index] as RawLabel;
    if (compareBytes(own, label[1]) === 0) return;
    const name = utf8Text(label[0]);
    if (name === podLabel && this.#hidden.areOfPods) {
      // A joined name would have another stem, which queries show.
      this.#leaveArea(name);
      this.#putExternal(labels, [utf8.encode(ownReplicaLabel), label[1]]);
    } else if (this.#hidden.names.includes(name)) {
      // Under another name, the series' own value would be shown, and sums would count each server.
      labels[index] = rawLabel([name, `${utf8Text(own)}/${utf8Text(label[1])}`]);
    } else {
      // The old value stays under another name, as in a scrape. Series that differ only in it would become one.
      this.replacedNames.add(name);
      labels[index] = label;
      let [exported] = label;
      while (indexOf(labels, exported) >= 0) exported = Uint8Array.of(...exportedPrefix, ...exported);
      labels.push([exported, own]);
    }
  }
}

function normalizeBound(labels: RawLabel[], index: number): void {
  const label = labels[index];
  if (!label) return;
  const text = utf8Text(label[1]);
  const normal = boundText(text);
  if (normal !== text) labels[index] = [label[0], utf8.encode(normal)];
}
