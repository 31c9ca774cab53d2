// Gives back the memory that a thread needed only to load its code: 4 MB a worker, and more on main. V8 would keep it until the heap
// is full, which never happens on an idle node.
import { getHeapStatistics } from 'node:v8';
import { mib } from '../base/index.ts';

const lookMs = 500;
/** A thread that has worked for less than this fraction of `lookMs` is idle. */
const idleFractionMax = 0.05;
/** A larger heap belongs to a thread with work. It collects by itself, and would pause for longer than some 20 ms. */
const heapBytesMax = 32 * mib;

/** Collects once, when the calling thread is idle for the first time. Does not keep the thread alive. */
export function collectStartGarbage(): void {
  if (!process.features.inspector) return;
  const before = performance.eventLoopUtilization();
  const look = (): void => {
    if (getHeapStatistics().used_heap_size > heapBytesMax) return;
    if (performance.eventLoopUtilization(before).utilization > idleFractionMax) collectStartGarbage();
    else collect();
  };
  setTimeout(look, lookMs).unref();
}

/** The session is within this thread, and opens no port. The other way, V8's flag `--expose-gc`, would change the whole process. */
function collect(): void {
  const session = new (process.getBuiltinModule('node:inspector').Session)();
  session.connect();
  // Not within the callback, where V8 still uses the session.
  session.post('HeapProfiler.collectGarbage', () => void setImmediate(() => session.disconnect()));
}
