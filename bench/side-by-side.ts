// Versions of our node take a load side by side, in alternating slices, because the speed of a shared machine changes within seconds.
import { setTimeout as sleep } from 'node:timers/promises';
import { minuteMs } from '../src/base/index.ts';
import type { ServerProcess } from '../test/support/processes.ts';
import { cpuMeter } from '../test/support/usage.ts';
import { quantile, type SendReport } from './load/sender.ts';
import type { Peer } from './peer.ts';
import { type BenchOptions, rotated, withServer } from './run.ts';

const slicesCount = 40;
const idlePollMs = 100;

export interface Started {
  readonly peer: Peer;
  readonly server: ServerProcess;
  readonly directory: string;
}

/** The servers that run together. A peer runs alone, because it would do the work that it puts off during the others' slices. */
export function groupsOf<Member extends Pick<Peer, 'name' | 'isOurs'>>(
  peers: readonly Member[],
): { readonly name: string; readonly peers: readonly Member[] }[] {
  const groups = Map.groupBy(peers, ({ name, isOurs }) => (isOurs ? 'timbala' : name));
  return Array.from(groups, ([name, members]) => ({ name, peers: members }));
}

/** Each of the servers on a fresh directory for as long as `use` runs. */
export function withGroup(
  options: BenchOptions,
  [peer, ...others]: readonly Peer[],
  use: (group: readonly Started[]) => Promise<void>,
): Promise<void> {
  if (!peer) return use([]);
  return withServer(options, peer, (server, directory) =>
    withGroup(options, others, (rest) => use([{ peer, server, directory }, ...rest])),
  );
}

/** The servers with further flags, which are given by their names or as 'ours', and with the text of prometheus.yml. */
export const withArguments = (
  peers: readonly Peer[],
  flags: Readonly<Record<string, readonly string[]>>,
  config?: string,
): Peer[] =>
  peers.map((peer) => ({
    ...peer,
    launch: (options) =>
      peer.launch({
        ...options,
        extraArguments: flags[peer.isOurs ? 'ours' : peer.name] ?? [],
        ...(config && { config }),
      }),
  }));

/** Waits until the servers have stored and merged what they got, so that this does not count as the time of a query. */
export async function untilIdle(group: readonly Pick<Started, 'server'>[]): Promise<void> {
  for (let waitedMs = 0; waitedMs < minuteMs; waitedMs += idlePollMs) {
    const meters = group.map(({ server }) => cpuMeter(server.pid));
    await sleep(idlePollMs);
    if (meters.every((usedMs) => usedMs() < 0.03 * idlePollMs)) return;
  }
}

/** Whose turn it is, and with which bodies. */
export function* slicesOf<Server, Body>(
  servers: readonly Server[],
  bodies: readonly Body[],
): Generator<[Server, Body[]]> {
  const length = servers.length === 1 ? bodies.length : Math.ceil(bodies.length / slicesCount);
  for (let slice = 0; slice * length < bodies.length; slice++) {
    for (const server of rotated(servers, slice)) yield [server, bodies.slice(slice * length, (slice + 1) * length)];
  }
}

/** Over all slices that a server got. */
export const total = (reports: readonly SendReport[], field: 'elapsedMs' | 'retriesCount'): number =>
  reports.reduce((sum, report) => sum + report[field], 0);

export function latencyMs(reports: readonly SendReport[], rank: number): number {
  const sorted = reports.flatMap(({ latenciesMs }) => latenciesMs).sort((a, b) => a - b);
  return quantile(sorted, rank);
}
