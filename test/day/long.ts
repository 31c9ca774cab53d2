// The long form: thirty targets with the text of a real node exporter, the rules of kube-prometheus, a new pod and three panels a minute.
// The nodes' clocks are set back, so that a window of two hours ends after ten minutes. The day lasts until the members have
// compared their copies of it, and all nodes have flushed it.
import assert from 'node:assert/strict';
import type { StorageStatusPage } from '../../src/api/index.ts';
import { errorMessage, minuteMs, windowMs } from '../../src/base/index.ts';
import type { ClusterStatus } from '../../src/cluster/index.ts';
import { dataAt } from '../scrape/support.ts';
import { dataDifference } from '../support/compare-answers.ts';
import type { QueryData } from '../support/prometheus-api.ts';
import { Day, type Setting } from './day.ts';
import type { Findings } from './findings.ts';
import { drawPanel, ordinarySize, panels } from './ordinary-load.ts';
import type { Server } from './servers.ts';

const windowEndsAfterMs = 10 * minuteMs;
/** Members compare a window five minutes after its end. */
const comparedAfterMsMax = 15 * minuteMs;
const patienceMs = 3 * minuteMs;

async function passMinute(day: Day, findings: Findings): Promise<void> {
  for (const server of [day.prometheus, ...day.nodes]) {
    for (const query of panels) {
      if (!server.isExpectedUp) continue;
      await drawPanel(server, query, server.nowMs()).catch((error: unknown) => {
        if (server.isExpectedUp)
          findings.add([
            { server: server.name, kind: 'panels that fail', subject: query, detail: errorMessage(error) },
          ]);
      });
    }
  }
  await day.replacePod();
}

/** How many dirty marks each member has cleared, and whether none is due. */
async function repairOf(members: readonly Server[]): Promise<{ clearedCounts: number[]; isDone: boolean }> {
  const clearedCounts = [];
  let isDone = true;
  for (const { url } of members) {
    const metrics = await (await fetch(`${url}/metrics`)).text();
    clearedCounts.push(Number(/^timbala_cluster_repair_marks_cleared_total (\S+)$/m.exec(metrics)?.[1]));
    isDone &&= (await dataAt<ClusterStatus>(url, 'status/cluster')).marks.dueCount === 0;
  }
  return { clearedCounts, isDone };
}

/** A node flushes after two hours by a clock that can't be shifted, so it is asked to. Its history must stay, and be that of the others. */
async function flushWindow(day: Day, findings: Findings, endMs: number): Promise<void> {
  const drawAll = (node: Server): Promise<QueryData[]> =>
    Promise.all(panels.map((query) => drawPanel(node, query, endMs)));
  let ofCluster: QueryData[] | undefined;
  for (const node of day.nodes) {
    const before = day.members.includes(node) ? (ofCluster ??= await drawAll(node)) : await drawAll(node);
    await node.post('/internal/flush');
    const { windows } = await dataAt<StorageStatusPage>(node.url, 'status/storage');
    assert.ok(
      windows.some((window) => window.endMs === endMs && window.partsCount > 0),
      `${node.name} has no data file of the window`,
    );
    for (const [index, after] of (await drawAll(node)).entries()) {
      const detail = dataDifference(after, before[index] as QueryData, 1e-12);
      if (detail)
        findings.add([
          { server: node.name, kind: 'panels that a flush has changed', subject: `${panels[index]}`, detail },
        ]);
    }
  }
}

export async function runLongDay(setting: Setting): Promise<void> {
  const { t, findings } = setting;
  const realEndMs = Date.now() + windowEndsAfterMs;
  const shiftMs = -(realEndMs % windowMs);
  const day = await Day.begin(setting, { size: await ordinarySize(t), patienceMs, shiftMs });
  const minutes = setInterval(() => void passMinute(day, findings), minuteMs);
  t.after(() => clearInterval(minutes));
  for (let round = 0; Date.now() < realEndMs; round++) await day.round(round % 2 === 1);
  findings.note('the window has ended');
  // No member restarts from here on, so its counters go on.
  await day.round(false);
  const before = await repairOf(day.members);
  for (let isCompared = false; !isCompared;) {
    assert.ok(Date.now() < realEndMs + comparedAfterMsMax, 'the members have not compared the window');
    await day.round(false);
    const { clearedCounts, isDone } = await repairOf(day.members);
    isCompared =
      Date.now() > realEndMs + 5 * minuteMs &&
      isDone &&
      clearedCounts.every((count, index) => count > (before.clearedCounts[index] ?? 0));
  }
  findings.note('the members have compared the window');
  await flushWindow(day, findings, realEndMs + shiftMs);
  findings.note('all nodes have flushed the window');
  await day.round(true);
  await day.end();
}
