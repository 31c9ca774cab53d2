// A real node exporter on loopback, for real answers.
import { join } from 'node:path';
import { freeAddress } from '../support/ports.ts';
import { ServerProcess } from '../support/processes.ts';
import { findProgram } from '../support/servers.ts';
import type { ScriptedAnswer } from './scripted-targets.ts';
import { type Ending, scratchFolder } from './support.ts';

const program = findProgram('prometheus-node-exporter') ?? findProgram('node_exporter');
export const withoutNodeExporter =
  !program && 'SKIPPED, NOT PROVED: no node_exporter or prometheus-node-exporter is on the PATH';

/** Resolves to a function that asks it for a format. */
export async function startNodeExporter(t: Ending): Promise<(accept: string) => Promise<ScriptedAnswer>> {
  if (!program) throw new Error(withoutNodeExporter || '');
  const address = await freeAddress();
  const server = await ServerProcess.start({
    name: 'node exporter',
    command: program,
    commandArguments: [`--web.listen-address=${address}`, '--no-collector.systemd'],
    url: `http://${address}`,
    readyPath: '/',
    logFile: join(scratchFolder(), 'log'),
  });
  t.after(() => server.kill());
  return async (accept) => {
    const response = await fetch(`${server.url}/metrics`, { headers: { accept } });
    return {
      status: response.status,
      contentType: response.headers.get('content-type') ?? '',
      body: Buffer.from(await response.arrayBuffer()),
    };
  };
}
