// The commands of README.md and the manual, and a shell that runs them with other addresses and directories.
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freeAddress } from './ports.ts';
import { removeDirectory, temporaryDirectory } from './processes.ts';
import { repositoryRoot } from './servers.ts';
import { failOnInternalErrors } from './internal-errors.ts';

const startTimeoutMs = 180_000;

const manual = globSync('docs/**/*.md', { cwd: repositoryRoot }).sort();
const read = (file: string): { file: string; text: string } => ({
  file,
  text: readFileSync(join(repositoryRoot, file), 'utf8'),
});

/** README.md, and the pages for operators. */
export const pages = ['README.md', ...manual.filter((file) => /^docs.operating/.test(file))].map(read);

export const blocksOf = (text: string, language: string): string[] =>
  [...text.matchAll(new RegExp(`^\`\`\`${language}\\n([^]*?)^\`\`\``, 'gm'))].map(([, block = '']) => block);

/** The test of each of these two pastes every block, and fails if it leaves one out. */
export const walkedPage = join('docs', 'operating', 'small-team.md');
export const replacingPage = join('docs', 'operating', 'replace-prometheus.md');

/** Each command of the blocks `sh` of all other pages: one line, or a line with its here-document. */
export const documented = [...pages, ...manual.filter((file) => !/^docs.operating/.test(file)).map(read)]
  .filter(({ file }) => file !== walkedPage && file !== replacingPage)
  .flatMap(({ file, text }) =>
    blocksOf(text, 'sh')
      .flatMap((block) => block.replace(/\\\n\s*/g, '').match(/^.*<<'?EOF'?\n[^]*?^EOF$|^[^#\n].*/gm) ?? [])
      .map((command) => ({ file, command })),
  );

/** The documented command that begins with this text. */
export function command(beginning: string): string {
  const found = documented.find((each) => each.command.startsWith(beginning));
  assert.ok(found, `no document has a command that begins with: ${beginning}`);
  return found.command;
}

export type Replacements = Readonly<Record<string, string>>;

/** Has `timbala` on its path. Commands run in a directory of their own. */
export class Shell {
  readonly directory = temporaryDirectory('commands');
  readonly #children: ChildProcess[] = [];

  constructor() {
    mkdirSync(join(this.directory, 'bin'));
    const program = join(repositoryRoot, 'scripts', 'timbala.mjs');
    const script = `#!/bin/sh\nexec '${process.execPath}' '${program}' "$@"\n`;
    writeFileSync(join(this.directory, 'bin', 'timbala'), script, { mode: 0o755 });
  }

  /** Runs a command until it ends, with success. Returns what it printed. */
  async run(line: string, replacements: Replacements = {}, environment: Replacements = {}): Promise<string> {
    const { child, printed } = this.#spawn(line, replacements, environment, this.directory);
    const [status] = (await once(child, 'close')) as [number | null];
    assert.equal(status, 0, `${line}:\n${printed()}`);
    return printed();
  }

  /** Starts a node. Resolves to its URL when it answers queries. */
  async start(line: string, replacements: Replacements, environment: Replacements = {}): Promise<string> {
    const address = environment['TIMBALA_HTTP_BIND_ADDR'] ?? (await freeAddress());
    const variables = { ...environment, TIMBALA_HTTP_BIND_ADDR: address };
    const { child, printed } = this.#spawn(line, replacements, variables, repositoryRoot);
    const deadlineMs = performance.now() + startTimeoutMs;
    while (!printed().includes('"event":"node-ready"')) {
      assert.ok(child.exitCode === null && performance.now() < deadlineMs, `${line} does not start:\n${printed()}`);
      await sleep(50);
    }
    return `http://${address}`;
  }

  #spawn(
    line: string,
    replacements: Replacements,
    environment: Replacements,
    folder: string,
  ): { child: ChildProcess; printed: () => string } {
    let text = line;
    for (const [from, to] of Object.entries(replacements)) {
      assert.ok(text.includes(from), `${line}\ndoes not contain ${from}`);
      text = text.replaceAll(from, to);
    }
    const path = [join(this.directory, 'bin'), process.env['PATH']].join(delimiter);
    const child = spawn('sh', ['-ec', text], {
      cwd: folder,
      env: { ...process.env, PATH: path, ...environment },
      stdio: ['ignore', 'pipe', 'pipe'],
      detached: true,
    });
    this.#children.push(child);
    let printed = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (data) => (printed += String(data)));
    child.once('close', () => failOnInternalErrors(line, printed));
    return { child, printed: () => printed };
  }

  /** Kills what still runs, and removes the directory. */
  close(): void {
    for (const { pid } of this.#children) {
      try {
        if (pid !== undefined) process.kill(-pid, 'SIGKILL');
      } catch {
        // It has ended.
      }
    }
    removeDirectory(this.directory);
  }
}
