// Keeps the bundle that a checkout runs up to date: build/program-<stamp>/, where the stamp stands for the state of the sources.
// A finished directory never changes. So nodes may start at the same moment, and a running node, which loads code whenever it starts
// a thread, keeps its own version when the checkout is updated. Runs from npm's `prepare` and from the launchers.
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { root } from './runtime.mjs';

const output = join(root, 'build');
const bundler = join('scripts', 'bundle.mjs');
/** Earlier bundles stay for the nodes that still run them. */
const keptCount = 8;

function stampOfSources() {
  const sources = readdirSync(join(root, 'src'), { recursive: true })
    .filter((path) => /(?<!\.test)\.ts$/.test(path))
    .map((path) => join('src', path));
  const hash = createHash('sha256');
  // npm writes the second file whenever it changes the installed packages.
  for (const path of [bundler, join('node_modules', '.package-lock.json'), ...sources.sort()]) {
    const file = statSync(join(root, path), { throwIfNoEntry: false });
    hash.update(`${path} ${file?.size} ${file?.mtimeMs}\n`);
  }
  return hash.digest('hex').slice(0, 12);
}

function build(directory) {
  mkdirSync(output, { recursive: true });
  const unfinished = mkdtempSync(join(output, 'unfinished-'));
  try {
    console.error('Building the program in build/ from src/');
    // In a process of its own: a node would keep the bundler in its memory.
    const { status, stderr } = spawnSync(process.execPath, [join(root, bundler), unfinished], { encoding: 'utf8' });
    if (status !== 0) throw new Error(stderr?.trim() || `the bundler exited with ${status}`);
    // Made for this user alone; the node may run under another one.
    chmodSync(unfinished, 0o755);
    renameSync(unfinished, directory);
  } finally {
    rmSync(unfinished, { recursive: true, force: true });
  }
}

function removeOldest() {
  const changedMs = (path) => statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const newestFirst = readdirSync(output)
    .filter((name) => name.startsWith('program-'))
    .map((name) => join(output, name))
    .sort((a, b) => changedMs(b) - changedMs(a));
  for (const directory of newestFirst.slice(keptCount)) rmSync(directory, { recursive: true, force: true });
}

/** Returns the directory of the bundle. Where it can't be built, stderr says why, and the result is undefined. A missing package ends the process. */
export function buildProgram() {
  const directory = join(output, `program-${stampOfSources()}`);
  if (existsSync(directory)) return directory;
  try {
    build(directory);
    removeOldest();
  } catch (error) {
    // Another process may have been faster.
    if (existsSync(directory)) return directory;
    // The sources would not run either, and end with a stack trace.
    const [, lacking] = /Could not resolve "([^.][^"]*)"/.exec(error.message) ?? [];
    if (lacking) {
      console.error(
        `PACKAGE_MISSING: this checkout needs the package ${lacking}, which is not installed; run \`npm ci\``,
      );
      process.exit(1);
    }
    const remedy = 'Timbala runs its sources, which takes more memory; run `npm ci` as a user who may write to build/';
    console.error(`PROGRAM_NOT_BUILT: ${error.message}. ${remedy}`);
    return undefined;
  }
  return directory;
}

if (process.argv[1] && import.meta.url === pathToFileURL(process.argv[1]).href) buildProgram();
