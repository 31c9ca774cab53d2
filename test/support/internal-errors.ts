// A node that meets a bug, or rewrites samples wrongly, logs it and goes on. A test would not notice that, so whatever starts real nodes
// passes their log here.

/**
 * A member of release 0.5.0 that stops just after a flush may free the head under its replica worker, whose result is discarded.
 * The release's directory in the stack keeps this from excusing any other version.
 */
const knownBugOfRelease = /^.*"worker":"replica".*ASSERTION_FAILED: the slot is frozen.*\/release-e469fbb8.*$/gm;

export const withoutKnownBugs = (log: string): string => log.replaceAll(knownBugOfRelease, '');

/** Fails the process of the test, also if the test has ended. */
export function failOnInternalErrors(name: string, log: string): void {
  const lines = withoutKnownBugs(log).match(/^.*"event":"(?:internal-error|rewrite-mismatch|derived-data-wrong)".*$/gm);
  if (!lines) return;
  process.stderr.write(
    `✖ ${name} has met a bug that no test has planted:\n${lines.join('\n').replaceAll('\\n', '\n')}\n`,
  );
  process.once('exit', () => (process.exitCode = 1));
  process.exitCode = 1;
}
