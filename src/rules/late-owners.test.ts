// Two owners of one group. The first is held up, the second goes on without it, and then the first finishes its slot.
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { SimClock } from '../../sim/clock.ts';
import { TestLog } from '../../test/fixtures/server/node.ts';
import { Labels } from '../model/index.ts';
import type { RuleSample, RuleStorage } from './contracts.ts';
import { RuleManager } from './manager.ts';

const rules = [
  { record: 'seen', expr: 'source' },
  { alert: 'Seen', expr: 'source' },
];
const source = Labels.of({ pod: 'a' });

/** `query` has its result already, but `notify` has sent nothing yet. */
type Step = 'query' | 'notify';

class Owners {
  /** What the expressions give. */
  found: Labels[] = [];
  readonly written: RuleSample[] = [];
  /** In the order in which Alertmanager gets them. */
  readonly messages: ('firing' | 'resolved')[] = [];
  readonly #clock = new SimClock(1_700_000_000_000);
  #hold: { readonly step: Step; readonly ended: Promise<void> } | undefined;
  #isHeld = false;

  constructor(t: TestContext) {
    for (const rank of [0, 1]) {
      const reach = async (step: Step): Promise<void> => {
        if (rank > 0 || this.#hold?.step !== step) return;
        this.#isHeld = true;
        await this.#hold.ended;
      };
      const manager = new RuleManager(() => ({
        storage: this.#storage(reach),
        clock: this.#clock,
        log: new TestLog(),
        // Each takes the other for dead.
        duty: async () => ({ rank, areDead: [true, true] }),
        notify: async (notices) => {
          await reach('notify');
          for (const { endsAtMs } of notices)
            this.messages.push(endsAtMs > this.#clock.nowMs() ? 'firing' : 'resolved');
          return 'taken';
        },
      }));
      t.after(() => manager.stop());
      const text = JSON.stringify({ name: 'g', interval: '4s', query_offset: '0s', rules });
      manager.follow([{ name: 'rules/default/n/g', text }], '');
    }
  }

  /** MemoryStorage would refuse the samples of the late owner, which are out of order. */
  #storage(reach: (step: Step) => Promise<void>): RuleStorage {
    return {
      query: async (queries) => {
        const { found } = this;
        await reach('query');
        return queries.map(({ timeMs }) => ({
          samples: found.map((labels) => ({ labels, timeMs, value: 1 })),
          mayLackSamples: false,
        }));
      },
      read: async (searches) =>
        searches.map(({ labels, fromMs, toMs }) =>
          this.written
            .filter((each) => !each.isStale && each.timeMs >= fromMs && each.timeMs <= toMs)
            .filter((each) => [...labels.entries()].every(([name, value]) => each.labels.get(name) === value))
            .sort((a, b) => a.timeMs - b.timeMs || a.value - b.value),
        ),
      append: async (samples) => void this.written.push(...samples),
    };
  }

  async pass(secondsCount: number): Promise<void> {
    for (let tenth = 0; tenth < 10 * secondsCount; tenth++) await this.#clock.advance(100);
  }

  /** The first owner finds `source`, and stands still at this step for a slot and a half. The second finds `foundBySecond`. */
  async overtake(step: Step, foundBySecond: Labels[]): Promise<void> {
    await this.pass(10);
    const { promise: ended, resolve } = Promise.withResolvers<void>();
    this.#hold = { step, ended };
    this.found = [source];
    while (!this.#isHeld) await this.pass(0.1);
    this.found = foundBySecond;
    await this.pass(6);
    resolve();
    await this.pass(20);
  }
}

test('an owner that was late ends the series that the owner after it has never seen', async (t) => {
  const owners = new Owners(t);
  await owners.overtake('query', []);
  const ofLate = owners.written.filter(({ labels }) => labels.has('pod'));
  const namesOf = (samples: RuleSample[]): string[] => samples.map(({ labels }) => labels.metricName);
  const names = ['seen', 'ALERTS', 'ALERTS_FOR_STATE', 'timbala_alert_since'];
  assert.deepEqual(namesOf(ofLate.filter(({ isStale }) => !isStale)), names);
  assert.deepEqual(namesOf(ofLate.filter(({ isStale }) => isStale)), names);
  assert.ok(!owners.messages.includes('firing'), 'old news was sent');
});

test('an owner whose message was late resolves the alert that has ended meanwhile', async (t) => {
  const owners = new Owners(t);
  await owners.overtake('notify', []);
  assert.deepEqual(owners.messages, ['firing', 'resolved']);
});

test('it does not resolve an alert that still fires', async (t) => {
  const owners = new Owners(t);
  await owners.overtake('notify', [source]);
  assert.deepEqual(new Set(owners.messages), new Set(['firing']));
});
