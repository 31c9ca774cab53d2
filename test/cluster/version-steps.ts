// Steps for clusters whose members run different releases.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { hourMs, minuteMs, SeededRandom } from '../../src/base/index.ts';
import { body, histogramSample, labelsOf } from '../crash/world.ts';
import { countingHistograms } from '../fixtures/model/histograms.ts';
import { until } from '../fixtures/server/node.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { programOf, repositoryRoot } from '../support/servers.ts';
import type { Fault } from './faults.ts';
import type { FleetNode } from './fleet.ts';

const step = (name: string, happen: Fault['happen']): Fault => ({ name, afterMs: 0, happen });

/** This version's nodes come to say that the cluster has this version of the protocol. */
export const speaking = (version: number): Fault =>
  step(`the cluster speaks version ${version}`, async ({ fleet }) => {
    for (const node of fleet.members.filter(({ program }) => program === repositoryRoot))
      await until(async () => (await node.status()).formats.protocol === version, `${node.name} says ${version}`);
  });

/** Each member takes histograms, and all give the same sum of them, now and in the end. */
export const histogramsWritten = step('every member takes histograms', async ({ fleet, lastChecks }) => {
  const endMs = Date.now() - 5 * hourMs;
  const samplesCount = 20;
  const { members } = fleet;
  const histograms = countingHistograms(new SeededRandom(1), samplesCount, 9);
  for (const node of members) {
    const samples = histograms.map((each, at) =>
      histogramSample(3 * node.index, endMs - (samplesCount - at) * minuteMs, each),
    );
    await node.write(new Uint8Array(body(samples)));
  }
  const name = labelsOf(0).get('__name__');
  const check = async (): Promise<void> => {
    for (const { url } of fleet.members) {
      const valueOf = async (query: string): Promise<number> => {
        const { data } = await new PrometheusApi(url).query({ query, timeMs: endMs });
        return Number(data?.resultType === 'vector' && data.result[0]?.value?.[1]);
      };
      assert.equal(await valueOf(`sum(count_over_time(${name}[1h]))`), members.length * samplesCount, url);
      assert.equal(
        await valueOf(`histogram_count(sum(${name}))`),
        members.length * (histograms.at(-1)?.count ?? 0),
        url,
      );
    }
  };
  await check();
  lastChecks.push(check);
});

/** The command of one node's release asks another node. */
async function timbala(of: FleetNode, ...words: string[]): Promise<string> {
  const [node, script] = programOf(of.program);
  const { stdout, stderr } = await promisify(execFile)(node, [script, ...words]);
  return stdout + stderr;
}

/** The command of each of two nodes makes a backup through the other node, whose own command then reads all of it. */
export const backedUp = (...indexes: readonly [number, number]): Fault =>
  step(`nodes ${indexes.join(' and ')} make backups through each other`, async ({ fleet }) => {
    const [first, second] = indexes.map((index) => fleet.node(index)) as [FleetNode, FleetNode];
    const place = `${first.machine.directory}-backups`;
    for (const [runner, coordinator] of [
      [first, second],
      [second, first],
    ] as const) {
      assert.match(await timbala(runner, 'backup', `--to=${place}`, `--http-addr=${coordinator.url}`), /is complete/);
      await timbala(coordinator, 'backup', 'verify', `--from=${place}`, '--read');
    }
  });

/** An operator skips a release on one node. The others run on, and then all stop and are upgraded together. */
export const skippedRelease = step('node 0 skips a release', async ({ fleet }) => {
  const [upgraded, ...older] = fleet.nodes as [FleetNode, ...FleetNode[]];
  await upgraded.stop();
  upgraded.program = repositoryRoot;
  await upgraded.spawn();
  for (const { name, url } of older) {
    const refusal = `${name} is more than one release behind`;
    const events = async (): Promise<string> => JSON.stringify(await upgraded.status().catch(String));
    await until(async () => (await events()).includes(refusal), `Status names ${name}`);
    assert.match(await events(), /stop all members and upgrade them together/);
    await until(() => upgraded.process.logTail(100_000).includes(refusal), `the log names ${name}`);
    await until(async () => (await (await fetch(`${url}/-/may-stop`)).text()) === 'no\n', `${name} may not stop`);
  }
  assert.equal((await fetch(`${upgraded.url}/-/ready`)).status, 503);
  await Promise.all(older.map((node) => node.stop()));
  for (const node of older) node.program = repositoryRoot;
  await Promise.all([upgraded.ready(), ...older.map((node) => node.start())]);
});
