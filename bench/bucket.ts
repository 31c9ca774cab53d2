// The year of dense counters of years.ts, once with local parts and once in a bucket that answers after 30 ms.
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { dayMs, mib, minuteMs, secondMs } from '../src/base/index.ts';
import { BucketGate, bucketStatusOf } from '../test/support/bucket-gate.ts';
import { removeDirectory, type ServerProcess } from '../test/support/processes.ts';
import { startS3Server, withoutS3 } from '../test/support/s3-server.ts';
import { startTimbala } from '../test/support/servers.ts';
import { directoryBytes } from '../test/support/usage.ts';
import { openClient } from './load/client.ts';
import { extent, pathOf, timedRequest } from './query.ts';
import { progress } from './report.ts';
import { type BenchOptions, loadEndMs, type Measurements, rotated } from './run.ts';

interface NamedPath {
  readonly name: string;
  readonly path: string;
}

const delayMs = 30;
const warmUpsCount = 3;
const timedCount = 3;

/** Each round asks about another time, so the first request finds nothing in any cache. */
function rawPanels(round: number): NamedPath[] {
  const endMs = loadEndMs - (300 - 70 * (round % 4)) * dayMs;
  const hundred = 'requests_total{instance=~"host-.:9100"}';
  const month = { text: 'sum by (site) (rate(requests_total[5m]))', rangeMs: 30 * dayMs, stepMs: 20 * minuteMs };
  return [
    {
      name: 'a day of 100 series',
      path: pathOf({ text: `${hundred}[1d]`, rangeMs: 0, stepMs: 0 }, endMs - 34 * dayMs),
    },
    { name: 'a month of all series without rollups', path: pathOf(month, endMs) },
  ];
}

async function statusOf({ url }: ServerProcess): Promise<NonNullable<Awaited<ReturnType<typeof bucketStatusOf>>>> {
  const status = await bucketStatusOf(url);
  if (!status || status.reason) throw new Error(`the bucket does not work: ${status?.reason}`);
  return status;
}

/** `directory`: that of a loaded node, which is not changed. `panels`: those that rollups serve. */
export async function measureBucket(
  { workDirectory, rounds }: BenchOptions,
  { directory, panels }: { readonly directory: string; readonly panels: readonly NamedPath[] },
  into: Measurements,
): Promise<void> {
  if (withoutS3) return progress(withoutS3);
  const add = (what: string, unit: string, value: number): void => into.add(`bucket: ${what}`, unit, 'timbala', value);
  await using stack = new AsyncDisposableStack();
  const copy = stack.adopt(join(workDirectory, 'bucket'), removeDirectory);
  mkdirSync(copy);
  execFileSync('cp', ['-a', join(directory, 'data'), copy]);
  const gate = await BucketGate.before(stack.adopt(await startS3Server(), (s3) => s3.stop()));
  stack.defer(() => gate.close());
  gate.delayMs = delayMs;
  writeFileSync(join(copy, 'keys'), gate.keysText);
  writeFileSync(join(copy, 'timbala.yml'), gate.configText('1d'));
  const start = async (own: string, ...more: string[]) => {
    const server = await startTimbala({ directory: own, extraArguments: ['--memory=1GiB', ...more] });
    stack.defer(async () => void (await server.stop()));
    return { server, client: stack.adopt(openClient(server.url), (client) => client.destroy()) };
  };
  const local = await start(directory);
  const moved = await start(copy, `--config-file=${join(copy, 'timbala.yml')}`);

  progress('bucket: moving');
  do await sleep(secondMs);
  while ((await statusOf(moved.server)).leavingBytes > 0);
  const { partsBytes, keptBytes } = await statusOf(moved.server);
  add('moved parts', 'MiB', partsBytes / mib);
  add('what moved parts keep on the disk', '%', (100 * keptBytes) / partsBytes);
  add('of that, timestamps', '%', (100 * directoryBytes(copy, (path) => path.endsWith('/kept'))) / partsBytes);
  await Promise.all([local, moved].map(({ server }) => server.quiet(10 * minuteMs)));

  /** Asks both nodes, and throws unless they answer alike. */
  const ask = async (path: string, round: number) => {
    const before = (await statusOf(moved.server)).requests;
    const timed = new Map<object, Awaited<ReturnType<typeof timedRequest>>>();
    for (const node of rotated([local, moved], round)) timed.set(node, await timedRequest(node.client, path));
    const ofLocal = timed.get(local);
    const ofMoved = timed.get(moved);
    if (!ofLocal || !ofMoved || Buffer.compare(ofLocal.answer, ofMoved.answer) !== 0)
      throw new Error(`ANSWERS DIFFER: ${path}`);
    if (extent(ofLocal.answer).startsWith('0 ')) throw new Error(`${path} finds nothing`);
    const { get, readBytes } = (await statusOf(moved.server)).requests;
    return {
      localMs: ofLocal.elapsedMs,
      movedMs: ofMoved.elapsedMs,
      requestsCount: get - before.get,
      readBytes: readBytes - before.readBytes,
    };
  };
  for (const { name, path } of panels) {
    progress(`bucket: ${name}`);
    let requestsCount = 0;
    for (let i = 0; i < warmUpsCount; i++) requestsCount += (await ask(path, i)).requestsCount;
    for (let round = 0; round < rounds; round++) {
      let localMs = 0;
      let movedMs = 0;
      for (let i = 0; i < timedCount; i++) {
        const asked = await ask(path, round + i);
        localMs = localMs + asked.localMs;
        movedMs = movedMs + asked.movedMs;
        requestsCount = requestsCount + asked.requestsCount;
      }
      add(`${name}, by the clock`, 'ms', movedMs / timedCount);
      add(`${name}, against local parts`, 'times', movedMs / localMs);
    }
    add(`${name}, requests`, 'count', requestsCount);
  }
  for (let round = 0; round < rounds; round++) {
    for (const { name, path } of rawPanels(round)) {
      removeDirectory(join(copy, 'data', 'cache'));
      const first = await ask(path, round);
      const second = await ask(path, round);
      add(`${name}, requests`, 'count', first.requestsCount);
      add(`${name}, read`, 'MiB', first.readBytes / mib);
      add(`${name}, from local parts`, 'ms', first.localMs);
      add(`${name}, from the bucket`, 'ms', first.movedMs);
      add(`${name}, from the cache`, 'ms', second.movedMs);
    }
  }
}
