// Nodes that run rules in virtual time, with the real engine over one storage in memory. Each group has three of them as its owners.
import assert from 'node:assert/strict';
import { SimWorld } from '../../../sim/world.ts';
import { minuteMs, secondMs } from '../../../src/base/index.ts';
import { groupDocumentName } from '../../../src/documents/index.ts';
import type { Labels } from '../../../src/model/index.ts';
import { LimitedQueryControl, MemoryQueryable, PromqlEngine, setStale } from '../../../src/promql/index.ts';
import { partitionOf } from '../../../src/rules/definitions.ts';
import {
  type AlertNotice,
  type DocumentText,
  RuleManager,
  type RuleQuery,
  type RuleResult,
  type RuleSample,
  type RuleStorage,
  type SampleSearch,
} from '../../../src/rules/index.ts';
import { TestLog } from '../../fixtures/server/node.ts';

/** By `namespace/group`: its rules, or all its keys. */
export type Groups = Readonly<Record<string, readonly object[] | object>>;

export const offsetMs = 30 * secondMs;

class Storage implements RuleStorage {
  readonly #queryable = new MemoryQueryable();
  readonly #engine = new PromqlEngine({ subqueryStepMs: minuteMs });
  /** By time and labels. Without stale markers, which replace no value. */
  readonly #values = new Map<string, RuleSample>();

  async query(queries: readonly RuleQuery[]): Promise<RuleResult[]> {
    const resultOf = async (query: RuleQuery): Promise<RuleResult> => {
      const { value } = await this.#engine.instantQuery(query, this.#queryable, new LimitedQueryControl());
      assert.equal(value.kind, 'vector');
      const samples = value.labels.map((labels, i) => ({ labels, timeMs: query.timeMs, value: value.values[i] ?? 0 }));
      return { samples, mayLackSamples: false };
    };
    return Promise.all(queries.map(resultOf));
  }

  async read(searches: readonly SampleSearch[]): Promise<RuleSample[][]> {
    const has = (labels: Labels, wanted: Labels): boolean =>
      labels.metricName === wanted.metricName && wanted.entries().every(([name, value]) => labels.get(name) === value);
    return searches.map(({ labels, fromMs, toMs }) =>
      [...this.#values.values()]
        .filter((sample) => sample.timeMs >= fromMs && sample.timeMs <= toMs && has(sample.labels, labels))
        .sort((a, b) => a.timeMs - b.timeMs),
    );
  }

  async append(samples: readonly RuleSample[]): Promise<undefined> {
    for (const sample of samples) {
      const key = `${sample.timeMs} ${sample.labels.key()}`;
      const known = this.#values.get(key);
      if (known && (sample.isStale || known.value >= sample.value)) continue;
      const values = Float64Array.of(sample.value);
      if (sample.isStale) setStale(values, 0);
      else this.#values.set(key, sample);
      this.#queryable.append(sample.labels, Float64Array.of(sample.timeMs), values);
    }
  }
}

function placeOf(path: string): { namespace: string; group: string } {
  const [namespace = '', group = ''] = path.split('/');
  return { namespace, group };
}

export class Nodes {
  readonly storage = new Storage();
  readonly sent: (AlertNotice & { readonly sentMs: number })[] = [];
  /** Called before each query. The query waits for the result. */
  beforeQuery = (_node: number, _text: string): Promise<void> | undefined => undefined;
  readonly #world = new SimWorld(1);
  readonly #managers: (RuleManager | undefined)[];
  #documents: DocumentText[] = [];

  constructor(nodesCount: number, groups: Groups) {
    this.#managers = Array.from({ length: nodesCount }, () => undefined);
    this.restart(groups);
  }

  get nowMs(): number {
    return this.#world.clock.nowMs();
  }

  firstOwnerOf(path: string): number {
    return partitionOf(placeOf(path)) % this.#managers.length;
  }

  edit(groups: Groups): void {
    this.#documents = Object.entries(groups).map(([path, given]) => ({
      name: groupDocumentName(placeOf(path)),
      text: JSON.stringify({ name: placeOf(path).group, ...(Array.isArray(given) ? { rules: given } : given) }),
    }));
    for (const manager of this.#managers) manager?.follow(this.#documents, '');
    assert.deepEqual(
      this.#managers.flatMap((manager) => manager?.mistakes ?? []),
      [],
    );
  }

  kill(node: number): void {
    this.#managers[node]?.stop();
    this.#managers[node] = undefined;
  }

  /** All nodes, which then know nothing of the groups that they had. */
  restart(groups: Groups): void {
    const { clock } = this.#world;
    const { length } = this.#managers;
    for (let node = 0; node < length; node++) {
      this.kill(node);
      this.#managers[node] = new RuleManager(() => ({
        storage: {
          query: async (queries) => {
            for (const { text } of queries) await this.beforeQuery(node, text);
            return this.storage.query(queries);
          },
          read: (searches) => this.storage.read(searches),
          append: (samples) => this.storage.append(samples),
        },
        clock,
        log: new TestLog(),
        duty: async (partition) => {
          const owners = [0, 1, 2].slice(0, length).map((rank) => (partition + rank) % length);
          const areDead = owners.map((owner) => !this.#managers[owner]);
          return owners.includes(node) ? { rank: owners.indexOf(node), areDead } : undefined;
        },
        notify: async (notices) => {
          this.sent.push(...notices.map((notice) => ({ ...notice, sentMs: clock.nowMs() })));
          return 'taken';
        },
      }));
    }
    this.edit(groups);
  }

  async pass(durationMs: number): Promise<void> {
    await this.#world.runSettledUntil(() => false, durationMs);
  }

  /** The values that a query goes through, with their number of seconds, from a time to the newest results. */
  async course(text: string, fromMs: number): Promise<[values: string, seconds: number][]> {
    const course: [string, number][] = [];
    for (let timeMs = fromMs; timeMs < this.nowMs - offsetMs; timeMs += 5 * secondMs) {
      const [result] = await this.storage.query([{ text, timeMs }]);
      const values = result?.samples.map(({ value }) => value).join() ?? '';
      const last = course.at(-1);
      if (last?.[0] === values) last[1] += 5;
      else course.push([values, 5]);
    }
    return course;
  }
}
