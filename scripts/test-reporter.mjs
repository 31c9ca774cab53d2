// The output of a whole run of tests: progress, then each failure in full with the command that repeats it, then what was skipped and
// why. A test that passes gets no line, and what a file prints is shown only if one of its tests fails. In CI, the progress is a line
// for each file, with its time.
import { relative, resolve } from 'node:path';
import { inspect } from 'node:util';
import { skipReasonOf } from './skips.mjs';
import { cpuSecondsOf } from './test-times.mjs';

const progressLinesCount = 10;
const slowestShownCount = 10;
/** Settings that a repetition needs too. */
const variables = ['TIMBALA_TEST_SEED', 'TIMBALA_TEST_ALL', 'TIMBALA_TEST_LANES'];

const indented = (text) => text.trimEnd().replaceAll(/^(?=.)/gm, '    ');
const secondsText = (durationMs) => `${Math.round(durationMs / 1000)} s`;
function durationsText(path, { durationMs }) {
  const cpuSeconds = cpuSecondsOf(path);
  return `${path}: ${(durationMs / 1000).toFixed(1)} s${cpuSeconds ? `, ${cpuSeconds.toFixed(1)} s of CPU time` : ''}`;
}
const countText = (count, noun) => `${count} ${noun}${count === 1 ? '' : 's'}`;
/** A test may be defined in another file than the one that runs it. */
const pathOf = ({ entryFile, file }) => relative('.', resolve(entryFile ?? file));

/** If a process has failed, its status is in the error itself. */
const reasonOf = (error) => (typeof error.cause === 'object' ? error.cause : error);

function failuresText(path, { failures, output }) {
  const settings = variables.flatMap((name) => (process.env[name] ? `${name}=${process.env[name]} ` : []));
  return [
    ...failures.map(({ name, error }) => `✖ ${name}\n${indented(inspect(reasonOf(error), { depth: 5 }))}`),
    ...(output === '' ? [] : [`  ${path} has printed:\n${indented(output)}`]),
    `  To repeat it: ${settings.join('')}npm test -- ${path}\n\n`,
  ].join('\n');
}

function skipsText(skips) {
  const lines = Array.from(
    Map.groupBy(skips, ({ reason }) => reason),
    ([reason, alike]) => {
      const [first, ...others] = new Set(alike.map(({ path }) => path));
      const more = others.length > 0 ? ` and ${countText(others.length, 'more file')}` : '';
      return `  ${reason}\n    ${countText(alike.length, 'test')} in ${first}${more}\n`;
    },
  );
  return `Skipped, and so not proved. \`.ci/run full\` installs most of what they need.\n${lines.join('')}\n`;
}

class Run {
  /** By path. */
  #files = new Map();
  #skips = [];
  #endedCount = 0;

  #fileOf(data) {
    const path = pathOf(data);
    if (!this.#files.has(path)) this.#files.set(path, { failures: [], output: '', durationMs: 0 });
    return this.#files.get(path);
  }

  /** Returns what to print now, if anything. The test that stands for a whole file has no `entryFile`. */
  take({ type, data }) {
    if (type === 'test:enqueue') this.#fileOf(data);
    if (type === 'test:stdout' || type === 'test:stderr') this.#fileOf(data).output += data.message;
    // Among these is an error that nothing has caught.
    if (type === 'test:diagnostic' && data.file) this.#fileOf(data).output += `${data.message}\n`;
    const reason = skipReasonOf({ type, data });
    if (reason !== undefined) this.#skips.push({ reason, path: pathOf(data) });
    if (type === 'test:fail') return this.#noteFailure(data);
    if (type === 'test:complete' && !data.entryFile) return this.#noteEnd(data);
    if (type === 'test:summary' && !data.file) return this.#summary(data);
    return undefined;
  }

  #noteFailure(data) {
    const { error } = data.details;
    if (error.failureType === 'subtestsFailed') return undefined;
    this.#fileOf(data).failures.push({ name: data.name, error });
    // The whole failure comes at the end of the run, which may be hours away.
    const [firstLine] = String(reasonOf(error)).split('\n');
    return `failed: ${data.name} (${pathOf(data)}): ${firstLine}\n`;
  }

  #noteEnd(data) {
    this.#fileOf(data).durationMs = data.details.duration_ms;
    const stepOf = (count) => Math.floor((progressLinesCount * count) / this.#files.size);
    const isNewStep = stepOf(this.#endedCount) < stepOf(++this.#endedCount);
    const progress = `${this.#endedCount} of ${countText(this.#files.size, 'file')}`;
    if (process.env.CI) return `${progress}, ${durationsText(pathOf(data), this.#fileOf(data))}\n`;
    return isNewStep ? `${progress}\n` : undefined;
  }

  #summary({ counts, duration_ms: durationMs }) {
    const failed = [...this.#files].filter(([, { failures }]) => failures.length > 0);
    const failedCount = failed.reduce((sum, [, { failures }]) => sum + failures.length, 0);
    const slowest = [...this.#files]
      .sort(([, a], [, b]) => b.durationMs - a.durationMs)
      .slice(0, slowestShownCount)
      .map(([path, file]) => `  ${durationsText(path, file)}\n`);
    return [
      '\n',
      failed.length > 0 ? '✖ failing tests:\n\n' : '',
      ...failed.map(([path, file]) => failuresText(path, file)),
      this.#skips.length > 0 ? skipsText(this.#skips) : '',
      `The slowest files:\n${slowest.join('')}\n`,
      `${counts.passed} passed, ${failedCount} failed, ${this.#skips.length} skipped, in ${secondsText(durationMs)}.\n`,
    ].join('');
  }
}

export default async function* report(events) {
  const run = new Run();
  for await (const event of events) {
    const text = run.take(event);
    if (text) yield text;
  }
}
