// A real Alertmanager behind TLS and a password, and a receiver that notes what it notifies.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { hashSync } from 'bcryptjs';
import { hasOpenssl, signsNobody, TestCertificates } from '../fixtures/node/certificates.ts';
import { until } from '../fixtures/server/node.ts';
import { freeAddress } from '../support/ports.ts';
import { ServerProcess } from '../support/processes.ts';
import { findProgram } from '../support/servers.ts';
import type { Scratch } from './support.ts';

const program = findProgram('prometheus-alertmanager');
export const withoutAlertmanager =
  !(program && hasOpenssl) && 'SKIPPED, NOT PROVED: prometheus-alertmanager or openssl is missing';

export interface Notified {
  readonly status: 'firing' | 'resolved';
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
}

export interface TestAlertmanager {
  /** An entry of `alertmanagers` that reaches it. */
  readonly entry: object;
  readonly address: string;
  readonly notified: readonly Notified[];
  stop(): Promise<void>;
}

/** It takes the alerts of `mutedTenant`, but notifies nobody of them. */
export async function startAlertmanager(
  scratch: Pick<Scratch, 'directory' | 'write'>,
  mutedTenant?: string,
): Promise<TestAlertmanager> {
  const certificates = new TestCertificates();
  certificates.make('ca', undefined, '');
  certificates.make('server', 'ca', 'IP:127.0.0.1', ...signsNobody);
  const [caFile, certFile, keyFile] = ['ca.crt', 'server.crt', 'server.key'].map((name) =>
    scratch.write(name, certificates.read(name)),
  );
  const notified: Notified[] = [];
  const receiver = createServer((request, response) => {
    void json(request).then((body) => response.end(String(notified.push(...(body as { alerts: Notified[] }).alerts))));
  });
  await once(receiver.listen(0, '127.0.0.1'), 'listening');
  const config = {
    route: {
      receiver: 'test',
      group_by: ['...'],
      group_wait: '0s',
      group_interval: '1s',
      repeat_interval: '1h',
      routes: mutedTenant
        ? [{ receiver: 'nobody', matchers: [`tenant=${mutedTenant}`], group_by: ['alertname'], group_interval: '5m' }]
        : [],
    },
    receivers: [
      { name: 'nobody' },
      { name: 'test', webhook_configs: [{ url: `http://127.0.0.1:${(receiver.address() as AddressInfo).port}` }] },
    ],
  };
  const web = {
    tls_server_config: { cert_file: certFile, key_file: keyFile },
    basic_auth_users: { timbala: hashSync('pass wörd', 4) },
  };
  const address = await freeAddress();
  const server = await ServerProcess.spawn({
    name: 'alertmanager',
    command: program ?? '',
    commandArguments: [
      `--config.file=${scratch.write('alertmanager.yml', config)}`,
      `--web.config.file=${scratch.write('alertmanager-web.yml', web)}`,
      `--storage.path=${join(scratch.directory, 'alertmanager')}`,
      `--web.listen-address=${address}`,
      '--cluster.listen-address=',
    ],
    url: `https://${address}`,
    readyPath: '',
    logFile: join(scratch.directory, 'alertmanager.log'),
  });
  await until(() => server.logTail().includes('TLS is enabled'), 'Alertmanager listens');
  return {
    entry: {
      scheme: 'https',
      static_configs: [{ targets: [address] }],
      tls_config: { ca_file: caFile },
      basic_auth: { username: 'timbala', password_file: scratch.write('password', 'pass wörd\n') },
    },
    address,
    notified,
    async stop() {
      await server.kill();
      receiver.close();
    },
  };
}
