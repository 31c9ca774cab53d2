// The life of the .deb and of its unit, under the real dpkg and a real systemd.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { hashSync } from 'bcryptjs';
import { until } from '../fixtures/server/node.ts';
import { command } from '../support/documented-commands.ts';
import { fileOfRelease } from '../support/last-release.ts';
import { findProgram, repositoryRoot } from '../support/servers.ts';
import { Machine, withoutMachines } from './machine.ts';
import { releaseFile } from './shell.ts';

const skip = withoutMachines || (findProgram('dpkg') === undefined && 'SKIPPED, NOT PROVED: dpkg is not on the PATH');

/** Has the package as /new.deb. */
async function boot(context: TestContext): Promise<Machine> {
  const machine = await Machine.boot(context);
  machine.shell('cat > /new.deb', readFileSync(releaseFile(/\.deb$/)));
  return machine;
}

/** Makes /old.deb: today's executable with the unit and the scripts of 0.3.0. Other tests hold the formats of that release. */
function packOld(machine: Machine): void {
  const source = (path: string): string => fileOfRelease('0.3.0', `deploy/${path}`);
  machine.shell("dpkg-deb -R /new.deb /old; sed -i 's/^Version: .*/Version: 0.3.0/' /old/DEBIAN/control");
  machine.shell('cat > /old/usr/lib/systemd/system/timbala.service', source('timbala.service'));
  for (const name of ['postinst', 'prerm', 'postrm'])
    machine.shell(`cat > /old/DEBIAN/${name}`, source(`debian/${name}`));
  machine.shell('dpkg-deb -Znone -b /old /old.deb');
}

/** The folder /disk stands for a disk that takes a second to appear, and is missing without the file /attached. */
function addDisk(machine: Machine, place: string): void {
  const attaching =
    '[Unit]\nDefaultDependencies=no\n[Service]\nType=oneshot\nExecStart=sh -c "sleep 1; test -e /attached"\n';
  machine.shell('cat > /etc/systemd/system/attach.service', attaching);
  machine.shell('cat >> /etc/fstab', `/disk ${place} none bind,nofail,x-systemd.requires=attach.service\n`);
  machine.shell(`mkdir -p /disk/lost+found ${place}; touch /attached; systemctl daemon-reload`);
}

async function ready(machine: Machine, url = 'localhost:9080'): Promise<void> {
  await until(() => machine.succeeds(`curl --fail --insecure ${url}/-/ready`), `${url} is ready`).catch((error) =>
    assert.fail(`${error}\n${machine.shell('journalctl --lines=30')}`),
  );
}

async function write(machine: Machine, name: string): Promise<void> {
  await ready(machine);
  machine.shell('curl --fail --data-binary @- localhost:9080/api/v1/import/prometheus', `installed{by="${name}"} 7\n`);
}

/** The names of all that `write` has written. */
async function written(machine: Machine): Promise<string[]> {
  await ready(machine);
  return JSON.parse(machine.shell('curl --silent localhost:9080/api/v1/label/by/values')).data;
}

const processOf = (machine: Machine): string =>
  machine.shell('systemctl show --value --property=MainPID timbala').trim();

function assertNeedsDisk(machine: Machine, place: string): void {
  machine.shell(`systemctl stop timbala ${place}; rm /attached`);
  assert.equal(machine.succeeds('systemctl start timbala'), false);
  assert.equal(machine.shell(`ls -A ${place}`), '');
  machine.shell('touch /attached; systemctl start timbala');
}

test('the .deb is installed on a data disk, upgraded and removed, and the data stays', { skip }, async (context) => {
  const machine = await boot(context);
  addDisk(machine, '/var/lib/timbala');
  const install = command('dpkg --install').replace(/timbala_\S+/, '/new.deb');
  assert.match(machine.shell(install), /installed, and not started/);
  machine.shell('test -s /usr/share/timbala/timbala.schema.json');
  assert.equal(processOf(machine), '0');
  machine.shell(command('systemctl enable --now timbala'));
  await write(machine, 'first');
  assert.equal(machine.shell('stat --format="%U %a" /disk; test -e /disk/MANIFEST'), 'timbala 700\n');
  assert.match(machine.shell('ls /var/cache/timbala/*/start.cjs'), /start/);
  assertNeedsDisk(machine, '/var/lib/timbala');
  assert.deepEqual(await written(machine), ['first']);

  const before = processOf(machine);
  machine.shell('systemctl reload timbala; echo TIMBALA_HTTP_BIND_ADDR=\\"127.0.0.1:9080\\" >> /etc/default/timbala');
  assert.deepEqual([await written(machine), processOf(machine)], [['first'], before]);
  assert.match(machine.shell('dpkg --install /new.deb'), /may stop/);
  assert.notEqual(processOf(machine), before);
  assert.match(machine.shell('cat /etc/default/timbala'), /^TIMBALA_HTTP_BIND_ADDR=/m);

  // Root puts a snapshot back, on a directory that can't be moved.
  await ready(machine);
  const snapshot = [
    command('timbala token create snapshots'),
    command('curl -X POST -H "Authorization: Bearer $(cat snapshots.token)"'),
  ];
  machine.shell(['cd /tmp', ...snapshot, 'mkdir -p /mnt/backup'].join(' && '));
  machine.shell('cp -r /var/lib/timbala/snapshots/* /mnt/backup/timbala');
  await write(machine, 'undone');
  const restoring = [
    'mkdir /var/lib/timbala/',
    'mv /var/lib/timbala/',
    'cp -a /mnt/backup/timbala/',
    'rm -f /var/lib/timbala/',
  ];
  machine.shell(['systemctl stop timbala', ...restoring.map(command), 'systemctl start timbala'].join('; '));
  assert.deepEqual(await written(machine), ['first']);

  machine.shell('dpkg --remove timbala; test ! -e /usr/bin/timbala; test -e /etc/default/timbala');
  assert.equal(processOf(machine), '0');
  assert.match(machine.shell('dpkg --purge timbala'), /data stays in \/var\/lib\/timbala/);
  machine.shell('test ! -e /etc/default/timbala; test ! -e /var/cache/timbala');
  machine.shell('dpkg --install /new.deb; systemctl start timbala');
  assert.deepEqual(await written(machine), ['first']);

  // The directory is now like one of a release whose HTTP was open.
  machine.shell('rm /var/lib/timbala/access');
  assert.match(machine.shell('! dpkg --install /new.deb'), /NOT upgraded[^]*TIMBALA_ALLOW_ANONYMOUS=admin/);
  machine.shell(command('mkdir -p /etc/timbala'));
  machine.shell(
    'cat >> /etc/default/timbala',
    'TIMBALA_KEY_FILE=/etc/timbala/timbala.key\nTIMBALA_ALLOW_ANONYMOUS=none\n',
  );
  machine.shell('dpkg --install /new.deb');
  await ready(machine);
  assert.match(machine.shell('curl --silent localhost:9080/api/v1/labels'), /LOG_IN_NEEDED/);
  assert.match(machine.shell('timbala export installed --format=jsonl --key-file=/etc/timbala/timbala.key'), /"first"/);
});

test('an upgrade leaves a node running that its cluster needs', { skip }, async (context) => {
  const machine = await boot(context);
  machine.shell('dpkg --install /new.deb');
  // A cluster of two can spare neither node. This one has HTTPS and a log-in, and demands certificates of clients.
  machine.shell(
    'openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=node ' +
      '-addext subjectAltName=IP:127.0.0.1 -keyout /node.key -out /node.crt; cat > /web.yml; chmod 644 /node.* /web.yml',
    'tls_server_config: { cert_file: node.crt, key_file: node.key,\n' +
      '  client_ca_file: node.crt, client_auth_type: RequireAndVerifyClientCert }\n' +
      `basic_auth_users: { alice: '${hashSync('secret', 4)}' }\n`,
  );
  const options = [
    'TIMBALA_PEERS=127.0.0.1:7946,127.0.0.1:8946',
    'TIMBALA_GOSSIP_BIND_ADDR=127.0.0.1:7946',
    'TIMBALA_WEB_CONFIG_FILE=/web.yml',
    'TIMBALA_HTTP_ADDR=https://127.0.0.1:9080',
    'NODE_EXTRA_CA_CERTS=/node.crt',
    'TIMBALA_CLIENT_CERT_FILE=/node.crt',
    'TIMBALA_CLIENT_KEY_FILE=/node.key',
  ];
  machine.shell('cat >> /etc/default/timbala; systemctl start timbala', `${options.join('\n')}\n`);
  const other = '--data-directory=/other --gossip-bind-addr=127.0.0.1:8946 --http-bind-addr=127.0.0.1:9081';
  machine.shell(`systemd-run --property=EnvironmentFile=/etc/default/timbala timbala ${other}`);
  const shown = '--cert /node.crt --key /node.key';
  await ready(machine, `${shown} https://127.0.0.1:9080`);
  const before = processOf(machine);
  assert.match(machine.shell('dpkg --install /new.deb'), /CLUSTER_NEEDS_NODE[^]*NOT restarted/);
  // The executable of this node was replaced under it.
  machine.shell(`curl --fail --cacert /node.crt ${shown} https://alice:secret@127.0.0.1:9080/api/v1/query?query=up`);
  assert.equal(processOf(machine), before);
});

for (const hasDisk of [false, true]) {
  test(`0.3.0 ${hasDisk ? 'with' : 'without'} a data disk is upgraded, and put back`, { skip }, async (context) => {
    const machine = await boot(context);
    packOld(machine);
    if (hasDisk) {
      addDisk(machine, '/var/lib/private/timbala');
      machine.shell('systemctl start /var/lib/private/timbala');
    }
    machine.shell('dpkg --install /old.deb; systemctl enable --now timbala');
    await write(machine, 'before');
    machine.shell('dpkg --install /new.deb');
    await write(machine, 'new');
    assert.equal(
      machine.shell(`stat --format=%U /proc/${processOf(machine)}; grep -c ^timbala: /etc/passwd`),
      'timbala\n1\n',
    );
    if (hasDisk) assertNeedsDisk(machine, '/var/lib/private/timbala');
    assert.deepEqual(await written(machine), ['before', 'new']);
    machine.shell('dpkg --install /old.deb');
    assert.deepEqual(await written(machine), ['before', 'new']);
  });
}

test(
  'the unit is copied by hand to a new machine with the disk of 0.3.0, and to a share',
  { skip },
  async (context) => {
    const machine = await boot(context);
    machine.shell('dpkg-deb --fsys-tarfile /new.deb | tar -x --strip-components=3 ./usr/bin/timbala');
    machine.shell('cat > timbala.service', readFileSync(join(repositoryRoot, 'deploy', 'timbala.service')));
    machine.shell('mkdir /disk; systemd-run --unit=earlier /timbala --data-directory=/disk');
    await write(machine, 'before');
    machine.shell('systemctl stop earlier');
    addDisk(machine, '/var/lib/private/timbala');

    // The lines of the manual for a directory of backups.
    machine.shell('mkdir -p /share /mnt/backups /etc/systemd/system/timbala.service.d');
    machine.shell('echo /share /mnt/backups none bind,nofail >> /etc/fstab; systemctl daemon-reload');
    const page = readFileSync(join(repositoryRoot, 'docs/operating/installing.md'), 'utf8');
    machine.shell('cat > /etc/systemd/system/timbala.service.d/backups.conf', /^\[Unit\][^`]*/m.exec(page)?.[0]);

    machine.shell(['useradd ', 'install timbala ', 'cp timbala.service '].map(command).join('; '));
    machine.shell(`install -d -o timbala /share/timbala; ${command('systemctl enable --now timbala')}`);
    assert.deepEqual(await written(machine), ['before']);
    const asNode = `nsenter --target=${processOf(machine)} --mount setpriv --reuid=timbala`;
    machine.shell(`${asNode} touch /mnt/backups/timbala/file; test -e /share/timbala/file`);
    assert.equal(machine.succeeds(`chmod 777 /opt; ${asNode} touch /opt/file`), false);
  },
);
