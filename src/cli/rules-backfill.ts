// `timbala rules backfill`. The node evaluates and stores; this command only goes through the range, part by part.
import { setTimeout as sleep } from 'node:timers/promises';
import { hasCode, minuteMs, secondMs, TimbalaError } from '../base/index.ts';
import type { ClusterStatusPage } from '../server/index.ts';
import { askApi } from './ask-api.ts';
import type { AskedNode } from './asked-node.ts';
import { count, Progress, type ProgressPorts } from './progress.ts';
import type { RuleCommand } from './rule-arguments.ts';
import { tenantNode } from './tenant-node.ts';

type Ports = ProgressPorts & { readonly print: (text: string) => void };

/** Newer samples may not have arrived yet. */
const recentMs = 5 * minuteMs;
const pausesMs = [1, 2, 5, 10, 30].map((seconds) => seconds * secondMs);

const secondsOf = (timeMs: number): string => String(timeMs / secondMs);

export async function backfill(command: RuleCommand, ports: Ports): Promise<void> {
  const { words, options, startMs = 0, endMs: givenEndMs } = command;
  const node = await tenantNode(command);
  const endMs = Math.min(givenEndMs ?? ports.clock.nowMs() - recentMs, ports.clock.nowMs());
  if (endMs < startMs) throw options.refuse('--start must be before the end, which by default is five minutes ago');
  // An empty range stores nothing. It shows that each rule exists and that this user may do it, before anything is deleted.
  const rulesCounts: number[] = [];
  for (const rule of words) rulesCounts.push((await askPart(node, rule, 0, 1, 0)).rulesCount);
  if (options.has('replace')) await deleteHistory(node, words, startMs, endMs, options.has('yes'), ports);
  for (const [index, rule] of words.entries()) {
    const progress = new Progress(ports);
    const rulesCount = rulesCounts[index] ?? 1;
    let samplesCount = 0;
    try {
      for (let position = 0; position < rulesCount; position++) {
        for (let nextMs = startMs; nextMs <= endMs;) {
          const part = await askPart(node, rule, position, nextMs, endMs);
          ({ nextMs } = part);
          samplesCount += part.samplesCount;
          progress.show({
            share: (position + Math.min(1, (nextMs - startMs) / (endMs - startMs + 1))) / rulesCount,
            samplesCount,
            what: rule,
          });
        }
      }
    } finally {
      progress.end();
    }
    ports.print(`${rule}: stored ${count(samplesCount, 'sample')}.\n`);
  }
}

async function askPart(node: AskedNode, rule: string, position: number, startMs: number, endMs: number) {
  const form = new URLSearchParams({
    rule,
    position: String(position),
    start: secondsOf(startMs),
    end: secondsOf(endMs),
  });
  for (let attempt = 0; ; attempt++) {
    try {
      return await askApi<{ samplesCount: number; nextMs: number; rulesCount: number }>(
        node,
        'rules/backfill',
        form,
        'rules',
      );
    } catch (error) {
      const isPassing = hasCode(
        error,
        'WRITE_UNAVAILABLE',
        'WRITE_QUEUE_FULL',
        'LANE_BUSY',
        'READ_UNSETTLED',
        'RULES_UNAVAILABLE',
        'RPC_CLOSED',
      );
      if (!isPassing || attempt === pausesMs.length) throw error;
      await sleep(pausesMs[attempt]);
    }
  }
}

/** One delete for all rules and the whole range: each delete costs a flush on every node. */
async function deleteHistory(
  node: AskedNode,
  rules: readonly string[],
  startMs: number,
  endMs: number,
  isConfirmed: boolean,
  { print }: Ports,
) {
  // A bound user may not see the members. They all run this release then, or there would be no tenants.
  const { members } = await askApi<ClusterStatusPage>(node, 'status/cluster').catch((error: unknown) => {
    if (hasCode(error, 'OPERATOR_NEEDED')) return { members: [] };
    throw error;
  });
  const unfit = members.filter(
    ({ state, presence, isEarlier }) => state !== 'left' && state !== 'removed' && (presence === 'away' || isEarlier),
  );
  if (unfit.length > 0) {
    const names = unfit.map(({ name }) => name).join(', ');
    throw new TimbalaError(
      'DELETE_UNAVAILABLE',
      `${names} must be running this release, or the delete could hide the new results; nothing was changed`,
    );
  }
  const range = rules.map((rule): [string, string] => ['match[]', `{__name__=${JSON.stringify(rule)}}`]);
  range.push(['start', secondsOf(startMs)], ['end', secondsOf(endMs)]);
  const preview = new URLSearchParams([...range, ['partial_response', 'false']]);
  const { seriesCount, samplesCount } = await askApi<{ seriesCount: number; samplesCount: number }>(
    node,
    'admin/tsdb/delete_series/preview',
    preview,
  );
  print(
    `--replace deletes about ${count(samplesCount, 'sample')} of ${seriesCount} series, also those that a Prometheus has recorded.\n`,
  );
  if (!isConfirmed) throw new TimbalaError('COMMAND_INVALID', 'nothing was changed; add --yes to delete them');
  if (seriesCount > 0) await askApi(node, 'admin/tsdb/delete_series', new URLSearchParams(range), 'admin');
}
