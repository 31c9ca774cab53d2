// Keeps the trial of capacity within its machine: checks what it needs before it begins, and ends it before memory or disk run out.
import { readFileSync, statfsSync } from 'node:fs';
import { gib, kib, secondMs } from '../../src/base/index.ts';
import type { LocalNode } from '../support/local-cluster.ts';
import { directoryBytes } from '../support/usage.ts';

const memoryBytesMax = 20 * gib;
const freeDiskBytesMin = 2 * gib;
const lookMs = secondMs;

/** What runs of the trial have used, with a margin. */
const needs = { baseBytes: gib, memoryPerSeries: 560, diskPerSample: 9 };

export const inGib = (bytes: number): string => `${(bytes / gib).toFixed(1)} GiB`;

function freeDiskBytes(directory: string): number {
  const { bavail, bsize } = statfsSync(directory);
  return bavail * bsize;
}

const availableBytes = (): number =>
  Math.min(
    process.availableMemory(),
    kib * Number(/^MemAvailable: +(\d+)/m.exec(readFileSync('/proc/meminfo', 'utf8'))?.[1]),
  );

/** What the machine lacks for this load; undefined if it has enough. */
export function lackFor(directory: string, seriesCount: number, scrapesCount: number): string | undefined {
  const memoryBytes = needs.baseBytes + needs.memoryPerSeries * seriesCount;
  const memoryBytesAtHand = Math.min(memoryBytesMax, availableBytes());
  if (memoryBytes > memoryBytesAtHand)
    return `it needs ${inGib(memoryBytes)} of memory, and may use ${inGib(memoryBytesAtHand)}; set a lower --scale`;
  const diskBytes = freeDiskBytesMin + needs.diskPerSample * seriesCount * scrapesCount;
  if (diskBytes > freeDiskBytes(directory))
    return `it needs ${inGib(diskBytes)} in ${directory}, which has ${inGib(freeDiskBytes(directory))}; set TMPDIR, or a lower --scale`;
  return undefined;
}

/** Notes the highest use of memory and disk, and kills the node when it comes near a limit. */
export class Guard {
  peak = { memoryBytes: 0, diskBytes: 0 };
  /** Why the node was killed. */
  reason: string | undefined;
  readonly #node: LocalNode;
  readonly #timer = setInterval(() => this.look(), lookMs).unref();

  constructor(node: LocalNode) {
    this.#node = node;
  }

  look(): void {
    const node = this.#node;
    if (!node.isRunning) return;
    const { residentBytes, peakBytes } = node.process.memory();
    this.peak = {
      memoryBytes: Math.max(this.peak.memoryBytes, peakBytes),
      diskBytes: Math.max(this.peak.diskBytes, diskBytesOf(node.directory)),
    };
    if (residentBytes > memoryBytesMax) this.reason = `the member took more than ${inGib(memoryBytesMax)} of memory`;
    if (freeDiskBytes(node.directory) < freeDiskBytesMin) this.reason = 'the disk is nearly full';
    if (this.reason !== undefined) void node.kill();
  }

  stop(): void {
    clearInterval(this.#timer);
  }
}

/** 0 if a merge removes a directory during the count. */
function diskBytesOf(directory: string): number {
  try {
    return directoryBytes(directory);
  } catch {
    return 0;
  }
}
