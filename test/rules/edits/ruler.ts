// A real Prometheus or a real node that evaluates rule files, as seen from outside: through queries, and by an Alertmanager's API.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { secondMs } from '../../../src/base/index.ts';
import { post } from '../../backups/support.ts';
import type { ServerProcess } from '../../support/processes.ts';
import { metricKey, PrometheusApi } from '../../support/prometheus-api.ts';
import { findPrometheus, startPrometheus, startTimbala } from '../../support/servers.ts';
import { groupsAt } from '../support.ts';

/** The states through which a series or an alert has gone, without their times. */
export interface Course {
  readonly team: string;
  readonly states: string[];
}

interface SentAlert {
  readonly labels: Readonly<Record<string, string>>;
  readonly endsAt: string;
}

export const absent = 'absent';
const offsetMs = secondMs;
/** A shorter hole may be overlooked. */
const stepMs = 200;

function extend({ states }: Course, state: string): void {
  if (states.at(-1) !== state) states.push(state);
}

export class Ruler {
  readonly #process: ServerProcess;
  readonly #receiver: Server;
  readonly #notified: Map<string, Course>;

  private constructor(process: ServerProcess, receiver: Server, notified: Map<string, Course>) {
    this.#process = process;
    this.#receiver = receiver;
    this.#notified = notified;
  }

  /** It reads the files in `directory`/rules and its folder moved. */
  static async start(kind: 'prometheus' | 'timbala', directory: string): Promise<Ruler> {
    const notified = new Map<string, Course>();
    const receiver = createServer(async (request, response) => {
      for (const { labels, endsAt } of (await json(request).catch(() => [])) as SentAlert[]) {
        const key = `notifications of ${metricKey(labels)}`;
        const course = notified.get(key) ?? { team: labels['team'] ?? '', states: [absent] };
        // One that fires is valid for four minutes.
        extend(course, Date.parse(endsAt) > Date.now() ? 'firing' : absent);
        notified.set(key, course);
      }
      response.end();
    });
    await once(receiver.listen(0, '127.0.0.1').unref(), 'listening');
    const targets = [`127.0.0.1:${(receiver.address() as AddressInfo).port}`];
    const config = JSON.stringify({
      global: { rule_query_offset: `${offsetMs}ms` },
      rule_files: ['*.yml', 'moved/*.yml'].map((pattern) => join(directory, 'rules', pattern)),
      alerting: { alertmanagers: [{ static_configs: [{ targets }] }] },
    });
    const options = { directory: join(directory, kind), config };
    const process = await (kind === 'timbala'
      ? startTimbala(options)
      : startPrometheus({
          ...options,
          binary: findPrometheus(3)?.path ?? assert.fail('no Prometheus 3'),
          extraArguments: ['--web.enable-lifecycle'],
        }));
    return new Ruler(process, receiver, notified);
  }

  get url(): string {
    return this.#process.url;
  }

  reload(): Promise<void> {
    return post(this.url, '/-/reload');
  }

  /** All rules have results until then. */
  async evaluatedUntilMs(): Promise<number> {
    const rules = (await groupsAt(this.url, { exclude_alerts: 'true' })).flatMap((group) => group.rules);
    return Math.min(...rules.map(({ lastEvaluation }) => Date.parse(lastEvaluation))) - offsetMs;
  }

  /** Of a node. The team of each group that has skipped slots, by its line in /metrics, which changes when it skips more. */
  async skips(): Promise<Map<string, string>> {
    const text = await (await fetch(`${this.url}/metrics`)).text();
    const lines = text.matchAll(/^timbala_rule_slots_missed_total\{.*-(t\d+)\.yml".*\} [1-9]\d*$/gm);
    return new Map(lines.map(([line, team = '']) => [line, team]));
  }

  /** From now on, the courses of notifications begin with their present state. */
  forgetNotifications(): void {
    for (const { states } of this.#notified.values()) states.splice(0, states.length - 1);
  }

  /** Of the series that rules write in this range, and of the notifications. */
  async courses(startMs: number, endMs: number): Promise<Map<string, Course>> {
    const query = '{__name__=~"ALERTS|.+:.+"}';
    const { data, error } = await new PrometheusApi(this.url).queryRange({ query, startMs, endMs, stepMs });
    const courses = structuredClone(this.#notified);
    for (const { metric, values } of data?.resultType === 'matrix' ? data.result : assert.fail(error)) {
      const byTime = new Map(values.map(([seconds, value]) => [Math.round(seconds * secondMs), value]));
      const course = { team: metric['team'] ?? '', states: [] };
      for (let timeMs = startMs; timeMs <= endMs; timeMs += stepMs) extend(course, byTime.get(timeMs) ?? absent);
      courses.set(metricKey(metric), course);
    }
    return courses;
  }

  async stop(): Promise<void> {
    await this.#process.kill();
    this.#receiver.close();
  }
}
