// Loaded into every thread of a node by `--import`, with `--expose-gc`. At SIGUSR2, each thread collects its garbage, and appends a line
// of JSON with what is left to the file `threads` in the node's folder.
import { appendFileSync } from 'node:fs';
import { Session } from 'node:inspector';
import { setTimeout as sleep } from 'node:timers/promises';
import { isWeakMap } from 'node:util/types';
import { getHeapStatistics, queryObjects } from 'node:v8';
import { isMainThread, workerData } from 'node:worker_threads';

const Timeout = setTimeout(() => {}).constructor;
const readingsCount = 8;
const readingGapMs = 500;

function allObjects() {
  const session = new Session();
  session.connect();
  // Within one thread, the inspector answers at once.
  const ask = (method, parameters) => {
    let answer;
    session.post(`Runtime.${method}`, parameters, (_, result) => (answer = result));
    return answer;
  };
  const { result } = ask('evaluate', { expression: 'Object.prototype' });
  const { objects } = ask('queryObjects', { prototypeObjectId: result.objectId });
  ask('callFunctionOn', {
    objectId: objects.objectId,
    functionDeclaration: 'function () { globalThis.probed = this; }',
  });
  session.disconnect();
  const { probed } = globalThis;
  delete globalThis.probed;
  return probed;
}

const isCache = (object) => Object.getOwnPropertyDescriptor(object, Symbol.toStringTag)?.value === 'LRUCache';

/** Returns a function that reads the size of the live heap. */
function heapMeter() {
  const objects = allObjects();
  const caches = objects.filter(isCache);
  const weakMaps = objects.filter(isWeakMap);
  return () => {
    // They fill with the series of the targets that have gone, but only up to their bounds, so they are no leak.
    for (const cache of caches) cache.clear();
    globalThis.gc();
    // A table keeps its size when its keys are collected, and shrinks only at a delete. Entries that are alive still count.
    for (const map of weakMaps) map.set(caches, 0).delete(caches);
    globalThis.gc();
    return getHeapStatistics().used_heap_size;
  };
}

async function report(file) {
  // Node lists only timers that keep the process alive, and those of a node do not.
  const timersCount = queryObjects(Timeout, { format: 'summary' }).filter((text) =>
    text.includes('_destroyed: false'),
  ).length;
  const readHeap = heapMeter();
  // A query that is under way holds the series of five minutes, which are megabytes. A leak is in every reading.
  let heapBytes = Infinity;
  for (let count = 0; count < readingsCount; count++) {
    await sleep(readingGapMs);
    heapBytes = Math.min(heapBytes, readHeap());
  }
  const role = isMainThread ? 'main' : workerData.role;
  appendFileSync(file, `${JSON.stringify({ role, heapBytes, timersCount })}\n`);
}

const channel = new BroadcastChannel('leak-probe');
channel.onmessage = ({ data: file }) => report(file);
channel.unref();
if (isMainThread) {
  process.on('SIGUSR2', () => {
    const file = `${process.argv[process.argv.indexOf('--data-directory') + 1]}/../threads`;
    channel.postMessage(file);
    void report(file);
  });
}
