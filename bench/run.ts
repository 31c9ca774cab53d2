// What all benchmarks share: options, the servers, and a directory per run that is removed when it ends.
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { removeDirectory, ServerProcess } from '../test/support/processes.ts';
import { minuteMs, secondMs, windowMs } from '../src/base/index.ts';
import { loadDefaults, prepared, type PreparedLoad, prepareLoad } from './load/generator.ts';
import { secondLoadBodies } from './load/second-load.ts';
import { seriesPerTarget } from './load/target.ts';
import type { Peer } from './peer.ts';
import { median, progress, type Row } from './report.ts';

export interface BenchOptions {
  readonly peers: readonly Peer[];
  /** Below it, each server gets a fresh directory for each round. */
  readonly workDirectory: string;
  readonly seed: number;
  /** 1: the sizes of the published table; 0.1: a tenth of the series or scrapes, for a quick look. */
  readonly scale: number;
  readonly rounds: number;
  readonly connections: number;
  /** Characters that are added to the labels of each series. */
  readonly labelPadding: number;
  /** The number of samples in each request is multiplied by this. */
  readonly requestScale: number;
  readonly captureFile: string | undefined;
}

/** A checkout of this repository, and its name in tables. */
export interface Version {
  readonly name: string;
  readonly checkout: string;
}

/** Longer than nodes wait before they compare a window that has ended. */
const graceMs = 10 * minuteMs;
/**
 * Loads end with the newest window that a cluster compares by now. In an open window, the comparison would come after the measurement,
 * and results would depend on the time of day.
 */
export const loadEndMs = Math.floor((Date.now() - graceMs) / windowMs) * windowMs;
export const scrapeIntervalMs = 15 * secondMs;

export function scaled(count: number, scale: number): number {
  return Math.max(1, Math.round(count * scale));
}

export interface LoadShape {
  /** At scale 1. */
  readonly seriesCount: number;
  readonly scrapesCount: number;
  /** Undefined: as the options say. */
  readonly connections?: number;
  /** Undefined: as many as Prometheus sends. */
  readonly samplesPerRequest?: number;
  /** The series end this long before `loadEndMs`, and are of other pods than those that do not. */
  readonly endedMs?: number;
  /** The second load has its own series, connections and requests. A smaller one has fewer scrapes. */
  readonly isSecond?: boolean;
}

/** The data that queries are measured on: 3,000 series over a day. */
export const dayOfSeries: LoadShape = { seriesCount: 3000, scrapesCount: 5760 };
export const fewSeries: LoadShape = { seriesCount: 3000, scrapesCount: 2000 };
export const manySeries: LoadShape = { seriesCount: 100_000, scrapesCount: 60 };
export const secondLoad: LoadShape = { ...dayOfSeries, isSecond: true };

const preparedLoads = new Map<string, PreparedLoad>();

/** Loads are kept for the whole run: making them takes longer than storing them. */
function kept<Wanted>(wanted: Wanted, prepare: (wanted: Wanted) => PreparedLoad): PreparedLoad {
  const key = JSON.stringify(wanted);
  const load = preparedLoads.get(key) ?? prepare(wanted);
  preparedLoads.set(key, load);
  return load;
}

/** Requests of this shape that end at `loadEndMs`. */
export function loadOf(options: BenchOptions, shape: LoadShape): PreparedLoad {
  if (shape.isSecond) {
    const scrapesCount = scaled(shape.scrapesCount, options.scale);
    const startMs = loadEndMs - scrapesCount * scrapeIntervalMs;
    const second = { seed: options.seed, startMs, intervalMs: scrapeIntervalMs, scrapesCount };
    return kept(second, () => prepared(secondLoadBodies(second)));
  }
  const durationMs = shape.scrapesCount * scrapeIntervalMs;
  const wanted = {
    ...loadDefaults,
    seed: options.seed,
    labelPadding: options.labelPadding + (shape.endedMs ? 1 : 0),
    shardsCount: shape.connections ?? options.connections,
    samplesPerBody: scaled(shape.samplesPerRequest ?? loadDefaults.samplesPerBody, options.requestScale),
    targetsCount: scaled(shape.seriesCount / seriesPerTarget, options.scale),
    startMs: loadEndMs - (shape.endedMs ?? 0) - durationMs,
    durationMs,
  };
  return kept(wanted, prepareLoad);
}

/** The servers in the order of a round. The first one and the direction change, because a server is affected by the one before it. */
export function rotated<Server>(servers: readonly Server[], round: number): Server[] {
  const first = round % servers.length;
  const order = [...servers.slice(first), ...servers.slice(0, first)];
  return Math.floor(round / servers.length) % 2 === 0 ? order : order.reverse();
}

/** Each server once in each round. */
export function* turns<Server extends { readonly name: string }>(
  what: string,
  rounds: number,
  servers: readonly Server[],
): Generator<Server> {
  for (let round = 0; round < rounds; round++) {
    for (const server of rotated(servers, round)) {
      progress(`${what}: round ${round + 1} of ${rounds}, ${server.name}`);
      yield server;
    }
  }
}

/** A server on a fresh directory for as long as `use` runs. */
export async function withServer<Result>(
  options: BenchOptions,
  peer: Peer,
  use: (server: ServerProcess, directory: string) => Promise<Result>,
): Promise<Result> {
  const directory = join(options.workDirectory, peer.name);
  removeDirectory(directory);
  mkdirSync(directory, { recursive: true });
  const server = await ServerProcess.start(await peer.launch({ directory }));
  try {
    return await use(server, directory);
  } finally {
    await server.kill();
    removeDirectory(directory);
  }
}

/** Figures of several rounds, gathered by measurement and server, for a table of medians. */
export class Measurements {
  readonly #rows = new Map<string, { readonly unit: string; readonly byServer: Map<string, number[]> }>();

  add(what: string, unit: string, server: string, value: number): void {
    const row = this.#rows.get(what) ?? { unit, byServer: new Map<string, number[]>() };
    this.#rows.set(what, row);
    row.byServer.set(server, [...(row.byServer.get(server) ?? []), value]);
  }

  /** In the order in which measurements were first added. */
  rows(): Row[] {
    return [...this.#rows].map(([what, { unit, byServer }]) => ({
      what,
      unit,
      figures: new Map([...byServer].map(([server, values]) => [server, median(values)])),
      turns: byServer,
    }));
  }
}
