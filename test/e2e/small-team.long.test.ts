// Walks docs/operating/small-team.md: pastes each of its blocks into bash, with other ports and another home, and checks what the page says
// after it. The node exporter, Alertmanager and Prometheus are real. Each test continues where the one before it has ended.
// The recipes to which the page links at its end are then tried on this node.
import assert from 'node:assert/strict';
import { copyFileSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, suite, test } from 'node:test';
import { dayMs } from '../../src/base/index.ts';
import { blocksOf, command, pages, walkedPage } from '../support/documented-commands.ts';
import { freeAddress, freeAddresses } from '../support/ports.ts';
import { removeDirectory, ServerProcess, temporaryDirectory } from '../support/processes.ts';
import { findPrometheus, findProgram, repositoryRoot, startPrometheus } from '../support/servers.ts';
import { replaced, Terminal } from '../support/terminal.ts';

const page = pages.find(({ file }) => file === walkedPage)?.text ?? '';
const missing = ['curl', 'prometheus-node-exporter', 'prometheus-alertmanager'].filter(
  (program) => !findProgram(program),
);
const skip = missing.length > 0 && `SKIPPED, NOT PROVED: ${missing.join(', ')} must be on the PATH`;
const prometheus = findPrometheus(2);

const directory = temporaryDirectory('small-team');
const [exporter = '', alertmanager = '', ...gossip] = await freeAddresses(5);
const servers: ServerProcess[] = [];

const [stopNode] = /(?<=`)kill \$![^`]+/.exec(page) ?? assert.fail('the page does not say how to stop the node');
const unread = blocksOf(page, 'sh');
/** The next block of the page. It must contain this text. */
function next(text: string): string {
  const block = unread.shift() ?? '';
  assert.ok(block.includes(text), `expected a block with ${text}, and the next one is:\n${block}`);
  return block;
}

async function newMachine(index: number) {
  const home = join(directory, `home-${index}`);
  const address = await freeAddress();
  mkdirSync(home);
  const addresses = {
    'localhost:9080': address,
    'localhost:9100': exporter,
    'localhost:9093': alertmanager,
    '10.0.0.1,10.0.0.2,10.0.0.3': gossip.join(),
    // A machine has the usual port for itself.
    '--peers=': `--gossip-bind-addr=${gossip[index]} --peers=`,
  };
  const terminal = new Terminal(
    repositoryRoot,
    { HOME: home, TIMBALA_HTTP_BIND_ADDR: address, TIMBALA_HTTP_ADDR: address },
    addresses,
  );
  return { terminal, address, addresses, folder: join(home, 'timbala-team') };
}
const machines = await Promise.all([newMachine(0), newMachine(1), newMachine(2)]);
const [first, ...others] = machines;
const { terminal } = first;

/** What the page does not ask for, but promises. */
const ask = (path: string, user = 'alice', address = first.address): string =>
  `curl -s -u ":$(cat ${user}.token)" 'http://${address}/api/v1/${path}'`;
const query = (text: string, user?: string, address?: string): string =>
  ask(`query?query=${encodeURIComponent(text)}`, user, address);
const dataOf = async (line: string) => JSON.parse(await terminal.paste(line)).data;

function startServer(program: string, address: string, ...options: string[]): Promise<ServerProcess> {
  return ServerProcess.start({
    name: program,
    command: program,
    commandArguments: [`--web.listen-address=${address}`, ...options],
    url: `http://${address}`,
    readyPath: '/metrics',
    logFile: join(directory, `${program}.log`),
  });
}

after(async () => {
  for (const machine of machines) machine.terminal.close();
  await Promise.all(servers.map((server) => server.kill()));
  removeDirectory(directory);
});

suite('one node for a small team', { skip }, () => {
  let firstStep = '';
  let startNode = '';

  before(async () => {
    const config = join(directory, 'alertmanager.yml');
    writeFileSync(config, 'route: {receiver: nobody}\nreceivers: [{name: nobody}]\n');
    const options = [`--config.file=${config}`, `--storage.path=${directory}`, '--cluster.listen-address='];
    servers.push(await startServer('prometheus-alertmanager', alertmanager, ...options));
    servers.push(
      await startServer('prometheus-node-exporter', exporter, '--collector.disable-defaults', '--collector.cpu'),
    );
  });

  test('the files are written and checked, and the node starts', async () => {
    firstStep = next('alias timbala') + next('mkdir');
    assert.match(await terminal.paste(firstStep), /^timbala \d/m);
    await terminal.paste(next('key create'));
    const checked = await terminal.paste(next('> timbala.yml'));
    for (const count of [/\b1 job\b/, /\b3 rules\b/]) assert.match(checked, count);
    startNode = next('/-/ready');
    assert.match(await terminal.paste(startNode), /ready/i);
    const [token = ''] = /^timbala_\w+$/m.exec(await terminal.paste(next('token create'))) ?? [];
    writeFileSync(join(first.folder, 'alice.token'), token);
    const body = new URLSearchParams({ password: token });
    assert.equal(
      (await fetch(`http://${first.address}/login`, { method: 'POST', body, redirect: 'manual' })).status,
      303,
    );
  });

  test('it scrapes, and receives from a script', async () => {
    await terminal.pasteUntil(next('query=up'), /"job":"node".*,"1"\]/);
    assert.match(await terminal.paste(next('task_success')), /"task":"trial".*,"0"\]/);
  });

  test('it receives from Prometheus', { skip: !prometheus && 'SKIPPED, NOT PROVED: no prometheus' }, async (t) => {
    const folder = join(directory, 'prometheus');
    mkdirSync(folder);
    copyFileSync(join(first.folder, 'sender.token'), join(folder, 'sender.token'));
    const job = `scrape_configs: [{job_name: sent, scrape_interval: 1s, static_configs: [{targets: ['${exporter}']}]}]\n`;
    const config = job + replaced(blocksOf(page, 'yaml').join(''), first.addresses);
    const sender = await startPrometheus({ binary: prometheus?.path ?? '', directory: folder, config });
    t.after(() => sender.kill());
    await terminal.pasteUntil(query('up{job="sent"}'), /,"1"\]/);
  });

  test('the alert reaches Alertmanager, and the rule records', async () => {
    const both = /The task trial has failed.*"alertname":"TaskFailed"[^]*"instance:cpu_busy:ratio"/;
    await terminal.pasteUntil(next('/api/v2/alerts'), both);
    assert.deepEqual((await dataOf(ask('status/node'))).problems, []);
  });

  test('the limits and the retention are in force', async () => {
    const limits = await terminal.paste(next('config get limits'));
    assert.match(limits, /series: 500000\n[^]*series_per_metric: 20000\n[^]*keep: 1y/);
    assert.equal((await dataOf(ask('status/storage'))).retention.entries[0].keepMs, 365 * dayMs);
  });

  test('a backup is made at the start and by hand, and the next is due at night', async () => {
    assert.match(await terminal.paste(next('backup verify')), /(?:^\S+ +complete .*\n){2}/m);
    const { everyMs, nextMs } = (await dataOf(ask('status/storage'))).backups;
    assert.equal(everyMs, dayMs);
    assert.match(new Date(nextMs).toISOString(), /T03:30:00/);
  });

  test('a wrong retention hides a sample, and its correction brings it back', async () => {
    const search = query('rehearsal[30d]');
    await terminal.paste(`${ask('import/prometheus')} -d 'rehearsal 1 ${Date.now() - 6 * dayMs}'`);
    assert.match(await terminal.paste(search), /"rehearsal"/);
    await terminal.paste("sed -i 's/keep: 1y/keep: 1d/' timbala.yml");
    await terminal.pasteUntil(search, /"result":\[\]/);
    await terminal.pasteUntil(
      ask('status/problems'),
      /retention of 24 hours .* hides the samples.*timbala\.yml, line \d+/,
    );
    await terminal.paste("sed -i 's/keep: 1d/keep: 1y/' timbala.yml");
    await terminal.pasteUntil(search, /"rehearsal"/);
    await terminal.pasteUntil(ask('status/problems'), /"problems":\[\]/);
  });

  test('a lost disk is restored, and backups go on', async () => {
    await terminal.paste(`${stopNode}\nrm -r data\n${startNode}`);
    for (const line of [
      command('timbala restore --from=/mnt/backups/timbala --http-addr'),
      command('timbala backup --to=/mnt/backups/timbala --take-over'),
    ])
      await terminal.paste(line.replace('/mnt/backups/timbala', 'backups').replace(/ --http-addr=\S+/, ''));
    assert.match(await terminal.paste(query('task_success[30d]')), /"task":"trial".*,"0"\]/);
    // It came after the last backup.
    assert.match(await terminal.paste(query('rehearsal[30d]')), /"result":\[\]/);
    await terminal.paste('timbala backup --to=backups');
    await terminal.pasteUntil(ask('status/node'), /"problems":\[\]/);
  });

  test('the node grows into a cluster, which outlasts the loss of its disk and continues its backups', async () => {
    const startMember = command('timbala --peers=');
    for (const { terminal: other, folder } of others) {
      await other.paste(firstStep);
      for (const name of ['timbala.yml', 'rules.yml', 'timbala.key'])
        copyFileSync(join(first.folder, name), join(folder, name));
      symlinkSync(join(first.folder, 'backups'), join(folder, 'backups'));
      await other.paste(startMember);
    }
    await terminal.paste(`${stopNode}\n${startMember}`);
    await terminal.pasteUntil('curl -fs http://localhost:9080/-/ready || true', /ready/i);
    const status = await terminal.paste(command('timbala cluster may-stop'));
    for (const address of gossip) assert.match(status, new RegExp(`${address} .*active`));
    assert.match(status, /survives the loss of one node/);
    await terminal.paste('timbala backup --to=backups');

    await terminal.paste(`${stopNode}\nrm -r data`);
    const trial = /"task":"trial".*,"0"\]/;
    for (const { address } of others)
      assert.match(await terminal.paste(query('task_success[30d]', 'alice', address)), trial);
    await terminal.paste(startMember);
    await terminal.pasteUntil(`${query('task_success[30d]')} || true`, trial);
    await terminal.paste('timbala cluster may-stop --wait=5m');
    await terminal.paste('timbala backup --to=backups');
    for (const { address } of machines)
      await terminal.pasteUntil(ask('status/node', 'alice', address), /"problems":\[\]/);
  });

  test('a cardinality spike is stopped at the limit, and other metrics go on', async () => {
    const write = `${ask('import/prometheus', 'sender')} --data-binary @-`;
    assert.match(await terminal.paste(`seq 21000 | sed 's/.*/spike{id="&"} 1/' | ${write}`), /SAMPLES_SKIPPED\D+1000 /);
    await terminal.paste(`echo 'calm 1' | ${write}`);
    assert.match(await terminal.paste(query('count(spike) + count(calm)')), /,"20001"\]/);
  });

  // A refused write is a problem on Status for ten minutes, and the tests above expect none.
  test('each token may do what the role says, and nobody else gets in', async () => {
    assert.equal((await fetch(`http://${first.address}/api/v1/query?query=up`)).status, 401);
    assert.match(await terminal.paste(query('up', 'grafana')), /"status":"success"/);
    assert.match(await terminal.paste(query('up', 'sender')), /ROLE_MISSING/);
    assert.match(await terminal.paste(`${ask('import/prometheus', 'grafana')} -d 'a 1'`), /ROLE_MISSING/);
    await terminal.pasteUntil(ask('status/problems'), /writes were refused .*: grafana with curl/);
  });

  test('no block of the page was left out', () => assert.deepEqual(unread, []));
});
