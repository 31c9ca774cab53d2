// One head in two threads: a worker reads while this thread registers, appends and grows the memory.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';
import { encodeLabels, Labels } from '../model/index.ts';
import { outlineBytesMax } from './head-kernel.ts';
import { HeadReader } from './head-reader.ts';
import { Head } from './head.ts';
import { loadTestModule } from '../../test/fixtures/wasm/modules.ts';

const module = loadTestModule('head');

function createHead(): Head {
  return Head.create(module, { bytesMax: 256 * 1024 * 1024 });
}

function register(head: Head, i: number): number {
  const fingerprint = new Uint8Array(16);
  new DataView(fingerprint.buffer).setUint32(8, i * 7_777_777, true);
  return head.register(encodeLabels(Labels.of({ __name__: `metric_${i % 3}`, instance: `host-${i}` })), fingerprint);
}

/**
 * Runs `body` repeatedly in a worker until `work` has finished here. `body` can use `reader`, `look` (the number of
 * earlier runs), `frame` and `problem(text)`. Returns the number of runs and the reported problems.
 */
async function withReader(
  head: Head,
  body: string,
  work: () => void,
  frame?: Uint8Array,
): Promise<{ looks: number; problems: string[] }> {
  const stop = new Int32Array(new SharedArrayBuffer(4));
  const source = `
    import { workerData, parentPort } from 'node:worker_threads';
    const { HeadReader } = await import(workerData.readerUrl);
    const { SampleBuffer } = await import(workerData.modelUrl);
    const reader = HeadReader.attach(workerData.module, workerData.memory);
    const encode = (text) => new TextEncoder().encode(text);
    const problems = [];
    const problem = (text) => problems.push(text);
    const buffer = new SampleBuffer();
    const frame = workerData.frame && reader.openFrame(workerData.frame);
    parentPort.postMessage('ready');
    let look = 0;
    for (; (Atomics.load(workerData.stop, 0) === 0 || look < 100) && problems.length < 5; look++) { ${body} }
    parentPort.postMessage({ looks: look, problems });
  `;
  const worker = new Worker(new URL(`data:text/javascript,${encodeURIComponent(source)}`), {
    workerData: {
      module,
      memory: head.memory,
      stop,
      frame,
      readerUrl: new URL('./head-reader.ts', import.meta.url).href,
      modelUrl: new URL('../model/index.ts', import.meta.url).href,
    },
  });
  const messages: unknown[] = [];
  const ended = new Promise<void>((resolve, reject) => {
    worker.on('error', reject);
    worker.on('exit', () => resolve());
  });
  await new Promise<void>((resolve) => {
    worker.on('message', (message) => {
      messages.push(message);
      resolve();
    });
  });
  work();
  Atomics.store(stop, 0, 1);
  await ended;
  return messages[1] as { looks: number; problems: string[] };
}

test('a reader sees a consistent registry while it grows', async () => {
  const head = createHead();
  const body = `
    const count = reader.stats().seriesCount;
    if (count === 0) continue;
    const i = Math.floor(count * ((look * 0.618) % 1));
    const pair = reader.findPair(encode('instance'), encode('host-' + i));
    if (pair === undefined) { problem('missing ' + i + ' of ' + count); continue; }
    const set = reader.refSet('empty');
    set.addPairs(Uint32Array.of(pair));
    const refs = set.refs();
    set.release();
    if (refs.length !== 1 || refs[0] !== i) problem('refs of ' + i + ': ' + refs);
    const metric = reader.refSet('empty');
    metric.addPairs(Uint32Array.of(reader.findPair(encode('__name__'), encode('metric_0'))));
    const found = metric.refs();
    metric.release();
    if (found.length < Math.ceil(count / 3)) problem(found.length + ' of metric_0 among ' + count);
    for (let k = 0; k < found.length; k += 1 + (found.length >> 3)) {
      if (found[k] !== k * 3) problem('at ' + k + ': ' + found[k]);
    }
    const text = Buffer.from(reader.labelBytes(i)).toString();
    if (!text.endsWith('host-' + i)) problem('labels of ' + i + ': ' + text);
  `;
  const { looks, problems } = await withReader(head, body, () => {
    for (let i = 0; i < 80_000; i++) assert.equal(register(head, i), i);
  });
  assert.deepEqual(problems, []);
  assert.ok(looks >= 100);
});

test('a frozen generation does not change while samples are appended to another one', async () => {
  const head = createHead();
  const seriesCount = 500;
  for (let i = 0; i < seriesCount; i++) register(head, i);
  const append = (slot: number, k: number): void => {
    const batch = head.stage(seriesCount, seriesCount);
    for (let i = 0; i < seriesCount; i++) {
      batch.refs[i] = i;
      batch.samplesEnd[i] = i + 1;
      // Every seventh sample is late.
      batch.timestampsMs[i] = BigInt(k * 1000 - (k % 7 === 3 ? 5500 : 0));
      batch.valueBits[i] = BigInt(i) * 0x1_0000_0001n + BigInt(k) * 0x123_4567_89abn;
    }
    head.append(slot);
  };
  const frozen = head.openGeneration();
  for (let k = 0; k < 300; k++) append(frozen, k);
  head.freezeGeneration(frozen);
  const body = `
    const ref = look % ${seriesCount};
    buffer.clear();
    const count = reader.readSeries(${frozen}, ref, -Infinity, Infinity, buffer);
    if (count !== 300) problem(count + ' samples of ' + ref);
    for (let i = 1; i < count; i++) if (buffer.timestampsMs[i] <= buffer.timestampsMs[i - 1]) problem('order in ' + ref);
    if (look % 50 === 0 && reader.sortedRefs(${frozen}).length !== ${seriesCount}) problem('sorted references');
  `;
  const { looks, problems } = await withReader(head, body, () => {
    for (let round = 0; round < 3; round++) {
      const slot = head.openGeneration();
      for (let k = 0; k < 400; k++) append(slot, k);
      head.freezeGeneration(slot);
      head.dropGeneration(slot);
    }
  });
  assert.deepEqual(problems, []);
  assert.ok(looks >= 100);
});

test('an active generation can be read up to its frame while the same chunks are written', async () => {
  const head = createHead();
  const seriesCount = 200;
  for (let i = 0; i < seriesCount; i++) register(head, i);
  const slot = head.openGeneration();
  const valueOf = (i: number, k: number): bigint => BigInt(i) * 0x1_0000_0001n + BigInt(k) * 0x123_4567_89abn;
  const append = (k: number): void => {
    const batch = head.stage(seriesCount, seriesCount);
    for (let i = 0; i < seriesCount; i++) {
      batch.refs[i] = i;
      batch.samplesEnd[i] = i + 1;
      // Every seventh sample is late.
      batch.timestampsMs[i] = BigInt(k * 1000 - (k % 7 === 3 ? 5500 : 0));
      batch.valueBits[i] = valueOf(i, k);
    }
    head.append(slot);
  };
  for (let k = 0; k < 100; k++) append(k);
  const frame = head.outlineSeries(
    slot,
    Uint32Array.from({ length: seriesCount }, (_, i) => i),
  );
  const body = `
    const ref = look % ${seriesCount};
    buffer.clear();
    const count = frame.read(ref, -Infinity, Infinity, buffer);
    if (count !== 100) problem(count + ' samples of ' + ref);
    const bits = new BigUint64Array(buffer.values.buffer);
    for (let i = 0; i < count; i++) {
      const timeMs = buffer.timestampsMs[i];
      const k = timeMs % 1000 === 0 ? timeMs / 1000 : (timeMs + 5500) / 1000;
      if (bits[i] !== BigInt(ref) * 0x1_0000_0001n + BigInt(k) * 0x123_4567_89abn) problem('value ' + k + ' of ' + ref);
    }
  `;
  const work = (): void => {
    for (let k = 100; k < 6000; k++) append(k);
  };
  const { looks, problems } = await withReader(head, body, work, frame);
  assert.deepEqual(problems, []);
  assert.ok(looks >= 100);
});

test('a late sample is found while older ones are sorted in before it', async () => {
  const head = createHead();
  const slot = head.openGeneration();
  const appendBackwards = (ref: number, newestMs: number, count: number): void => {
    const batch = head.stage(1, count);
    batch.refs[0] = ref;
    batch.samplesEnd[0] = count;
    for (let i = 0; i < count; i++) batch.timestampsMs[i] = BigInt(newestMs - i);
    head.append(slot);
  };
  const body = `
    const ref = reader.stats().seriesCount - 2;
    for (let i = 0; i < 20 && ref >= 0; i++) if (!reader.holds(${slot}, ref, 100, 100)) problem('missing in ' + ref);
  `;
  const { problems } = await withReader(head, body, () => {
    register(head, 0);
    for (let ref = 0; ref < 20_000; ref++) {
      // Four samples take the runs, and the fifth goes to the buffer. The next series tells the reader that it is there.
      appendBackwards(ref, 104, 5);
      register(head, ref + 1);
      appendBackwards(ref, 99, 40);
    }
  });
  assert.deepEqual(problems, []);
});

test('an outline stays within its size, whatever links and counts its reader finds', () => {
  const head = createHead();
  register(head, 0);
  const slot = head.openGeneration();
  // In falling order, four samples begin a run each, and the others go to the buffer.
  const lastsMs = [7_001_237, 7_001_236, 7_001_235, 7_001_234, 7_001_233, 7_001_232];
  for (const timeMs of lastsMs) {
    const batch = head.stage(1, 1);
    [batch.refs[0], batch.samplesEnd[0], batch.timestampsMs[0]] = [0, 1, BigInt(timeMs)];
    head.append(slot);
  }
  // The buffered samples follow the buffer's count and version, and the last run lies before the buffer (kernels/head/series.ts).
  const words = new Uint32Array(head.memory.buffer);
  const countAt = words.findIndex((word, at) => word === 2 && words[at + 2] === lastsMs.at(-1));
  const runWords = 12;
  const extraWords = 14;
  const lastRun = words.findLastIndex((word, at) => at < countAt && word === lastsMs[3]);
  assert.ok(countAt - runWords - lastRun >= extraWords);
  words[countAt] = 2 ** 20;
  words[lastRun + runWords] = 4 * lastRun;
  const frame = HeadReader.attach(module, head.memory).outlineSeries(slot, Uint32Array.of(0));
  assert.equal(frame.length, 16 + outlineBytesMax);
});
