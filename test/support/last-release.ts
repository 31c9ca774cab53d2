// Earlier releases as programs beside this one. They are taken from this repository's own history, so that
// they can run in one cluster with the checkout, and on its directories.
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { programOf, repositoryRoot } from './servers.ts';

/** Commits, because a clone may lack the tags. Each release adds a line, and removes what no test needs (docs/releasing.md). */
const releaseCommits = {
  /** Only its chart and its Debian scripts are used, because what they have installed stays. */
  '0.3.0': '2d8c8a4657ac1af05de485bd1d1a3a7a3119b3d7',
  /** The last release that always united all copies of a pair, which makes it an oracle. Calls itself 0.8.0-dev. */
  '0.8.0': '79a47eb768e21e116c8d1fd1d9bbde66aec0f9f7',
  /** The newest release below the floor. Calls itself 0.9.0-dev. */
  '0.9.0': '463a114bc20674e0bc02b180ee21407068f10dc3',
  /** Calls itself 0.10.0-dev. */
  '0.10.0': '7af2aa1bc7236cb2e8a689dfc6e1f37c1803fd64',
} as const;

export type ReleaseVersion = keyof typeof releaseCommits;

export const lastReleaseVersion: ReleaseVersion = '0.10.0';

function run(command: string, commandArguments: readonly string[], cwd: string, input?: Uint8Array): Buffer {
  const options = { cwd, maxBuffer: 1 << 30, ...(input ? { input } : {}) };
  const { status, stdout, stderr, error } = spawnSync(command, commandArguments, options);
  if (status === 0) return stdout;
  throw new Error(`${command} ${commandArguments.join(' ')}: ${error?.message ?? stderr.toString().trim()}`);
}

/** Writes the files of a release into `directory`: those below `paths`, or all. Throws if the history is missing. */
export function unpackRelease(version: ReleaseVersion, directory: string, ...paths: string[]): void {
  const commit = releaseCommits[version];
  let archive: Buffer;
  try {
    archive = run('git', ['archive', '--format=tar', commit, ...paths], repositoryRoot);
  } catch (cause) {
    const remedy = 'clone the repository with its history, or complete it by `git fetch --unshallow`';
    throw new Error(`release ${version}, commit ${commit}, is not in this repository: ${remedy}`, { cause });
  }
  run('tar', ['-x', '-f', '-'], directory, archive);
}

export const fileOfRelease = (version: ReleaseVersion, path: string): string =>
  run('git', ['show', `${releaseCommits[version]}:${path}`], repositoryRoot).toString();

/** A release does not know KERNEL_CACHE, but takes kernels that are newer than its sources. */
function buildKernels(version: ReleaseVersion, directory: string, node: string): void {
  const cache = process.env['KERNEL_CACHE'];
  const cached = cache && join(cache, `release-${version}`);
  const built = join(directory, 'build', 'kernels');
  if (cached && existsSync(cached)) cpSync(cached, built, { recursive: true });
  run(node, ['scripts/build-kernels.mjs'], directory);
  if (!cached || existsSync(cached)) return;
  cpSync(built, `${cached}.${process.pid}`, { recursive: true });
  renameSync(`${cached}.${process.pid}`, cached);
}

/**
 * The directory of a release, ready to run with the Node and the packages of its own lock file. The first call makes it below `build/`.
 * If the history is missing, it throws and says what to do.
 */
export function release(version: ReleaseVersion): string {
  const directory = join(repositoryRoot, 'build', `release-${releaseCommits[version].slice(0, 12)}`);
  if (existsSync(directory)) return directory;
  mkdirSync(join(repositoryRoot, 'build'), { recursive: true });
  const unfinished = mkdtempSync(`${directory}-`);
  unpackRelease(version, unfinished);
  run('npm', ['ci', `--prefix=${unfinished}`, '--omit=dev', '--ignore-scripts', '--prefer-offline'], unfinished);
  const [node] = programOf(unfinished);
  buildKernels(version, unfinished, node);
  // Otherwise nodes that start at the same time would all build it.
  for (const script of ['scripts/build-interface.mjs', 'scripts/build-program.mjs']) {
    if (existsSync(join(unfinished, script))) run(node, [script], unfinished);
  }
  try {
    renameSync(unfinished, directory);
  } catch (error) {
    // Another test may have made it in the meantime.
    if (!existsSync(directory)) throw error;
    rmSync(unfinished, { recursive: true });
  }
  return directory;
}
