// Builds the root file system of deploy/Dockerfile without a container engine: an overlay over this machine's own root, which
// should be a Debian, stands for the base image. Knows the instructions that our Dockerfile has, and refuses others. The files
// that stages copy from the repository are those of the last commit. Only root can mount.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';

/** One stage: what it adds to its base lies in `<folder>/upper`. */
interface Stage {
  readonly folder: string;
  workingDirectory: string;
  user: string;
  readonly environment: Record<string, string>;
  entrypoint: string[];
}

/** Mounts the overlay at `$1/root` in a mount namespace of its own and goes on with the rest of the arguments inside. */
const enter = `
set -e
stage=$1; shift
mount -t overlay overlay -o "lowerdir=/,upperdir=$stage/upper,workdir=$stage/work" "$stage/root"
for name in proc dev sys; do mount --rbind "/$name" "$stage/root/$name"; done
if [ -d "$stage/volume" ]; then mount --bind "$stage/volume" "$stage/root/var/lib/timbala"; mount -o remount,ro "$stage/root"; fi
exec chroot "$stage/root" "$@"`;

/** What comes before a command that runs in the overlay of this folder. It must have `upper`, `work` and `root`. */
const enteringOverlay = (folder: string): string[] => ['unshare', '--mount', 'sh', '-c', enter, 'sh', folder];

/** This machine may have another user with the number. */
const addUser = `groupadd --non-unique --gid 1000 node && useradd --non-unique --uid 1000 --gid 1000 node`;

export class Image {
  readonly #folder: string;
  readonly #repository: string;
  readonly #runEnvironment: NodeJS.ProcessEnv;
  readonly #stages = new Map<string, Stage>();
  #stage: Stage | undefined;

  /** `repository`: what git clones the files from; `runEnvironment`: of the commands that the Dockerfile runs. */
  constructor(folder: string, repository: string, runEnvironment: NodeJS.ProcessEnv) {
    this.#folder = folder;
    this.#repository = repository;
    this.#runEnvironment = runEnvironment;
  }

  /** The command that starts a container with a read-only root, and with a new file system as its volume. */
  build(dockerfile: string): string[] {
    const lines = readFileSync(dockerfile, 'utf8')
      .replace(/^#.*\n/gm, '')
      .replaceAll('\\\n', ' ')
      .split('\n');
    for (const line of lines.filter((each) => each.trim() !== '')) this.#follow(line);
    const stage = this.#current;
    const volume = join(stage.folder, 'volume');
    mkdirSync(join(volume, 'lost+found'), { recursive: true, mode: 0o700 });
    const [uid = '', gid = ''] = stage.user.split(':');
    this.#run('chown', [stage.user, volume]);
    const environment = Object.entries(stage.environment).map(([name, value]) => `${name}=${value}`);
    const asUser = ['setpriv', `--reuid=${uid}`, `--regid=${gid}`, '--clear-groups', 'env', ...environment];
    return [...enteringOverlay(stage.folder), ...asUser, ...stage.entrypoint];
  }

  get #current(): Stage {
    assert.ok(this.#stage, 'a Dockerfile begins with FROM');
    return this.#stage;
  }

  #follow(line: string): void {
    const [, instruction = '', rest = ''] = /^(\w+)\s+(.*)$/.exec(line) ?? [];
    const words = rest.split(/\s+/);
    if (instruction === 'FROM') this.#stage = this.#newStage(words[2] ?? 'final');
    else if (instruction === 'WORKDIR') this.#current.workingDirectory = rest;
    else if (instruction === 'ENV') Object.assign(this.#current.environment, Object.fromEntries([rest.split('=')]));
    else if (instruction === 'USER') this.#current.user = rest;
    else if (instruction === 'ENTRYPOINT') this.#current.entrypoint = JSON.parse(rest) as string[];
    else if (instruction === 'COPY') this.#copy(words);
    else if (instruction === 'RUN') this.#runInside(this.#current, rest);
    else assert.match(instruction, /^(?:VOLUME|EXPOSE)$/, `the test does not know ${line}`);
  }

  #copy(words: readonly string[]): void {
    const [from = '', source = '', target = ''] = words.length === 3 ? words : ['', ...words];
    const { folder, workingDirectory } = this.#current;
    const destination = join(folder, 'upper', resolve(workingDirectory, target));
    if (from === '') {
      assert.equal(source, '.');
      this.#run('git', ['clone', '--quiet', '--depth=1', this.#repository, destination]);
      return;
    }
    const stage = this.#stages.get(from.replace('--from=', ''));
    assert.ok(stage, from);
    // As COPY does it: the content of a folder goes into the target, and a file into a target that ends with a slash.
    const copied = target.endsWith('/') ? join(destination, basename(source)) : destination;
    mkdirSync(dirname(copied), { recursive: true });
    this.#run('cp', ['--archive', '--no-target-directory', join(stage.folder, 'upper', source), copied]);
  }

  /** As the official images of Node have it: Node in /usr/local/bin, and a user `node` with the number 1000. */
  #newStage(name: string): Stage {
    const folder = join(this.#folder, name);
    for (const part of ['upper/usr/local/bin', 'work', 'root']) mkdirSync(join(folder, part), { recursive: true });
    copyFileSync(process.execPath, join(folder, 'upper/usr/local/bin/node'));
    const stage = { folder, workingDirectory: '/', user: '0:0', environment: {}, entrypoint: [] };
    this.#runInside(stage, addUser);
    this.#stages.set(name, stage);
    return stage;
  }

  #runInside(stage: Stage, line: string): void {
    const [command = '', ...before] = enteringOverlay(stage.folder);
    this.#run(command, [...before, 'sh', '-c', `mkdir -p "$0" && cd "$0" && ${line}`, stage.workingDirectory]);
  }

  #run(command: string, words: readonly string[]): void {
    const { status, stderr, stdout } = spawnSync(command, words, { env: this.#runEnvironment, encoding: 'utf8' });
    assert.equal(status, 0, `${command} ${words.join(' ')}: ${stdout}${stderr}`);
  }
}
