// What a process costs, read from the operating system (Linux /proc), and what a directory holds: for benchmarks and for
// tests that watch real processes. Figures are of the whole process tree, so that a server is charged for its children.
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';

/** USER_HZ, the unit of CPU times in /proc; the kernel's interface fixes it at 100 on every architecture we run on. */
const ticksPerSecond = 100;
const fieldsBeforeState = 2;

export interface MemoryUsage {
  readonly residentBytes: number;
  /** The highest resident size so far, from the start of each process or its last `resetPeak`. */
  readonly peakBytes: number;
}

/** Processes come and go between two reads: one that is gone counts as nothing. */
function readOrEmpty(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return '';
  }
}

function threadIds(pid: number): string[] {
  try {
    return readdirSync(`/proc/${pid}/task`);
  } catch {
    return [];
  }
}

/** `pid` and all its descendants. A child belongs to the thread that started it, which need not be the first one. */
export function processTree(pid: number): number[] {
  const threads = threadIds(pid);
  if (threads.length === 0) return [];
  const children = threads.flatMap((thread) =>
    readOrEmpty(`/proc/${pid}/task/${thread}/children`).trim().split(' ').filter(Boolean).map(Number),
  );
  return [pid, ...children.flatMap(processTree)];
}

/**
 * CPU time of the tree so far, user and system, in seconds. A process's own figures include its threads, also those that
 * have ended; children that have ended and were waited for are counted in their parent's.
 */
export function cpuSeconds(pid: number): number {
  let ticks = 0;
  for (const process of processTree(pid)) ticks += ticksOf(readOrEmpty(`/proc/${process}/stat`), [14, 15, 16, 17]);
  return ticks / ticksPerSecond;
}

/**
 * Begins to measure the CPU time of the tree, in ms. The scheduler counts nanoseconds, so this suits single requests, which `cpuSeconds`
 * does not. It misses threads that end meanwhile. `isCounted` gets the name of each thread.
 */
export function cpuMeter(pid: number, isCounted?: (thread: string) => boolean): () => number {
  const tasks = (): string[] =>
    processTree(pid)
      .flatMap((process) => threadIds(process).map((thread) => `/proc/${process}/task/${thread}`))
      .filter((task) => isCounted?.(readOrEmpty(`${task}/comm`).trim()) ?? true);
  const usedMsOf = (task: string): number => Number(readOrEmpty(`${task}/schedstat`).split(' ')[0]) / 1e6;
  const before = new Map(tasks().map((task) => [task, usedMsOf(task)]));
  return () => tasks().reduce((sum, task) => sum + Math.max(0, usedMsOf(task) - (before.get(task) ?? 0)), 0);
}

function ticksOf(stat: string, numbers: readonly number[]): number {
  // The command's name stands in parentheses and may hold anything; fields are counted from behind it.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return numbers.reduce((sum, number) => sum + Number(fields[number - 1 - fieldsBeforeState] ?? 0), 0);
}

export interface ThreadUsage {
  /** `main` for the first thread. Workers have the names of their roles. */
  readonly name: string;
  readonly cpuSeconds: number;
}

/** The threads that a process has now, by their ids. */
export function threadsOf(pid: number): Map<string, ThreadUsage> {
  const threads = new Map<string, ThreadUsage>();
  for (const id of threadIds(pid)) {
    const stat = readOrEmpty(`/proc/${pid}/task/${id}/stat`);
    const name = Number(id) === pid ? 'main' : stat.slice(stat.indexOf('(') + 1, stat.lastIndexOf(')'));
    if (stat) threads.set(id, { name, cpuSeconds: ticksOf(stat, [14, 15]) / ticksPerSecond });
  }
  return threads;
}

/** Threads that end take their time with them, so they are looked at this often. */
const lookMs = 100;

/** What each thread of a process uses while `work` runs, by their ids. */
export async function usageDuring(pid: number, work: () => Promise<unknown>): Promise<Map<string, ThreadUsage>> {
  const before = threadsOf(pid);
  const usage = new Map<string, ThreadUsage>();
  const look = (): void => {
    for (const [id, thread] of threadsOf(pid))
      usage.set(id, { ...thread, cpuSeconds: thread.cpuSeconds - (before.get(id)?.cpuSeconds ?? 0) });
  };
  const timer = setInterval(look, lookMs);
  await work().finally(() => clearInterval(timer));
  look();
  return usage;
}

/** What a process has sent to the disk so far. */
export function writtenBytes(pid: number): number {
  return Number(/^write_bytes: (\d+)$/m.exec(readOrEmpty(`/proc/${pid}/io`))?.[1]);
}

function statusBytes(status: string, name: string): number {
  const match = new RegExp(`^${name}:\\s+(\\d+) kB$`, 'm').exec(status);
  return match ? Number(match[1]) * 1024 : 0;
}

export function memoryUsage(pid: number): MemoryUsage {
  let residentBytes = 0;
  let peakBytes = 0;
  for (const process of processTree(pid)) {
    const status = readOrEmpty(`/proc/${process}/status`);
    residentBytes += statusBytes(status, 'VmRSS');
    peakBytes += statusBytes(status, 'VmHWM');
  }
  return { residentBytes, peakBytes };
}

/**
 * Memory that a container counts in any case: anonymous and shared, of the whole tree. Pages of files are left out, since the
 * system takes those back when it needs them.
 */
export function chargedBytes(pid: number): number {
  return processTree(pid).reduce((total, process) => {
    const status = readOrEmpty(`/proc/${process}/status`);
    return total + statusBytes(status, 'RssAnon') + statusBytes(status, 'RssShmem');
  }, 0);
}

/** Sum of the sizes of the files below `directory` whose path (relative to it) `accept` holds; files may vanish meanwhile. */
export function directoryBytes(directory: string, accept: (path: string) => boolean = () => true): number {
  let total = 0;
  for (const entry of readdirSync(directory, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue;
    const file = join(entry.parentPath, entry.name);
    if (!accept(file.slice(directory.length + 1))) continue;
    total += statSync(file, { throwIfNoEntry: false })?.size ?? 0;
  }
  return total;
}
