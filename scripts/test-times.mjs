// The CPU time of each test file, with that of the processes that it has waited for. The file's process leaves it in a folder for
// the reporter.
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

const variable = 'TEST_TIMES_FOLDER';
const noteOf = (path) => join(process.env[variable] ?? '', encodeURIComponent(resolve(path)));

/** In the runner, before it starts the files. Only Linux tells the time. */
export function collectCpuTimes() {
  if (!existsSync('/proc/self/stat')) return;
  const folder = (process.env[variable] = mkdtempSync(join(tmpdir(), 'timbala-times-')));
  process.on('exit', () => rmSync(folder, { recursive: true }));
}

/** In the process of a test file. */
export function noteCpuTimeAtExit() {
  if (!process.env[variable]) return;
  const note = noteOf(process.argv[1]);
  process.on('exit', () => {
    // User and system time, of the process and of its children, in hundredths of a second.
    const ticks = readFileSync('/proc/self/stat', 'utf8').split(') ')[1].split(' ').slice(11, 15);
    writeFileSync(note, String(ticks.reduce((sum, each) => sum + each / 100, 0)));
  });
}

export const cpuSecondsOf = (path) =>
  existsSync(noteOf(path)) ? Number(readFileSync(noteOf(path), 'utf8')) : undefined;
