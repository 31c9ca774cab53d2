// A machine with a real systemd as its first process. Its root is an overlay over this machine's, which stays as it is. It has its own
// processes, network and control group, can't change the kernel's settings, and starts no unit but those that a test asks for.
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { TestContext } from 'node:test';
import { until } from '../fixtures/server/node.ts';
import { newFolder, withoutMounts } from './shell.ts';

const systemd = '/lib/systemd/systemd';
const environment = { PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin' };
const groups = ['/sys/fs/cgroup', '/sys/fs/cgroup/unified'].find((each) =>
  existsSync(join(each, 'cgroup.controllers')),
);

/** Why a test that boots a machine is skipped, or false. */
export const withoutMachines =
  withoutMounts || (!(existsSync(systemd) && groups) && 'SKIPPED, NOT PROVED: systemd or cgroup v2 is missing');

/** The empty targets take the place of those that would start the services of this machine. */
const boot = `
set -e
cd "$1"
mount -t overlay overlay -o lowerdir=/,upperdir=upper,workdir=work root
cd root
mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
for folder in dev run tmp; do mount -t tmpfs -o mode=755 tmpfs $folder; done
for device in null zero full random urandom tty; do touch dev/$device; mount --bind /dev/$device dev/$device; done
mkdir -p .host
pivot_root . .host
umount --lazy /.host
mount --make-rshared /
chmod 1777 /tmp
rm -rf usr/sbin/policy-rc.d etc/fstab etc/systemd/system usr/lib/systemd/system/*.wants
mkdir -p -m 700 /var/lib/private
mkdir /etc/systemd/system
for target in sysinit basic multi-user; do printf '[Unit]\\nDescription=Empty\\n' > /etc/systemd/system/$target.target; done
printf '[Unit]\\nWants=systemd-journald.service\\n' >> /etc/systemd/system/sysinit.target
mkdir /run/systemd /run/systemd/journald.conf.d
printf '[Journal]\\nReadKMsg=no\\nAudit=\\nStorage=volatile\\n' > /run/systemd/journald.conf.d/test.conf
exec env container=other ${systemd} --unit=multi-user.target`;

let machinesCount = 0;

export class Machine {
  /** What comes before a command that runs on it. */
  readonly #entering: readonly string[];

  private constructor(processId: number) {
    this.#entering = [
      'nsenter',
      `--target=${processId}`,
      '--mount',
      '--pid',
      '--net',
      '--uts',
      '--ipc',
      '--root',
      '--wd',
    ];
  }

  /** It runs until the test ends. */
  static async boot(context: TestContext): Promise<Machine> {
    const folder = newFolder(`machine-${++machinesCount}`);
    for (const part of ['upper', 'work', 'root']) mkdirSync(join(folder, part));
    const group = join(groups ?? '', `${basename(dirname(folder))}-${machinesCount}`);
    mkdirSync(group);
    const unshare = 'unshare --mount --pid --net --uts --ipc --cgroup --kill-child sh -c "$1" sh "$2"';
    // The last step ends the machine also if this process is killed.
    const script = `(echo 0 > ${group}/cgroup.procs; exec ${unshare}) </dev/null & echo $!; read -r _; kill -KILL $!; wait`;
    const removal = `while [ -d ${group} ]; do find ${group} -depth -type d -delete 2>/dev/null || sleep 0.1; done`;
    const holder = spawn('sh', ['-c', `${script}; ${removal}`, 'sh', boot, folder], {
      env: environment,
      stdio: ['pipe', 'pipe', 'inherit'],
      detached: true,
    });
    const ended = once(holder, 'close');
    context.after(async () => {
      holder.stdin.end();
      await ended;
    });
    const parentId = Number(String(await once(holder.stdout, 'data')));
    const firstId = (): number => Number(readFileSync(`/proc/${parentId}/task/${parentId}/children`, 'utf8'));
    await until(
      () => firstId() > 0 && readFileSync(`/proc/${firstId()}/comm`, 'utf8') === 'systemd\n',
      'systemd starts',
    );
    const machine = new Machine(firstId());
    await until(() => machine.succeeds('systemctl is-active multi-user.target'), 'systemd answers');
    return machine;
  }

  /** Returns all that the line printed. It must succeed. */
  shell(line: string, input: string | Buffer = ''): string {
    const { status, stdout, stderr } = this.#run(line, input);
    if (status !== 0) assert.fail(`${line}: ${stdout}${stderr}${this.#run('journalctl --lines=30').stdout}`);
    return stdout;
  }

  succeeds(line: string): boolean {
    return this.#run(line).status === 0;
  }

  #run(line: string, input: string | Buffer = ''): { status: number | null; stdout: string; stderr: string } {
    const [command = '', ...rest] = [...this.#entering, 'sh', '-ec', `exec 2>&1; ${line}`];
    return spawnSync(command, rest, { env: environment, input, encoding: 'utf8' });
  }
}
