// The life of the .deb under the real dpkg, in an overlay over this machine's root, which stays as it is. No systemd runs there: a
// script in place of systemctl notes what it is told, and the test runs the unit's command as an ordinary user.
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { hashSync } from 'bcryptjs';
import { freeAddress } from '../support/ports.ts';
import { findProgram } from '../support/servers.ts';
import { enteringOverlay } from './image.ts';
import { findSample, type InstalledNode, newFolder, releaseFile, start, withoutMounts, writeSample } from './shell.ts';

const withoutDpkg = findProgram('dpkg') === undefined && 'SKIPPED, NOT PROVED: dpkg is not on the PATH';
const environment = { PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin' };

const systemctl = `#!/bin/sh
case "$*" in
  *is-enabled*) echo enabled ;;
  *is-active*) test -e /run/timbala-is-active ;;
  *) echo "SYSTEMCTL $*" ;;
esac
`;

class Machine {
  /** What comes before a command that runs on it. */
  readonly #entering: readonly string[];

  private constructor(holderId: number | undefined) {
    this.#entering = ['nsenter', `--target=${holderId}`, '--mount', '--root', '--wd'];
  }

  /** One process holds the overlay until the test ends: two mounts of it would not see each other's changes. */
  static async boot(context: TestContext): Promise<Machine> {
    const folder = newFolder('deb');
    for (const part of ['upper', 'work', 'root']) mkdirSync(join(folder, part));
    const [command = '', ...rest] = enteringOverlay(folder);
    const holder = spawn(command, [...rest, 'sh', '-c', 'echo mounted; exec cat'], {
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    const ended = once(holder, 'close');
    context.after(async () => {
      holder.stdin.end();
      await ended;
    });
    const [first] = await Promise.race([once(holder.stdout, 'data'), ended]);
    assert.equal(String(first), 'mounted\n');
    const machine = new Machine(holder.pid);
    machine.shell('mkdir -p /run/systemd/system; rm -f /usr/sbin/policy-rc.d');
    machine.shell('cat > /usr/local/sbin/systemctl; chmod +x /usr/local/sbin/systemctl', systemctl);
    return machine;
  }

  /** Returns all that the line printed. It must succeed. */
  shell(line: string, input: string | Buffer = ''): string {
    const [command = '', ...rest] = [...this.#entering, 'sh', '-ec', `exec 2>&1; ${line}`];
    const { status, stdout, stderr } = spawnSync(command, rest, { env: environment, input, encoding: 'utf8' });
    assert.equal(status, 0, `${line}: ${stdout}${stderr}`);
    return stdout;
  }

  /** Runs the command of the installed unit, with the folders and variables that systemd would give it. */
  startService(...options: string[]): Promise<InstalledNode> {
    const unit = this.shell('cat /usr/lib/systemd/system/timbala.service')
      .replaceAll('%C', '/var/cache')
      .replace(/\$\{STATE_DIRECTORY\}/, '/var/lib/timbala');
    const words = (name: string): string[] => new RegExp(`^${name}=(.*)`, 'm').exec(unit)?.[1]?.split(' ') ?? [];
    this.shell('install -d -o 61000 -g 61000 /var/lib/timbala /var/cache/timbala');
    const asUser = ['setpriv', '--reuid=61000', '--regid=61000', '--clear-groups', 'env', ...words('Environment')];
    return start('/', [...this.#entering, ...asUser, ...words('ExecStart'), ...options], environment);
  }

  /** From now on the service counts as running, with these lines in its options. */
  configure(...lines: string[]): void {
    this.shell('cat >> /etc/default/timbala; touch /run/timbala-is-active', `${lines.join('\n')}\n`);
  }
}

test(
  'the .deb is installed, upgraded and removed, and the data stays',
  { skip: withoutMounts || withoutDpkg },
  async (context) => {
    const machine = await Machine.boot(context);
    machine.shell('cat > /new.deb', readFileSync(releaseFile(/\.deb$/)));
    machine.shell(
      "dpkg-deb -R /new.deb /old; sed -i 's/^Version: .*/Version: 0.0.1/' /old/DEBIAN/control; dpkg-deb -Znone -b /old /old.deb",
    );

    const installed = machine.shell('dpkg --install /old.deb');
    assert.match(installed, /installed, and not started/);
    assert.deepEqual(installed.match(/^SYSTEMCTL .*/gm), ['SYSTEMCTL daemon-reload']);
    const node = await machine.startService();
    await writeSample(node);
    assert.match(machine.shell('ls /var/cache/timbala/*/start.cjs'), /start/);

    machine.configure(`TIMBALA_HTTP_BIND_ADDR="${new URL(node.url).host}"`);
    assert.match(
      machine.shell('dpkg --install /new.deb'),
      /over \(0\.0\.1\)[^]*may stop[^]*SYSTEMCTL .*restart timbala/,
    );
    assert.match(machine.shell('cat /etc/default/timbala'), /^TIMBALA_HTTP_BIND_ADDR=/m);
    // The executable of this node was replaced under it.
    await findSample(node);
    await node.stop();

    // A cluster of two can spare neither node. This one has HTTPS and a log-in.
    machine.shell(
      'openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=node ' +
        '-addext subjectAltName=IP:127.0.0.1 -keyout /node.key -out /node.crt; cat > /web.yml; chmod 644 /node.* /web.yml',
      `tls_server_config: { cert_file: node.crt, key_file: node.key }\nbasic_auth_users: { alice: '${hashSync('secret', 4)}' }\n`,
    );
    const peers = [await freeAddress(), await freeAddress()];
    const members = await Promise.all(
      peers.map((peer, index) =>
        machine.startService(
          `--data-directory=/var/tmp/member-${index}`,
          `--peers=${peers.join()}`,
          `--gossip-bind-addr=${peer}`,
          '--web-config-file=/web.yml',
        ),
      ),
    );
    machine.configure(`TIMBALA_HTTP_ADDR=${members[0]?.url.replace('http', 'https')}`, 'NODE_EXTRA_CA_CERTS=/node.crt');
    const refused = machine.shell('dpkg --install /new.deb');
    assert.match(refused, /CLUSTER_NEEDS_NODE[^]*NOT restarted/);
    assert.deepEqual(refused.match(/^SYSTEMCTL .*/gm), ['SYSTEMCTL daemon-reload']);
    await Promise.all(members.map((member) => member.stop()));

    assert.match(machine.shell('dpkg --remove timbala'), /SYSTEMCTL .*stop timbala/);
    machine.shell('rm /run/timbala-is-active; test ! -e /usr/bin/timbala; test -e /etc/default/timbala');
    assert.match(machine.shell('dpkg --purge timbala'), /data stays in \/var\/lib\/timbala/);
    machine.shell('test ! -e /etc/default/timbala; test ! -e /var/cache/timbala');

    machine.shell('dpkg --install /new.deb');
    const again = await machine.startService();
    await findSample(again);
    await again.stop();
  },
);
