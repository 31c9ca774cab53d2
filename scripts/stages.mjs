// Runs test commands in stages (tiers.mjs), and reports as a run of test files does: progress, then each failure in full with the
// command that repeats it, then what was skipped. A failure does not stop the others. All output is kept in build/test-logs/.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

const commandsAtOnce = 2;
/** Of test-reporter.mjs, and the line of Node's own reporter for a test, with its time. */
const progress = /^\d+ of \d+ |^failed: |^The slowest files|^ {2}\S+: [\d.]+ s\b|^\d+ passed, |^[✔✖] .*ms\)$/;
/** The list of test-reporter.mjs, and what other commands say. */
const skips = /(?<=^Skipped, and so not proved.*\n)(?: {2}.*\n)+|^.*NOT PROVED.*\n/gm;

const minutesSince = (startMs) => `${((performance.now() - startMs) / 60_000).toFixed(1)} min`;

function npmArguments(command) {
  const [script, ...rest] = command.split(' ');
  return ['run', script, ...(rest.length > 0 ? ['--', ...rest] : [])];
}

async function runCommand(command, { folder, env, print }) {
  const startMs = performance.now();
  const child = spawn('npm', npmArguments(command), { cwd: folder, env, stdio: ['ignore', 'pipe', 'pipe'] });
  let output = '';
  for (const input of [child.stdout, child.stderr]) {
    createInterface({ input }).on('line', (line) => {
      output += `${line}\n`;
      if (progress.test(line)) print(`  ${command}: ${line}`);
    });
  }
  const [status] = await once(child, 'close');
  const logs = join(folder, 'build', 'test-logs');
  mkdirSync(logs, { recursive: true });
  writeFileSync(join(logs, `${command.replaceAll(/\W/g, '-')}.log`), output);
  print(`${status === 0 ? '✔' : '✖'} ${command} (${minutesSince(startMs)})`);
  return { command, output, isPassed: status === 0 };
}

/** `folder` has the package.json. Returns whether all commands have passed. */
export async function runStages(stages, { folder, seed, print }) {
  const startMs = performance.now();
  const env = { ...process.env, TIMBALA_TEST_SEED: String(seed) };
  const results = [];
  for (const stage of stages) {
    const waiting = [...stage];
    const work = async () => {
      while (waiting.length > 0) results.push(await runCommand(waiting.shift(), { folder, env, print }));
    };
    await Promise.all(Array.from({ length: commandsAtOnce }, work));
  }
  const settings = `${env.TIMBALA_TEST_ALL ? 'TIMBALA_TEST_ALL=1 ' : ''}TIMBALA_TEST_SEED=${seed}`;
  const failed = results.filter(({ isPassed }) => !isPassed);
  for (const { command, output } of failed) {
    print(`\n✖ ${command}\n${output}\nTo repeat it: ${settings} npm ${npmArguments(command).join(' ')}`);
  }
  const skipped = new Set(results.flatMap(({ output }) => output.match(skips) ?? []));
  if (skipped.size > 0) print(`\nSkipped, and so not proved:\n${[...skipped].join('').trimEnd()}`);
  const counts = `${results.length - failed.length} of ${results.length} commands passed`;
  print(`\n${counts}, with seed ${seed}, in ${minutesSince(startMs)}. Their output is in build/test-logs/.`);
  return failed.length === 0;
}
