// One bash into which a test pastes blocks of the manual, as a reader does: the folder, variables and background jobs stay between blocks.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Replacements } from './documented-commands.ts';

const blockTimeoutMs = 300_000;
const endMark = '-- the block has ended --';
const failureMark = '-- a command has failed --';

export class Terminal {
  readonly #bash;
  readonly #replacements: Replacements;
  #printed = '';

  /** `replacements`: addresses and directories, wherever a block has them. */
  constructor(folder: string, environment: Replacements, replacements: Replacements) {
    this.#replacements = replacements;
    // A group of its own, so that `close` reaches the background jobs.
    this.#bash = spawn('bash', ['-O', 'expand_aliases', '-o', 'pipefail'], {
      cwd: folder,
      env: { ...process.env, ...environment },
      detached: true,
    });
    this.#bash.stdout.setEncoding('utf8').on('data', (text: string) => (this.#printed += text));
    this.#bash.stdin.write(`exec 2>&1; trap 'echo "${failureMark}"' ERR\n`);
  }

  /** Each command of the block must succeed. Returns what they printed. */
  async paste(block: string): Promise<string> {
    this.#printed = '';
    this.#bash.stdin.write(`${replaced(block, this.#replacements)}\necho '${endMark}'\n`);
    const deadlineMs = performance.now() + blockTimeoutMs;
    while (!this.#printed.includes(endMark)) {
      assert.ok(
        this.#bash.exitCode === null && performance.now() < deadlineMs,
        `${block}\ndoes not end:\n${this.#printed}`,
      );
      await sleep(20);
    }
    assert.ok(!this.#printed.includes(failureMark), `${block}\nhas failed:\n${this.#printed}`);
    return this.#printed.replace(`${endMark}\n`, '');
  }

  /** Pastes the block again until it prints this, as a reader does who is told to wait. */
  async pasteUntil(block: string, expected: RegExp): Promise<string> {
    for (const deadlineMs = performance.now() + blockTimeoutMs; ; await sleep(500)) {
      const printed = await this.paste(block);
      if (expected.test(printed)) return printed;
      assert.ok(performance.now() < deadlineMs, `${block}\ndoes not print ${expected}:\n${printed}`);
    }
  }

  /** Kills the shell and all that it has started. */
  close(): void {
    try {
      if (this.#bash.pid !== undefined) process.kill(-this.#bash.pid, 'SIGKILL');
    } catch {
      // All have ended.
    }
  }
}

export const replaced = (text: string, replacements: Replacements): string =>
  Object.entries(replacements).reduce((result, [from, to]) => result.replaceAll(from, to), text);
