// A real nginx in front of a node, below the path /timbala.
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

export const documentedLocation = present(pages.flatMap(({ text }) => blocksOf(text, 'nginx'))[0], 'a block for nginx');

/** `lines`: those of its server, in which the port 9080 stands for `upstreamPort`. */
export async function startNginx(directory: string, lines: string, upstreamPort: number): Promise<ServerProcess> {
  const port = await freePort();
  const [log, config] = [join(directory, `${port}.log`), join(directory, `${port}.conf`)];
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    (kind) => `${kind}_temp_path ${join(directory, kind)};`,
  );
  const server = `server { listen 127.0.0.1:${port};\n${lines.replace(':9080', `:${upstreamPort}`)}\n}`;
  writeFileSync(
    config,
    `daemon off; master_process off; pid ${log}.pid; events {}\nhttp { access_log off; ${paths.join(' ')} ${server} }`,
  );
  return ServerProcess.start({
    name: 'nginx',
    command: present(nginx, 'nginx'),
    commandArguments: ['-e', log, '-c', config],
    url: `http://127.0.0.1:${port}/timbala`,
    logFile: log,
    readyPath: '/-/ready',
  });
}
