// Scrapes the nodes as a Prometheus outside would, and evaluates deploy/alerts.yml as it is. Each scrape counts as a minute, so that
// an alert that waits for an hour fires within seconds.
import { setTimeout as sleep } from 'node:timers/promises';
import { minuteMs, secondMs } from '../../src/base/index.ts';
import { Labels } from '../../src/model/index.ts';
import { SystemClock } from '../../src/node/index.ts';
import type { Log } from '../../src/ports/index.ts';
import { withGlobal } from '../../src/rules/definitions.ts';
import { GroupEvaluator } from '../../src/rules/evaluator.ts';
import { parseRuleFile } from '../../src/rules/index.ts';
import { MemoryStorage } from '../../src/rules/unit/memory-storage.ts';
import { alertMetrics, alertsPath, alertsText } from '../watch/shipped.ts';
import type { Fault, Lasting } from './faults.ts';
import type { Fleet, FleetNode } from './fleet.ts';
import { wholeTimeoutMs } from './stage.ts';

const pauseMs = 200;
const scrapeTimeoutMs = secondMs;
const silent: Log = { debug() {}, info() {}, warn() {}, error() {}, child: () => silent };

interface Scraped {
  readonly labels: Labels;
  readonly value: number;
}

async function scrape({ url }: FleetNode): Promise<Scraped[]> {
  const target = { job: 'timbala', instance: new URL(url).host };
  const text = await fetch(`${url}/metrics`, { signal: AbortSignal.timeout(scrapeTimeoutMs) })
    .then((answer) => answer.text())
    .catch(() => '');
  const lines = [...text.matchAll(/^(\w+)(\{.*\})? (\S+)$/gm)].filter(([, name = '']) => alertMetrics.has(name));
  return [
    { labels: Labels.of({ __name__: 'up', ...target }), value: Number(text !== '') },
    ...lines.map(([, name = '', labels = '', value]) => {
      const own = Object.fromEntries([...labels.matchAll(/(\w+)="([^"]*)"/g)].map(([, ...pair]) => pair));
      return { labels: Labels.of({ __name__: name, ...own, ...target }), value: Number(value) };
    }),
  ];
}

class AlertWatch {
  readonly #fleet: Fleet;
  readonly #storage = new MemoryStorage(minuteMs);
  readonly #groups = parseRuleFile(alertsText, alertsPath, () => 'alerts').groups.map((definition) => ({
    group: withGlobal(
      definition,
      { intervalMs: minuteMs, queryOffsetMs: 0, generatedOffsetMs: 0, externalLabels: Labels.empty },
      '',
    ),
    evaluator: new GroupEvaluator({ storage: this.#storage, clock: new SystemClock(), log: silent }),
  }));
  #timeMs = 0;
  #last: readonly Scraped[] = [];

  constructor(fleet: Fleet) {
    this.#fleet = fleet;
  }

  /** One minute. Returns the names of the alerts that fire. */
  async #step(): Promise<string[]> {
    const timeMs = (this.#timeMs += minuteMs);
    const scraped = (await Promise.all(this.#fleet.members.map(scrape))).flat();
    // Of two samples with one timestamp the first stays, so only series that have gone become stale.
    await this.#storage.append([
      ...scraped.map((each) => ({ ...each, timeMs })),
      ...this.#last.map((each) => ({ ...each, timeMs, isStale: true })),
    ]);
    this.#last = scraped;
    this.#storage.showUntil(timeMs);
    const firing: string[] = [];
    for (const { group, evaluator } of this.#groups) {
      await evaluator.evaluate(group, { slotMs: timeMs, isRecovering: false, notify: async () => 'taken' });
      for (const rule of group.rules) {
        const { error } = evaluator.outcomeOf(rule) ?? {};
        if (error) throw new Error(`${rule.name} fails: ${error}`);
        if (evaluator.activeAlertsOf(rule).some(({ state }) => state === 'firing')) firing.push(rule.name);
      }
    }
    return firing;
  }

  /** Returns the alerts that fire then. Throws with `wanted` if it takes too long. */
  async until(wanted: string, isReached: (firing: readonly string[]) => boolean): Promise<string[]> {
    for (const endMs = performance.now() + wholeTimeoutMs; ; await sleep(pauseMs)) {
      const firing = await this.#step();
      if (isReached(firing)) return firing;
      if (performance.now() > endMs) throw new Error(`expected ${wanted}, but these fire: ${firing.join(', ')}`);
    }
  }
}

/** The fault lasts until these alerts fire. When it is over, all alerts but the watchdog must end. */
export function alerting(faultOf: (lasting: Lasting) => Fault, ...names: readonly string[]): Fault {
  const expected = names.map((name) => `Timbala${name}`);
  return {
    ...faultOf(0),
    async happen(stage) {
      // Checkers ask only for what has been acknowledged, and some alerts need queries.
      while (stage.writers.some(({ acknowledgedCount }) => acknowledgedCount === 0)) await sleep(pauseMs);
      const watch = new AlertWatch(stage.fleet);
      const lasting = async (): Promise<void> => {
        const firing = await watch.until(expected.join(', '), (now) => expected.every((name) => now.includes(name)));
        stage.journal.note(`these alerts fire: ${firing.join(', ')}`);
      };
      await faultOf(lasting).happen(stage);
      await watch.until('only the watchdog', (now) => now.join() === 'TimbalaWatchdog');
    },
  };
}
