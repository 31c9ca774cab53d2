// A real Alertmanager behind a relay. It judges `endsAt` by its own clock, so the relay takes the shift of a node's clock out of alerts.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import type { Ending } from '../scrape/support.ts';
import { serve } from '../scrape/support.ts';
import { freeAddress } from '../support/ports.ts';
import { ServerProcess } from '../support/processes.ts';
import { findProgram } from '../support/servers.ts';

export const alertmanagerProgram = findProgram('prometheus-alertmanager');

interface Alert {
  readonly labels: Readonly<Record<string, string>>;
  readonly startsAt: string;
  readonly endsAt: string;
}

export interface DayAlertmanager {
  /** Of the relay, on loopback. */
  readonly port: number;
  /** The labels of the alerts that fire. Without being resolved, an alert would stay among them for four minutes. */
  firing(): Promise<Alert['labels'][]>;
}

export async function startAlertmanager(t: Ending, folder: string, shiftMs: number): Promise<DayAlertmanager> {
  if (!alertmanagerProgram)
    throw new Error("prometheus-alertmanager is not on the PATH; install Debian's package of that name");
  const address = await freeAddress();
  const config = join(folder, 'alertmanager.yml');
  writeFileSync(config, JSON.stringify({ route: { receiver: 'nobody' }, receivers: [{ name: 'nobody' }] }));
  const server = await ServerProcess.start({
    name: 'alertmanager',
    command: alertmanagerProgram,
    commandArguments: [
      `--config.file=${config}`,
      `--storage.path=${join(folder, 'alertmanager')}`,
      `--web.listen-address=${address}`,
      '--cluster.listen-address=',
    ],
    url: `http://${address}`,
    readyPath: '/-/ready',
    logFile: join(folder, 'alertmanager.log'),
  });
  t.after(() => server.kill());
  const url = `${server.url}/api/v2/alerts`;
  const unshifted = (time: string): Date => new Date(Date.parse(time) - shiftMs);
  const forward = (alerts: readonly Alert[]): Promise<Response> =>
    fetch(url, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(
        alerts.map((alert) => ({ ...alert, startsAt: unshifted(alert.startsAt), endsAt: unshifted(alert.endsAt) })),
      ),
    });
  const relay = await serve(t, (request, response) => {
    json(request)
      .then((alerts) => forward(alerts as Alert[]))
      // Alerts are rare, so a sender usually needs a new connection, and a look-up of the name.
      .then(async (answer) => response.writeHead(answer.status, { connection: 'close' }).end(await answer.text()))
      .catch(() => response.destroy());
  });
  return {
    port: Number(relay.split(':')[1]),
    firing: async () => ((await (await fetch(url)).json()) as Alert[]).map(({ labels }) => labels),
  };
}
