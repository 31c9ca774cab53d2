// What happens on an ordinary day. Events of the world change the load, and so reach all servers alike. Events of members happen only to
// the cluster. An event that lasts has an `end`, which is called after the next comparison.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { present, type SeededRandom } from '../../src/base/index.ts';
import { pick } from '../scrape/random-answers.ts';
import { eventually } from '../scrape/support.ts';
import type { Exporter } from './exporter.ts';
import { branchZone, type Load } from './load.ts';
import type { Sender } from './sender.ts';
import type { Server } from './servers.ts';

export interface Scene {
  readonly random: SeededRandom;
  readonly load: Load;
  readonly sender: Sender;
  readonly members: readonly Server[];
}

export interface Happening {
  readonly text: string;
  readonly end?: () => unknown;
  /** It disturbs the cluster, which may then warn. */
  readonly isFault?: boolean;
  /** Targets are down until its end. */
  readonly isOutage?: boolean;
  /** How long each member waits for the files that change next. */
  readonly fileDelaysMs?: ReadonlyMap<Server, number>;
}

export type DayEvent = (scene: Scene) => Happening | Promise<Happening>;

const serving = (random: SeededRandom, exporters: readonly Exporter[]): Exporter =>
  pick(
    random,
    exporters.filter(({ isServing }) => isServing),
  );

const anyTarget = ({ random, load }: Scene): Exporter => serving(random, [...load.pods, ...load.hosts]);

/** An event in which a field of a target has another value for a while. */
function passing<Key extends keyof Exporter>(
  text: string,
  key: Key,
  change: (before: Exporter[Key]) => Exporter[Key],
): (scene: Scene) => Happening {
  return (scene) => {
    const target = anyTarget(scene);
    const before = target[key];
    target[key] = change(before);
    return { text: `${target.name} ${text}`, end: () => (target[key] = before) };
  };
}

const ofTargets: readonly DayEvent[] = [
  async ({ random, load }) => {
    const old: Exporter[] = [];
    for (let left = 1 + random.below(3); left > 0; left--) old.push(await load.replacePod());
    const stop = (): void => old.forEach((pod) => pod.stop());
    const text = `a rollout replaces ${old.map(({ name }) => name).join(', ')}`;
    if (random.below(2) === 0) return { text: `${text}, which still run`, end: stop };
    stop();
    return { text };
  },
  async ({ load }) => {
    const pod = await load.startExporter(load.newName('pod'));
    load.pods.push(pod);
    load.withoutRack.add(pod);
    return { text: `${pod.name} joins, on a machine without a rack`, end: () => load.withoutRack.delete(pod) };
  },
  (scene) => {
    const target = anyTarget(scene);
    target.stop();
    return { text: `${target.name} dies`, isOutage: true, end: () => target.start() };
  },
  async (scene) => ({ text: `${(await anyTarget(scene).start()).name} restarts` }),
  async ({ random, load }) => {
    const old = serving(random, load.pods);
    const pod = await load.startExporter(old.name);
    pod.version = old.version + 1;
    load.pods[load.pods.indexOf(old)] = pod;
    return { text: `${pod.name} is upgraded, and moves to ${pod.ip}`, end: () => old.stop() };
  },
  (scene) => ({ ...passing('hangs', 'isHanging', () => true)(scene), isOutage: true }),
  passing('grows tenfold', 'queuesCount', (count) => 10 * count),
  passing('has a long queue', 'isCongested', () => true),
  passing('has the metrics of a batch', 'hasBatchMetrics', () => true),
];

const ofJobs: readonly DayEvent[] = [
  async ({ random, load }) => {
    const job = load.newName('job');
    const style = pick(random, ['usual', 'script'] as const);
    const target = await load.startExporter(job, style);
    load.addedJobs.set(job, target);
    const end = (): void => {
      load.addedJobs.delete(job);
      load.removedJobs.push(job);
    };
    return {
      text: `${job} is added for a while${style === 'script' ? ', with a shell script as its target' : ''}`,
      end,
    };
  },
  ({ random, load }) => {
    const job = pick(random, ['pods', 'node-exporter']);
    const [text, keys] = pick<[string, object]>(random, [
      ['drops some series', { metric_relabel_configs: [{ source_labels: ['queue'], regex: '[12]', action: 'drop' }] }],
      ['labels its series', { metric_relabel_configs: [{ target_label: 'tier', replacement: 'web' }] }],
      [
        'labels its targets',
        {
          relabel_configs: [
            { source_labels: ['__meta_pod'], regex: '(.+)', target_label: 'instance' },
            { target_label: 'team', replacement: 'a' },
          ],
        },
      ],
      ['gets another path', { metrics_path: '/v2/metrics' }],
    ]);
    load.jobKeys.set(job, keys);
    return { text: `the job ${job} ${text}`, end: () => load.jobKeys.delete(job) };
  },
];

const ofRules: readonly DayEvent[] = [
  ({ load }) => {
    const name = load.newName('added');
    load.groups.set(name, [
      { record: `instance:${name}:min`, expr: 'min without (queue) (shop_queue_length)' },
      { alert: name, expr: 'count by (job) (up{job="pods"})' },
    ]);
    return { text: `the group ${name} is added for a while`, end: () => load.groups.delete(name) };
  },
  ({ random, load }) => {
    const rules = pick(random, [...load.groups.values()]);
    const [rule] = rules.splice(random.below(rules.length), 1);
    const removed = present(rule, 'a rule');
    // An alert that comes back would meet its earlier self in the Alertmanager.
    const again = removed.alert ? { ...removed, alert: load.newName(removed.alert) } : removed;
    return { text: `the rule ${removed.record ?? removed.alert} is removed for a while`, end: () => rules.push(again) };
  },
  ({ random, load }) => {
    const rule = pick(random, [...load.groups.values()].flat());
    rule.labels = { severity: load.newName('level') };
    return { text: `the rule ${rule.record ?? rule.alert} gets another label` };
  },
];

export const worldEvents: readonly DayEvent[] = [
  ...ofTargets,
  ...ofJobs,
  ...ofRules,
  ({ load: { names } }) => {
    names.silentZone = branchZone;
    const end = (): void => (names.silentZone = undefined);
    return { text: `the name server is silent for *${branchZone}`, isOutage: true, end };
  },
  ({ sender }) => {
    sender.isAway = true;
    return { text: 'the sender is away for a while', end: () => (sender.isAway = false) };
  },
];

export const memberEvents: readonly DayEvent[] = [
  async ({ random, members }) => {
    const member = pick(random, members);
    await member.kill();
    return { text: `${member.name} is killed`, isFault: true, end: () => member.start() };
  },
  async ({ members }) => {
    for (const member of members) {
      await eventually(async () => {
        const response = await fetch(`${member.url}/-/may-stop`);
        assert.ok(response.ok, `${member.name} may not stop: ${await response.text()}`);
      });
      await member.stop();
      await member.start();
    }
    return { text: 'the members have restarted in turn', isFault: true };
  },
  ({ random, load, members }) => {
    const member = pick(random, members);
    member.pause();
    const resumed = sleep(3 * load.size.scrapeIntervalMs).then(() => member.resume());
    return { text: `${member.name} stands still for three intervals`, isFault: true, end: () => resumed };
  },
  ({ random, load, members }) => ({
    text: 'the members get the next files an interval apart',
    fileDelaysMs: new Map(
      shuffled(random, members).map((member, index) => [member, index * load.size.scrapeIntervalMs]),
    ),
  }),
];

function shuffled<Item>(random: SeededRandom, items: readonly Item[]): Item[] {
  const left = [...items];
  return items.flatMap(() => left.splice(random.below(left.length), 1));
}

/** Draws without end. Each item comes once before any comes again, so that a short day meets many kinds. */
export function* deckOf<Item>(random: SeededRandom, items: readonly Item[]): Generator<Item, never> {
  for (;;) yield* shuffled(random, items);
}
