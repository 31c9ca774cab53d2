// Starts V8's samplers of CPU time and of allocations in one thread, and turns what they return into trees of calls.
//
// A worker samples its allocations itself, through the inspector, which stops the sampler however the thread ends. With
// `startHeapProfile`, a worker that ends during the profile can abort the whole process.
import { once } from 'node:events';
import { Session } from 'node:inspector/promises';
import v8 from 'node:v8';
import { MessageChannel, type MessagePort, type Worker } from 'node:worker_threads';
import type { ProfileCall, ProfileKind } from '../ports/index.ts';

interface CallFrame {
  readonly functionName: string;
  readonly url: string;
  /** From 0. */
  readonly lineNumber: number;
}

interface CpuProfile {
  /** The first is the root. */
  readonly nodes: readonly { readonly id: number; readonly callFrame: CallFrame; readonly children?: number[] }[];
  readonly samples: readonly number[];
  /** Microseconds before each sample. */
  readonly timeDeltas: readonly number[];
}

interface HeapNode {
  readonly callFrame: CallFrame;
  readonly selfSize: number;
  readonly children: readonly HeapNode[];
}

/** Stops the sampler. */
export type StopSampler = () => Promise<readonly ProfileCall[]>;

/** `worker`: undefined for the calling thread. Rejects if the worker does not run. */
export async function startSampler(kind: ProfileKind, worker: Worker | undefined): Promise<StopSampler> {
  if (kind === 'cpu') {
    const handle = worker ? await worker.startCpuProfile() : v8.startCpuProfile();
    return async () => cpuCalls(JSON.parse(await handle.stop()) as CpuProfile);
  }
  if (!worker) return await startHeapSampler();
  const { port1: port, port2: workerEnd } = new MessageChannel();
  worker.postMessage(workerEnd, [workerEnd]);
  return async () => {
    port.postMessage('stop');
    const [calls] = (await once(port, 'message')) as [ProfileCall[]];
    port.close();
    return calls;
  };
}

/** In a worker that has got the `port` of a heap profile. */
export async function serveHeapSampler(port: MessagePort): Promise<void> {
  const stop = await startHeapSampler();
  await once(port, 'message');
  port.postMessage(await stop());
}

async function startHeapSampler(): Promise<StopSampler> {
  // The session is within this thread, and opens no port.
  const session = new Session();
  session.connect();
  await session.post('HeapProfiler.startSampling');
  return async () => {
    const { profile } = await session.post('HeapProfiler.stopSampling');
    // Not within the answer, where V8 still uses the session.
    setImmediate(() => session.disconnect());
    return heapCall(profile.head).calls;
  };
}

function callOf({ functionName, url, lineNumber }: CallFrame, amount: number, calls: ProfileCall[]): ProfileCall {
  // V8 names a regular expression by its pattern, which may be made of a user's text.
  const name = functionName.startsWith('RegExp:') ? '(regular expression)' : functionName || '(anonymous)';
  return { name, file: url.replace(/^file:\/\//, ''), line: Math.max(0, lineNumber + 1), amount, calls };
}

const heapCall = ({ callFrame, selfSize, children }: HeapNode): ProfileCall =>
  callOf(callFrame, selfSize, children.map(heapCall));

function cpuCalls({ nodes, samples, timeDeltas }: CpuProfile): readonly ProfileCall[] {
  const spentNs = new Map<number, number>();
  for (const [index, id] of samples.entries()) {
    spentNs.set(id, (spentNs.get(id) ?? 0) + 1000 * Math.max(0, timeDeltas[index] ?? 0));
  }
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const callsOf = (ids: readonly number[] = []): ProfileCall[] =>
    ids.flatMap((id) => {
      const node = byId.get(id);
      if (!node || node.callFrame.functionName === '(idle)') return [];
      return callOf(node.callFrame, spentNs.get(id) ?? 0, callsOf(node.children));
    });
  return callsOf(nodes[0]?.children);
}
