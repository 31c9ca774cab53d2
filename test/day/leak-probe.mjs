// Loaded into every thread of a node by `--import`. At SIGUSR2, each thread collects its garbage, and appends a line of JSON with what is
// left to the file `threads` in the node's folder.
import { appendFileSync } from 'node:fs';
import { Session } from 'node:inspector';
import { getHeapStatistics, queryObjects } from 'node:v8';
import { isMainThread, workerData } from 'node:worker_threads';

const Timeout = setTimeout(() => {}).constructor;

/** They fill with the series of the targets that have gone, but only up to their bounds, so they are no leak. */
function emptyCaches() {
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
  function empty() {
    for (const each of this)
      if (Object.getOwnPropertyDescriptor(each, Symbol.toStringTag)?.value === 'LRUCache') each.clear();
  }
  const { exceptionDetails } = ask('callFunctionOn', {
    objectId: objects.objectId,
    functionDeclaration: String(empty),
  });
  if (exceptionDetails) throw new Error(exceptionDetails.exception.description);
  session.disconnect();
}

function report(file) {
  emptyCaches();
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
