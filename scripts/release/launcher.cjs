// The script inside the executable: unpacks the program's files, and runs them. Threads load their code from files when they start, so
// each build has a folder of its own, and a node keeps running its version when the executable is replaced.
//
// Every start compares the files with those that it carries, and replaces one that differs by a rename. So a start that was interrupted
// or a cache that was half cleaned does no harm, and several processes may start at once.
const { randomUUID } = require('node:crypto');
const fs = require('node:fs');
const { createRequire } = require('node:module');
const { homedir, tmpdir } = require('node:os');
const { basename, dirname, join, resolve } = require('node:path');
const { getAsset, getAssetKeys, getRawAsset } = require('node:sea');
const { parseArgs } = require('node:util');

const userId = process.geteuid();
const sticky = 0o1000;
const writableByOthers = 0o022;

function dataDirectory() {
  const { values } = parseArgs({ options: { 'data-directory': { type: 'string' } }, strict: false });
  const given = values['data-directory'];
  return typeof given === 'string' ? given : process.env.TIMBALA_DATA_DIRECTORY;
}

/** The best first. Functions, because `homedir` throws for a user that the system does not know. */
const places = [
  () => join(process.env.XDG_CACHE_HOME || join(homedir(), '.cache'), 'timbala'),
  // A node must not depend on temporary files: the system removes them after some days.
  () => (dataDirectory() ? join(dataDirectory(), 'program') : join(tmpdir(), `timbala-${userId}`)),
];

/** Makes the folder, and returns its real path. Throws if another user could replace it, or a folder above it, with code of their own. */
function trustedFolder(path) {
  if (path === '/') return path;
  const parent = trustedFolder(dirname(path));
  const folder = join(parent, basename(path));
  if (!fs.existsSync(folder)) fs.mkdirSync(folder, { recursive: true, mode: 0o755 });
  const status = fs.lstatSync(folder);
  // In a user namespace, root may have another number.
  const isOwnerTrusted = [userId, 0, fs.statSync('/').uid].includes(status.uid);
  if (isOwnerTrusted && status.isSymbolicLink()) return trustedFolder(fs.realpathSync(folder));
  if (isOwnerTrusted && (status.mode & sticky || !(status.mode & writableByOthers))) return folder;
  throw new Error(`another user can write to ${folder}`);
}

function unpack(folder) {
  // From here on, the modes of single files do not matter.
  fs.chmodSync(folder, 0o700);
  for (const key of getAssetKeys().filter((each) => each.startsWith('/'))) {
    const file = join(folder, key);
    const content = Buffer.from(getRawAsset(key));
    if (fs.existsSync(file) && fs.readFileSync(file).equals(content)) continue;
    fs.mkdirSync(dirname(file), { recursive: true });
    // Not beside the file: a node that starts at this moment lists whole folders.
    const unfinished = join(folder, `unfinished-${randomUUID()}`);
    try {
      fs.writeFileSync(unfinished, content);
      fs.renameSync(unfinished, file);
    } finally {
      fs.rmSync(unfinished, { force: true });
    }
  }
}

function unpackedProgram() {
  const reasons = [];
  for (const place of places) {
    try {
      const folder = trustedFolder(resolve(place(), getAsset('build', 'utf8')));
      unpack(folder);
      return folder;
    } catch (error) {
      reasons.push(error.message);
    }
  }
  const remedy = 'Set XDG_CACHE_HOME to a directory that only this user can write to';
  console.error(`PROGRAM_NOT_UNPACKED: the executable has no place for its files: ${reasons.join('; ')}. ${remedy}`);
  process.exit(1);
}

// Until the program has loaded and decides what SIGHUP means (src/cli/main.ts).
process.on('SIGHUP', () => {});
// A node starts its helper processes as it would with a plain Node: with the path of their module (src/node/helpers/helpers.ts).
const isHelper = process.send !== undefined && process.argv[2]?.endsWith('/helper.js');
const entry = isHelper ? process.argv[2] : join(unpackedProgram(), 'start.cjs');
createRequire(entry)(entry);
