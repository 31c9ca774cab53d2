// Loaded into every thread of a node by `--import`. At SIGUSR2, each thread collects its garbage, and appends a line of JSON with what is
// left to the file `threads` in the node's folder.
import { appendFileSync } from 'node:fs';
import { getHeapStatistics, queryObjects } from 'node:v8';
import { isMainThread, workerData } from 'node:worker_threads';

const Timeout = setTimeout(() => {}).constructor;

function report(file) {
  // Node lists only timers that keep the process alive, and those of a node do not. This call also collects.
  const timersCount = queryObjects(Timeout, { format: 'summary' }).filter((text) =>
    text.includes('_destroyed: false'),
  ).length;
  const role = isMainThread ? 'main' : workerData.role;
  appendFileSync(file, `${JSON.stringify({ role, heapBytes: getHeapStatistics().used_heap_size, timersCount })}\n`);
}

const channel = new BroadcastChannel('leak-probe');
channel.onmessage = ({ data: file }) => report(file);
channel.unref();
if (isMainThread) {
  process.on('SIGUSR2', () => {
    const file = `${process.argv[process.argv.indexOf('--data-directory') + 1]}/../threads`;
    channel.postMessage(file);
    report(file);
  });
}
