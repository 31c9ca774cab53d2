// Keeps a few of the newest series of each growing metric, with their senders. They show which label floods and who sends it, also for
// refused series, which are in no index. If the memory is used up, the metrics that grow least lose theirs.
import { mib } from '../../base/index.ts';
import { decodeLabels, type Labels, metricNameLabel, tenantLabel, type WriteSender } from '../../model/index.ts';
import type { MetricCount } from './series-counts.ts';

const examplesPerMetric = 32;
const bytesMax = 2 * mib;
/** Memory of an example without its labels. */
const exampleBytes = 250;
/** The first series of a metric are all taken. Then the share sinks, to one in 1,024. */
const allTakenCount = 4;

interface Example {
  readonly labels: Uint8Array;
  readonly sender: WriteSender | undefined;
}

/** What the examples of a metric show. */
export interface GrowthCause {
  /** The label with the most values among them. Undefined if they are too few to tell. */
  readonly label: string | undefined;
  readonly example: Readonly<Record<string, string>>;
  /** The sender of most of them. Undefined: the node's rules. */
  readonly sender: WriteSender | undefined;
  readonly examplesCount: number;
}

export class Examples {
  readonly #byMetric = new Map<MetricCount, Example[]>();
  #bytes = 0;
  /** Further metrics get examples only above this pressure. */
  #pressureMin = 0;

  /** Takes a copy of some of the series that it is offered. The fingerprint serves as a random number. */
  offer(metric: MetricCount, labels: Uint8Array, fingerprint: Uint8Array, sender: WriteSender | undefined): void {
    const { pressure } = metric;
    const random = 4 * (fingerprint[15] as number) + ((fingerprint[14] as number) & 3);
    if (random * pressure > 1024 * allTakenCount) return;
    const known = this.#byMetric.get(metric);
    if (!known && pressure <= this.#pressureMin) return;
    const examples = known ?? [];
    this.#byMetric.set(metric, examples);
    examples.push({ labels: labels.slice(), sender: sender && { user: sender.user, address: sender.address } });
    this.#bytes += labels.length + exampleBytes - bytesOf(examples.splice(0, examples.length - examplesPerMetric));
    if (this.#bytes > bytesMax) this.#shrink();
  }

  #shrink(): void {
    const slowestFirst = [...this.#byMetric].sort(([a], [b]) => a.pressure - b.pressure);
    for (const [metric, examples] of slowestFirst) {
      if (this.#bytes <= bytesMax / 2) return;
      this.#pressureMin = metric.pressure;
      this.#remove(metric, examples);
    }
  }

  #remove(metric: MetricCount, examples: readonly Example[]): void {
    this.#byMetric.delete(metric);
    this.#bytes -= bytesOf(examples);
  }

  /** Forgets the metrics that have stopped growing. */
  nextRound(): void {
    this.#pressureMin = 0;
    for (const [metric, examples] of this.#byMetric) if (metric.pressure === 0) this.#remove(metric, examples);
  }

  causeOf(metric: MetricCount): GrowthCause | undefined {
    const examples = this.#byMetric.get(metric) ?? [];
    const bySender = Map.groupBy(examples, ({ sender }) => `${sender?.address} ${sender?.user}`);
    const newest = longest([...bySender.values()])?.at(-1);
    if (!newest) return undefined;
    const label = labelWithMostValues(examples.map(({ labels }) => decodeLabels(labels)));
    const example = decodeLabels(newest.labels).without(tenantLabel).toObject();
    return { label, example, sender: newest.sender, examplesCount: examples.length };
  }
}

const bytesOf = (examples: readonly Example[]): number =>
  examples.reduce((sum, { labels }) => sum + labels.length + exampleBytes, 0);

const longest = <List extends readonly unknown[]>(lists: readonly List[]): List | undefined =>
  lists.toSorted((a, b) => b.length - a.length)[0];

function labelWithMostValues(all: readonly Labels[]): string | undefined {
  const byName = Map.groupBy(
    all.flatMap((labels) => labels.entries()),
    ([name]) => name,
  );
  // The name of the metric differs only where metrics are counted together. It comes first among equals.
  const names = [metricNameLabel, ...byName.keys()];
  const values = names.map((name) => [name, ...new Set(byName.get(name)?.map(([, value]) => value))]);
  const [name, , secondValue] = longest(values) ?? [];
  return secondValue === undefined ? undefined : name;
}
