// The member of the trial of capacity: a real process with a few rules, whose wall clock follows the samples. It is the only member of its
// cluster, so no other can supply a sample that it has lost.
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { openClient } from '../../bench/load/client.ts';
import { handlerOf, metricOf } from '../../bench/load/fleet.ts';
import { secondMs } from '../../src/base/index.ts';
import { LocalNode } from '../support/local-cluster.ts';
import { freePort } from '../support/ports.ts';

/** The clock is set when it would move by so much. */
const clockStepMs = secondMs;

const rulesOf = (intervalMs: number): string => `groups:
  - name: shop
    interval: ${intervalMs}ms
    rules:
      - record: handler:operations:rate10m
        expr: sum by (handler) (rate(${metricOf(0)}{handler=~".*0"}[10m]))
      - record: pod:operations:rate10m
        expr: sum by (pod) (rate(${metricOf(3)}{handler="${handlerOf(0)}"}[10m]))
      - alert: PodIsIdle
        expr: increase(${metricOf(6)}{handler="${handlerOf(0)}"}[10m]) < 0
`;

export interface MemberOptions {
  readonly directory: string;
  readonly memoryGib: number;
  readonly rulesIntervalMs: number;
  /** Where its clock begins. */
  readonly startMs: number;
  readonly extraArguments: readonly string[];
}

export type LogLine = Readonly<Record<string, unknown>>;

export class Member {
  readonly node: LocalNode;
  readonly #clockFile: string;
  #shiftMs = 0;

  private constructor(node: LocalNode, clockFile: string) {
    this.node = node;
    this.#clockFile = clockFile;
  }

  /** A member that is not started yet. */
  static async prepare(options: MemberOptions): Promise<Member> {
    const { directory } = options;
    mkdirSync(directory, { recursive: true });
    const clockFile = join(directory, 'clock');
    const config = join(directory, 'prometheus.yml');
    writeFileSync(config, 'rule_files: [rules.yml]\n');
    writeFileSync(join(directory, 'rules.yml'), rulesOf(options.rulesIntervalMs));
    const gossipPort = await freePort();
    const node = await LocalNode.prepare({
      label: 'member',
      directory,
      gossipPort,
      peers: [`127.0.0.1:${gossipPort}`],
      extraArguments: [`--memory=${options.memoryGib}GiB`, `--config-file=${config}`, ...options.extraArguments],
      environment: {
        TEST_CLOCK_FILE: clockFile,
        NODE_OPTIONS: `--import=${import.meta.resolve('./following-clock.mjs')}`,
      },
    });
    const member = new Member(node, clockFile);
    member.reach(options.startMs);
    return member;
  }

  /** Sets its clock forward to this time, unless it is there already. */
  reach(timeMs: number): void {
    const shiftMs = timeMs - Date.now();
    if (shiftMs < this.#shiftMs + clockStepMs) return;
    this.#shiftMs = shiftMs;
    writeFileSync(`${this.#clockFile}.new`, String(shiftMs));
    renameSync(`${this.#clockFile}.new`, this.#clockFile);
  }

  /** The `data` of an answer of the API. Throws if it fails, or has a warning. */
  async ask(path: string, parameters: Readonly<Record<string, string>>): Promise<unknown> {
    const client = openClient(this.node.url);
    const asked = `/api/v1/${path}?${new URLSearchParams(parameters)}`;
    try {
      const { body } = await client.request({ method: 'GET', path: asked });
      const answer = (await body.json()) as { data?: unknown; error?: string; warnings?: string[] };
      const complaint = answer.error ?? answer.warnings?.join('; ');
      if (complaint !== undefined) throw new Error(`${parameters['query'] ?? path}: ${complaint}`);
      return answer.data;
    } finally {
      await client.close();
    }
  }

  /** What it has logged in all its runs. */
  log(): LogLine[] {
    const lines = readFileSync(this.node.process.logFile, 'utf8').split('\n').slice(0, -1);
    return lines.filter((line) => line.startsWith('{')).map((line) => JSON.parse(line) as LogLine);
  }
}
