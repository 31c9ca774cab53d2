// For tests of backfills: a node in this thread with hourly samples of the past, and the command beside it.
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { errorMessage, hourMs } from '../../src/base/index.ts';
import { parseArguments } from '../../src/cli/arguments.ts';
import { runRuleCommand } from '../../src/cli/rules.ts';
import { SystemClock } from '../../src/node/index.ts';
import { postWrite, startTestNode, writeBody } from '../fixtures/server/node.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';

export const hoursCount = 240;

export class PastNode {
  readonly url: string;
  /** The hour 0. */
  readonly startMs = Math.floor(Date.now() / hourMs - hoursCount - 2) * hourMs;

  private constructor(url: string) {
    this.url = url;
  }

  static async start(t: TestContext): Promise<PastNode> {
    const { node, url } = await startTestNode();
    t.after(() => node.close());
    await node.ready;
    return new PastNode(url);
  }

  /** One sample in each of these hours, whose end is exclusive. */
  async write(labels: Readonly<Record<string, string>>, value: number, first = 0, end = hoursCount): Promise<void> {
    const timestampsMs = Array.from({ length: end - first }, (_, i) => this.startMs + (first + i) * hourMs + 1);
    const series = {
      labels: Object.entries(labels).flat(),
      timestampsMs,
      values: new Float64Array(end - first).fill(value),
    };
    assert.equal((await postWrite(this.url, writeBody([series]))).status, 204);
  }

  async set(name: string, content: object): Promise<void> {
    const body = JSON.stringify({ documents: [{ name, text: JSON.stringify(content) }] });
    const headers = { 'content-type': 'application/json' };
    const response = await fetch(`${this.url}/api/v1/documents`, { method: 'POST', headers, body });
    assert.ok(response.ok, await response.text());
  }

  setRules(...rules: readonly object[]): Promise<void> {
    return this.set('rules/default/shop/sums', { name: 'sums', interval: '1h', rules });
  }

  /** Runs the command for all hours. An error ends the output. */
  async backfill(words: string): Promise<{ isOk: boolean; output: string }> {
    const [start, end] = [0, hoursCount].map((hour) => new Date(this.startMs + hour * hourMs).toISOString());
    const line = `rules backfill ${words} --start=${start} --end=${end} --http-addr=${this.url}`;
    const command = parseArguments(line.split(' '), {});
    assert.ok(command.kind === 'rules');
    let output = '';
    const print = (text: string): void => void (output += text);
    const ports = { clock: new SystemClock(), print, tell: () => undefined, isTerminal: false, ask: undefined };
    return runRuleCommand(command, ports).then(
      () => ({ isOk: true, output }),
      (error: unknown) => ({ isOk: false, output: output + errorMessage(error) }),
    );
  }

  /** For each series, how often it has each value in a row: `{till="1"} 3×7 2×8`. */
  async history(name: string): Promise<string[]> {
    const found = await new PrometheusApi(this.url).raw(`${name}[${hoursCount}h]`, this.startMs + hoursCount * hourMs);
    return found.map(({ metric, values }) => {
      const runs: [number, string][] = [];
      for (const [, value] of values) {
        const last = runs.at(-1);
        if (last?.[1] === value) last[0]++;
        else runs.push([1, value]);
      }
      const labels = Object.entries(metric).flatMap(([label, value]) =>
        label === '__name__' ? [] : `${label}="${value}"`,
      );
      return `{${labels.join()}} ${runs.map((run) => run.join('×')).join(' ')}`;
    });
  }
}
