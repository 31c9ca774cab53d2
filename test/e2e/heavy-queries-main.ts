// `npm run trial -- queries helpers` times heavy queries on two nodes, of which one gets no helpers. It needs two idle processors.
// `npm run trial -- queries large` sums the rates of four million series, and needs about 8 GiB.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { median } from '../../bench/report.ts';
import { gib, minuteMs, secondMs } from '../../src/base/index.ts';
import { removeDirectory, type ServerProcess, temporaryDirectory } from '../support/processes.ts';
import { type ServerOptions, startTimbala } from '../support/servers.ts';
import { answerOf, heavyPaths, helpsCount, instantPath, loadFleet, loadHour } from './heavy-queries.ts';

/** Data files decode these simple values so fast that there is less to share. */
const latencyFractionsMax = { 'the head': 0.75, 'data files': 0.85 };
const warmUpCount = 6;
const roundsCount = 3;
const timesPerRound = 5;

/** A module for the node's threads, which loses each call for helpers. */
const withoutHelpers = `const { postMessage } = MessagePort.prototype;
MessagePort.prototype.postMessage = function (message, ...rest) {
  if (message?.method !== 'helpWanted') postMessage.call(this, message, ...rest);
};`;

const directory = temporaryDirectory('timbala-queries-');
const started: ServerProcess[] = [];
const endMs = Date.now();

async function start(name: string, options: Omit<ServerOptions, 'directory'>): Promise<ServerProcess> {
  const node = await startTimbala({ ...options, directory: join(directory, name) });
  started.push(node);
  return node;
}

async function flush(node: ServerProcess): Promise<void> {
  assert.ok((await fetch(`${node.url}/internal/flush`, { method: 'POST' })).ok);
  await node.quiet(5 * minuteMs);
}

async function latencyMs({ url }: ServerProcess, path: string, count: number): Promise<number> {
  const startMs = performance.now();
  for (let done = 0; done < count; done++) await answerOf(url, path);
  return (performance.now() - startMs) / count;
}

async function compareLatency(
  what: string,
  path: string,
  helped: ServerProcess,
  alone: ServerProcess,
): Promise<number> {
  for (const node of [helped, alone]) await latencyMs(node, path, warmUpCount);
  assert.equal(await answerOf(helped.url, path), await answerOf(alone.url, path));
  const timesMs: number[] = [];
  const shares: number[] = [];
  for (let round = 0; round < roundsCount; round++) {
    const ms = await latencyMs(helped, path, timesPerRound);
    timesMs.push(ms);
    shares.push(ms / (await latencyMs(alone, path, timesPerRound)));
  }
  console.log(`${what}: ${median(timesMs).toFixed(0)} ms, ${median(shares).toFixed(2)} of the latency without helpers`);
  return median(shares);
}

async function helpers(): Promise<void> {
  const extraArguments = ['--processors=2', '--memory=4GiB'];
  const environment = { NODE_OPTIONS: `--import=data:text/javascript;base64,${btoa(withoutHelpers)}` };
  const helped = await start('helped', { extraArguments });
  const alone = await start('alone', { extraArguments, environment });
  await Promise.all(started.map(({ url }) => loadHour(url, endMs)));
  for (const [place, fractionMax] of Object.entries(latencyFractionsMax)) {
    for (const node of started) await (place === 'the head' ? node.quiet(minuteMs) : flush(node));
    for (const [name, path] of Object.entries(heavyPaths(endMs))) {
      const share = await compareLatency(`${name} from ${place}`, path, helped, alone);
      if (share > fractionMax) process.exitCode = 1;
    }
  }
  assert.equal(await helpsCount(alone.url), 0);
}

async function large(): Promise<void> {
  const node = await start('large', { extraArguments: ['--memory=24GiB'] });
  await loadFleet(node.url, 2000, 10, endMs);
  const answers = new Set<string>();
  for (const place of ['the head', 'data files']) {
    if (place !== 'the head') await flush(node);
    const startMs = performance.now();
    answers.add(await answerOf(node.url, instantPath('sum by (job) (rate({job="shop"}[5m]))', endMs)));
    const seconds = (performance.now() - startMs) / secondMs;
    assert.match(await answerOf(node.url, instantPath('count(rate({job="shop"}[5m]))', endMs)), /"4000000"/);
    const peakGib = node.memory().peakBytes / gib;
    console.log(
      `4,000,000 series from ${place}: ${seconds.toFixed(1)} s; the node's peak is ${peakGib.toFixed(1)} GiB`,
    );
  }
  assert.equal(answers.size, 1);
}

try {
  const course = new Map(Object.entries({ helpers, large })).get(process.argv[2] ?? '');
  if (course) await course();
  else {
    console.error('usage: npm run trial -- queries helpers|large');
    process.exitCode = 2;
  }
} finally {
  await Promise.all(started.map((node) => node.kill()));
  removeDirectory(directory);
}
