// A node that meets a bug, or rewrites samples wrongly, logs it and goes on. A test would not notice that, so whatever starts real nodes
// passes their log here.

/** Fails the process of the test, also if the test has ended. */
export function failOnInternalErrors(name: string, log: string): void {
  const lines = log.match(/^.*"event":"(?:internal-error|rewrite-mismatch|derived-data-wrong)".*$/gm);
  if (!lines) return;
  process.stderr.write(
    `✖ ${name} has met a bug that no test has planted:\n${lines.join('\n').replaceAll('\\n', '\n')}\n`,
  );
  process.once('exit', () => (process.exitCode = 1));
  process.exitCode = 1;
}
