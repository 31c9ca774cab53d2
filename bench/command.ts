// Runs a command of `timbala` as a process of its own, and measures all of it, with its start.
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { programOf } from '../test/support/servers.ts';
import { memoryUsage, processTree } from '../test/support/usage.ts';

const lookEveryMs = 20;

export interface CommandCost {
  /** User and system time. */
  readonly cpuSeconds: number;
  /** The peak of the resident set, as the kernel had recorded it at the last look. */
  readonly peakBytes: number;
}

/** Rejects if the command fails. */
export async function runCommand(checkout: string, words: readonly string[]): Promise<CommandCost> {
  const command = [...programOf(checkout), ...words];
  const running = promisify(execFile)('bash', ['-c', '"$@" >&2 && times', 'bash', ...command]);
  let peakBytes = 0;
  const timer = setInterval(() => {
    const [, pid] = processTree(running.child.pid ?? 0);
    if (pid !== undefined) peakBytes = Math.max(peakBytes, memoryUsage(pid).peakBytes);
  }, lookEveryMs);
  const { stdout } = await running.finally(() => clearInterval(timer));
  // The second line of `times` has the user and the system time of the shell's children.
  const times = [...(stdout.split('\n')[1] ?? '').matchAll(/(\d+)m([\d.]+)s/g)];
  const cpuSeconds = times.reduce((sum, [, minutes, seconds]) => sum + 60 * Number(minutes) + Number(seconds), 0);
  return { cpuSeconds, peakBytes };
}
