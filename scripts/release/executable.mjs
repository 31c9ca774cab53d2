// The single executable: Node, with launcher.cjs and the program's files injected. It has no snapshot and no compiled code, so any
// machine can make it for any processor.
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { pinnedNode, root } from '../runtime.mjs';
import { npmPack, readJson, run } from './tools.mjs';

/** The assets are the program's files, each with a slash before its path, and `build`, a name for exactly these files. */
export function listAssets(program, { version, scratch }) {
  const files = readdirSync(program, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name));
  const assets = Object.fromEntries(files.sort().map((file) => [`/${relative(program, file)}`, file]));
  const hash = createHash('sha256');
  for (const [key, file] of Object.entries(assets)) hash.update(`${key}\0`).update(readFileSync(file));
  const build = join(scratch, 'build');
  writeFileSync(build, `${version}-${hash.digest('hex').slice(0, 12)}`);
  return { ...assets, build };
}

/** `npm ci` installs only this machine's Node. That of another processor is fetched, and must be the one in the lock file. */
function nodeFor(processor, scratch) {
  if (processor === process.arch) return pinnedNode();
  const name = `node-linux-${processor}`;
  const { version, integrity } = readJson(root, 'package-lock.json').packages[`node_modules/${name}`];
  if (`v${version}` !== run(pinnedNode(), ['--version'])) {
    throw new Error(`RELEASE_NODE: ${name} is ${version}, unlike this machine's Node; lock both to one version`);
  }
  const packed = npmPack(scratch, `${name}@${version}`);
  if (packed.integrity !== integrity) {
    throw new Error(`RELEASE_NODE: ${name} ${version} lacks the checksum of package-lock.json; check npm's registry`);
  }
  run('tar', ['--extract', `--file=${packed.filename}`, 'package/bin/node'], { cwd: scratch });
  return join(scratch, 'package', 'bin', 'node');
}

/** `processor`: as `process.arch` names it. */
export function makeExecutable(output, processor, assets, { scratch }) {
  const executable = nodeFor(processor, scratch);
  // The path of `main` stays in the executable, so it is relative.
  const settings = { main: 'launcher.cjs', executable, output, assets, disableExperimentalSEAWarning: true };
  const config = join(scratch, 'sea.json');
  writeFileSync(config, JSON.stringify(settings));
  run(pinnedNode(), ['--build-sea', config], { cwd: import.meta.dirname });
}
