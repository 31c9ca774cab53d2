// An ordinary day beside Prometheus (README.md). Each seed runs in a process and in namespaces of its own. The exit status is 1 if anything
// is found.
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { parseDuration } from '../../src/promql/numbers/index.ts';
import { hasNamespaces, isStarted, runInside } from '../cluster/machines.ts';
import { withoutRecording } from '../operator/support.ts';
import { withEnding } from '../scrape/support.ts';
import { release, type ReleaseVersion } from '../support/last-release.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { programOf, repositoryRoot } from '../support/servers.ts';
import { alertmanagerProgram } from './alertmanager.ts';
import type { Setting } from './day.ts';
import { Findings } from './findings.ts';
import { runLeaks } from './leaks.ts';
import { runLongDay } from './long.ts';
import { openNetwork } from './network.ts';
import { runOperatorDay } from './operator.ts';
import { kubePrometheusRules } from './ordinary-load.ts';
import { prometheusProgram } from './servers.ts';
import { runShortDay } from './short.ts';

const forms: Readonly<Record<string, (setting: Setting) => Promise<void>>> = {
  short: runShortDay,
  long: runLongDay,
  leaks: runLeaks,
  operator: runOperatorDay,
};

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: {
    program: { type: 'string', default: repositoryRoot },
    'at-once': { type: 'string', default: '1' },
    patience: { type: 'string' },
  },
});
const form = Object.keys(forms).find((name) => name === positionals[0]);
const [firstSeed = 1, seedsCount = 1] = positionals.slice(form ? 1 : 0).map(Number);
const patienceMs = values.patience === undefined ? undefined : parseDuration(values.patience);
const atOnceCount = Number(values['at-once']);
if (![firstSeed, seedsCount, atOnceCount].every((number) => Number.isSafeInteger(number) && number > 0))
  throw new Error(
    'usage: npm run trial -- day [long|leaks|operator] [FIRST_SEED [COUNT]] [OPTION…]; test/day/README.md has the options',
  );

async function runSeed(): Promise<number> {
  const folder = temporaryDirectory('day');
  const findings = new Findings(folder);
  const setting = {
    folder,
    findings,
    names: await openNetwork(folder),
    seed: firstSeed,
    checkout: values.program,
    patienceMs,
  };
  try {
    await withEnding(async (t) => forms[form ?? 'short']?.({ ...setting, t }));
  } catch (error) {
    const detail = error instanceof Error ? (error.stack ?? error.message) : String(error);
    findings.add([{ server: 'the trial', kind: 'failures that end it', subject: 'an exception', detail }]);
  }
  findings.note(findings.count === 0 ? 'passed' : `${findings.count} findings; they and the logs are in ${folder}`);
  if (findings.count === 0) removeDirectory(folder);
  return Number(findings.count > 0);
}

async function runSeeds(): Promise<number> {
  if (!prometheusProgram || !alertmanagerProgram || !hasNamespaces()) {
    console.log('SKIPPED, NOT PROVED: a day needs Prometheus 3, prometheus-alertmanager, and namespaces (unshare, ip)');
    return 0;
  }
  const withoutData = (form === 'long' && kubePrometheusRules.skip) || (form === 'operator' && withoutRecording);
  if (withoutData) {
    console.log(withoutData);
    return 0;
  }
  const checkout = existsSync(values.program) ? resolve(values.program) : release(values.program as ReleaseVersion);
  // A checkout builds itself at its first start, which would say so in the log of a node.
  const [node, script] = programOf(checkout);
  execFileSync(node, [script, '--version']);
  const left = Array.from({ length: seedsCount }, (_, index) => firstSeed + index);
  const failed: number[] = [];
  const work = async (): Promise<void> => {
    for (let seed; (seed = left.shift());) {
      // The lines of seeds that run together would mix.
      let output = `seed ${seed}\n`;
      const flush = (): void => {
        process.stdout.write(output);
        output = '';
      };
      const words = [
        form ?? 'short',
        String(seed),
        `--program=${checkout}`,
        ...(values.patience ? [`--patience=${values.patience}`] : []),
      ];
      const status = await runInside(fileURLToPath(import.meta.url), words, (text) => {
        output += text;
        if (atOnceCount === 1) flush();
      });
      flush();
      if (status !== 0) failed.push(seed);
    }
  };
  await Promise.all(Array.from({ length: atOnceCount }, work));
  console.log(
    `${seedsCount - failed.length} of ${seedsCount} seeds passed${failed.length > 0 ? `; failed: ${failed.join(', ')}` : ''}`,
  );
  return Number(failed.length > 0);
}

process.exit(await (isStarted ? runSeed() : runSeeds()));
