// A real nginx: in front of one node, below the path /timbala, or as the load balancer of several.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { present } from '../../src/base/index.ts';
import { blocksOf, pages } from './documented-commands.ts';
import { freePort } from './ports.ts';
import { ServerProcess } from './processes.ts';
import { findProgram } from './servers.ts';

const nginx = findProgram('nginx') ?? findProgram('/usr/sbin/nginx');

/** The `skip` of a test that needs it. */
export const withoutNginx =
  nginx === undefined && process.env['TIMBALA_TEST_REQUIRE_NGINX'] !== '1' && 'nginx is not installed';

const documented = (start: string): string =>
  present(
    pages.flatMap(({ text }) => blocksOf(text, 'nginx')).find((block) => block.startsWith(start)),
    'a block for nginx',
  );
export const documentedLocation = documented('location');
export const documentedUpstream = documented('upstream timbala {');

/** `lines`: those of its server, in which the port 9080 stands for `upstreamPort`. */
export const startNginx = (directory: string, lines: string, upstreamPort: number): Promise<ServerProcess> =>
  start(directory, `server { listen 80;\n${lines.replace(':9080', `:${upstreamPort}`)}\n}`, '/timbala');

/** `lines`: those of its section `http`, in which 10.0.0.1:9080 stands for the first of these ports, and so on. */
export const startBalancer = (directory: string, lines: string, ports: readonly number[]): Promise<ServerProcess> =>
  start(
    directory,
    lines.replaceAll(/10\.0\.0\.(\d):9080/g, (_, host: string) => `127.0.0.1:${ports[Number(host) - 1]}`),
    '',
  );

async function start(directory: string, lines: string, prefix: string): Promise<ServerProcess> {
  const port = await freePort();
  const log = join(directory, `${port}.log`);
  const config = join(directory, `${port}.conf`);
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    (kind) => `${kind}_temp_path ${join(directory, kind)};`,
  );
  const http = `access_log off; ${paths.join(' ')} ${lines.replace('listen 80;', `listen 127.0.0.1:${port};`)}`;
  writeFileSync(
    config,
    `daemon off; master_process off; pid ${log}.pid; error_log ${log}; events {}\nhttp { ${http} }`,
  );
  return ServerProcess.start({
    name: 'nginx',
    command: present(nginx, 'nginx'),
    commandArguments: ['-e', log, '-c', config],
    url: `http://127.0.0.1:${port}${prefix}`,
    logFile: log,
    readyPath: '/-/ready',
  });
}
