// What can happen to a cluster, each with its end: after it the cluster has all its nodes again, or has been told to do without.
import { setTimeout as sleep } from 'node:timers/promises';
import { hourMs, secondMs } from '../../src/base/index.ts';
import { encodeWriteRequest, wrapSnappy } from '../../src/wire/index.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { lastReleaseVersion, release, type ReleaseVersion } from '../support/last-release.ts';
import { repositoryRoot } from '../support/servers.ts';
import type { FleetNode } from './fleet.ts';
import type { Cut } from './machines.ts';
import { mendedTimeoutMs, type Stage, wholeTimeoutMs } from './stage.ts';

export interface Fault {
  readonly name: string;
  /** What the machines must be capable of. */
  readonly needs?: 'cut' | 'fill';
  /** The load goes on for so long afterwards. */
  readonly afterMs: number;
  happen(stage: Stage): Promise<void>;
}

/** How long a fault lasts: milliseconds, or until this has happened. */
export type Lasting = number | (() => Promise<void>);

const restMs = 2 * secondMs;

const last = (lasting: Lasting): Promise<void> => (typeof lasting === 'number' ? sleep(lasting) : lasting());

export function nothing(durationMs: number, name = 'steady'): Fault {
  return { name, afterMs: durationMs, happen: async () => {} };
}

/** SIGKILL, some time without it, and back. */
export function killed(index: number, lasting: Lasting): Fault {
  return {
    name: `SIGKILL of node ${index}`,
    afterMs: restMs,
    async happen({ fleet }) {
      const node = fleet.node(index);
      await node.kill();
      await last(lasting);
      await node.start();
    },
  };
}

/** SIGTERM, and back; no rest between a node that is ready and what comes next. */
export function restarted(index: number, downMs: number): Fault {
  return {
    name: `restart of node ${index}${downMs > 0 ? `, ${downMs / secondMs} s away` : ''}`,
    afterMs: 0,
    async happen({ fleet }) {
      const node = fleet.node(index);
      await node.stop();
      await sleep(downMs);
      await node.start();
    },
  };
}

/** A step of a rolling restart: the fault happens as soon as the cluster says that the node may stop. */
export function inTurn(index: number, fault: Fault): Fault {
  return {
    ...fault,
    afterMs: 0,
    async happen(stage) {
      const askedMs = performance.now();
      await stage.fleet.mayStop(stage.fleet.node(index), mendedTimeoutMs);
      stage.journal.note(`it may stop after ${((performance.now() - askedMs) / secondMs).toFixed(1)} s`);
      await fault.happen(stage);
    },
  };
}

/** SIGTERM, and back as another version, which finds a WAL and new parts of the one before. */
function exchanged(index: number, name: string, programOf: () => string): Fault {
  return {
    name: `node ${index} ${name}`,
    afterMs: 0,
    async happen({ fleet }) {
      const node = fleet.node(index);
      await node.flush();
      await node.stop();
      node.program = programOf();
      await node.start();
    },
  };
}

export const upgraded = (index: number): Fault => exchanged(index, 'is upgraded', () => repositoryRoot);
export const setBack = (index: number): Fault =>
  exchanged(index, `is set back to ${lastReleaseVersion}`, () => release(lastReleaseVersion));

async function killTogether(nodes: readonly FleetNode[], lasting: Lasting): Promise<void> {
  await Promise.all(nodes.map((node) => node.kill()));
  await last(lasting);
  await Promise.all(nodes.map((node) => node.start()));
}

/** Two of them away at once: what owners two of which are away hold is warned of; writes go on where two nodes are left. */
export function bothKilled(indexes: readonly [number, number], lasting: Lasting): Fault {
  return {
    name: `SIGKILL of nodes ${indexes.join(' and ')}`,
    afterMs: restMs,
    happen: ({ fleet }) =>
      killTogether(
        indexes.map((index) => fleet.node(index)),
        lasting,
      ),
  };
}

export function zoneLost(zone: string, lasting: Lasting): Fault {
  return {
    name: `SIGKILL of zone ${zone}`,
    afterMs: restMs,
    happen: ({ fleet }) =>
      killTogether(
        fleet.members.filter((node) => node.zone === zone),
        lasting,
      ),
  };
}

/** As if the power had failed. */
export const allKilled: Fault = {
  name: 'SIGKILL of all at once',
  afterMs: restMs,
  happen: ({ fleet }) => killTogether(fleet.members, 0),
};

export function stuck(index: number, lasting: Lasting): Fault {
  return {
    name: `node ${index} is stuck (SIGSTOP)`,
    afterMs: restMs,
    async happen({ fleet }) {
      const node = fleet.node(index);
      node.pause();
      await last(lasting);
      node.resume();
      await fleet.reconnected(node, wholeTimeoutMs);
    },
  };
}

/** It runs for a fifth of the time, in turns so short that nobody takes it for dead. All promises hold, also its own. */
export function slowed(index: number, durationMs: number): Fault {
  return {
    name: `node ${index} is slow`,
    afterMs: restMs,
    async happen({ fleet }) {
      const { pid } = fleet.node(index).process;
      for (const endMs = performance.now() + durationMs; performance.now() < endMs; await sleep(100)) {
        process.kill(pid, 'SIGSTOP');
        await sleep(400);
        process.kill(pid, 'SIGCONT');
      }
    },
  };
}

/** An attempt to connect that began during a cut can still fail for so long, and with it the requests that wait for it. */
const connectingMsMax = 3 * secondMs;
const cutNames = { both: 'is cut off', in: 'does not hear the others', out: 'is not heard by the others' };

export function isolated(index: number, how: Cut, lasting: Lasting): Fault {
  return {
    name: `node ${index} ${cutNames[how]}`,
    needs: 'cut',
    afterMs: restMs,
    async happen({ fleet }) {
      const node = fleet.node(index);
      node.cut(how);
      await last(lasting);
      node.machine.mend();
      await sleep(connectingMsMax);
      await fleet.reconnected(node, wholeTimeoutMs);
    },
  };
}

/** The node goes on once there is room, or has ended and is started again. */
export function diskFull(index: number, lasting: Lasting): Fault {
  return {
    name: `node ${index} has a full disk`,
    needs: 'fill',
    afterMs: restMs,
    async happen({ fleet, journal }) {
      const node = fleet.node(index);
      node.fillDisk();
      await last(lasting);
      node.machine.freeDisk();
      if (node.process.exited) {
        journal.note(`${node.name} had ended: its disk was full`);
        await node.start();
      } else await fleet.storing(node, wholeTimeoutMs);
    },
  };
}

/** An empty directory at the same address. */
export function wiped(index: number): Fault {
  return {
    name: `node ${index} is wiped`,
    afterMs: restMs,
    async happen({ fleet }) {
      const node = fleet.node(index);
      await node.kill();
      node.wipe();
      await node.start();
      fleet.noteLostStore();
    },
  };
}

/** With `spacingMs` between their starts, many nodes do not take all CPU time from the members while they load their code. */
export function added(count: number, spacingMs = 0): Fault {
  return {
    name: `${count} added ${spacingMs > 0 ? 'in turn' : 'at once'}`,
    afterMs: restMs,
    async happen({ fleet, journal }) {
      const nodes = Array.from({ length: count }, () => fleet.add());
      await Promise.all(nodes.map((node, index) => sleep(index * spacingMs).then(() => node.start())));
      const tookMs = await fleet.whole('moved', mendedTimeoutMs);
      journal.note(`filled ${(tookMs / secondMs).toFixed(1)} s after all were active`);
    },
  };
}

/** A further node, of a release or of this version, must take the pieces that the members pick out of their parts. */
export function filledByPieces(version?: ReleaseVersion): Fault {
  return {
    name: `a node of ${version ?? 'this version'} is added and filled`,
    afterMs: restMs,
    async happen({ fleet, journal }) {
      await Promise.all(fleet.members.map((member) => member.flush()));
      const node = fleet.add();
      if (version) node.program = release(version);
      await node.start();
      await fleet.filled(node, wholeTimeoutMs);
      const refused = /^.*(?:PART_CORRUPT|PART_VERSION|PIECE_INVALID).*$/m.exec(node.process.logTail(100_000));
      if (refused) journal.violated(`${node.name} says ${refused[0]}`);
      await fleet.whole('members', wholeTimeoutMs);
    },
  };
}

/** They hand over at the same time. */
export function decommissioned(...indexes: readonly number[]): Fault {
  return {
    name:
      indexes.length > 1 ? `nodes ${indexes.join(', ')} are decommissioned` : `node ${indexes[0]} is decommissioned`,
    afterMs: restMs,
    async happen({ fleet, journal }) {
      const nodes = indexes.map((index) => fleet.node(index));
      for (const node of nodes) await node.decommission();
      const leave = async (node: FleetNode): Promise<void> => {
        const tookMs = await fleet.left(node, mendedTimeoutMs);
        journal.note(`${node.name} had handed over all that it held after ${(tookMs / secondMs).toFixed(1)} s`);
        await node.stop();
      };
      await Promise.all(nodes.map(leave));
    },
  };
}

/** In an idle cluster: nothing is left to move or to repair, and then a write is acknowledged. */
export const writtenAtRest: Fault = {
  name: 'the members come to rest, and take a write',
  afterMs: 0,
  async happen({ fleet, journal, writers }) {
    const tookMs = await fleet.whole('mended', mendedTimeoutMs);
    journal.note(`${fleet.members.length} members were at rest after ${(tookMs / secondMs).toFixed(1)} s`);
    await writers[0]?.writeOnce();
  },
};

const deletedName = 'cluster_test_deleted';
const deletedSeriesCount = 50;

async function writeDeleted(node: FleetNode, timestampMs: number, factor: number): Promise<void> {
  const series = Array.from({ length: deletedSeriesCount }, (_, index) => ({
    labels: ['__name__', deletedName, 'series', String(index)],
    timestampsMs: [timestampMs],
    values: Float64Array.of(index * factor),
  }));
  await node.write(wrapSnappy(encodeWriteRequest(series)));
}

/** Wrong values are deleted and written anew while one owner is away that holds them. */
export function deleted(awayIndex: number, takenAtIndex: number): Fault {
  return {
    name: `a delete while node ${awayIndex} is away`,
    afterMs: restMs,
    async happen(stage) {
      const { fleet, journal } = stage;
      const away = fleet.node(awayIndex);
      const takenAt = fleet.node(takenAtIndex);
      const timestampMs = Date.now() - 10 * hourMs;
      await writeDeleted(away, timestampMs, 2);
      await away.kill();
      await takenAt.deleteSeries(deletedName);
      await writeDeleted(takenAt, timestampMs, 1);
      await away.start();
      const check = async (): Promise<void> => {
        for (const node of fleet.members) {
          const found = await new PrometheusApi(node.url).raw(`${deletedName}[1h]`, timestampMs + 1);
          const rightCount = found.filter(
            ({ metric, values }) => Number(values[0]?.[1]) === Number(metric['series']),
          ).length;
          if (rightCount < deletedSeriesCount || found.length > rightCount) {
            journal.violated(`${rightCount} of ${found.length} series have their corrected value at ${node.name}`);
          }
        }
      };
      await check();
      stage.lastChecks.push(check);
    },
  };
}
