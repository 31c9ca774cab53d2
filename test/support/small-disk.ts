// A real node whose data directory is a small disk of its own, in a mount namespace.
import { spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { LaunchOptions } from './processes.ts';

export const withoutMounts =
  spawnSync('unshare', ['-rm', 'true']).status !== 0 && 'SKIPPED, NOT PROVED: unshare cannot make a mount namespace';

/** `directory`: the one that `launch` was made for. Other processes see the disk only below `/proc/PID/root`. */
export function onSmallDisk(launch: LaunchOptions, directory: string, sizeBytes: number): LaunchOptions {
  const data = join(directory, 'data');
  mkdirSync(data);
  const mounting = `mount -t tmpfs -o size=${sizeBytes} tmpfs '${data}' && exec "$@"`;
  const commandArguments = ['-rm', 'sh', '-c', mounting, 'sh', launch.command, ...launch.commandArguments];
  return { ...launch, command: 'unshare', commandArguments };
}
