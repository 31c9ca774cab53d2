// What the steps of a release share: other programs, and archives.
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { root } from '../runtime.mjs';

export const readJson = (...path) => JSON.parse(readFileSync(join(...path), 'utf8'));

/** Returns what the program printed on stdout. Throws RELEASE_STEP_FAILED. */
export function run(command, words, options = {}) {
  const { status, stdout, stderr, error } = spawnSync(command, words, { cwd: root, encoding: 'utf8', ...options });
  if (status === 0) return stdout.trim();
  const reason = error?.code === 'ENOENT' ? `${command} is not on the PATH; install it` : (error?.message ?? stderr);
  throw new Error(`RELEASE_STEP_FAILED: ${command} ${words.join(' ')}: ${reason}`);
}

/** `npm pack` of this repository, or of a package of the registry. Returns npm's `filename` and `integrity`. */
export function npmPack(destination, ...specifiers) {
  const [packed] = JSON.parse(run('npm', ['pack', '--json', `--pack-destination=${destination}`, ...specifiers]));
  return packed;
}

/** Packs a folder, under its own name. The archive keeps no owners, and its only time is SOURCE_DATE_EPOCH. */
export function packFolder(folder, file, { isTrial }) {
  run('tar', [
    '--create',
    `--file=${file}`,
    `--use-compress-program=gzip --no-name -${isTrial ? 1 : 6}`,
    '--sort=name',
    `--mtime=@${process.env.SOURCE_DATE_EPOCH}`,
    '--owner=root:0',
    '--group=root:0',
    '--mode=go=u-w',
    `--directory=${dirname(folder)}`,
    basename(folder),
  ]);
}
