// Exporters on loopback, and a node beside a real Prometheus with the same file, for the tests of scraping.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { TargetsPage } from '../../src/api/index.ts';
import { minuteMs } from '../../src/base/index.ts';
import { skipReason } from '../differential/pair.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { discoveringPrometheus, findPrometheus, startPrometheus, startTimbala } from '../support/servers.ts';

/** The context of a test is one. */
export interface Ending {
  after(end: () => unknown): void;
}

export function withEnding<Result>(work: (t: Ending) => Promise<Result>): Promise<Result> {
  const ends: (() => unknown)[] = [];
  return work({ after: (end) => ends.push(end) }).finally(() => Promise.all(ends.map((end) => end())));
}

export const textType = { 'content-type': 'text/plain; version=0.0.4' };
const prometheus = findPrometheus(3, false);
export const withoutPrometheus = !prometheus && skipReason;

/** Resolves to its address. */
export async function serve(t: Ending, listener: RequestListener): Promise<string> {
  const server = createServer({ keepAliveTimeout: 5 * minuteMs }, listener).listen(0, '127.0.0.1');
  t.after(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** The folder is removed when the process ends, after the servers that use it. */
export function scratchFolder(): string {
  const folder = temporaryDirectory('scrape');
  process.setMaxListeners(0).on('exit', () => removeDirectory(folder));
  return folder;
}

export async function dataAt<Data>(url: string, path: string, headers = {}): Promise<Data> {
  const response = await fetch(`${url}/api/v1/${path}`, { headers });
  const text = await response.text();
  assert.ok(response.ok, text);
  return (JSON.parse(text) as { data: Data }).data;
}

/** Repeats the assertions until they hold. The limit ends only a test that hangs. */
export async function eventually<Result>(check: () => Result | Promise<Result>): Promise<Result> {
  for (const endMs = performance.now() + 3 * minuteMs; ; await sleep(200)) {
    try {
      return await check();
    } catch (error) {
      if (performance.now() > endMs) throw error;
    }
  }
}

/** `ofNode`: sections that Prometheus would refuse. */
export async function startBoth(t: Ending, settings: object, ofNode = {}) {
  const folder = scratchFolder();
  const config = JSON.stringify(settings, undefined, 1);
  const usual = prometheus?.path ?? assert.fail(skipReason);
  const theirs = await startPrometheus({
    directory: join(folder, 'prometheus'),
    binary: /(?:kubernetes|consul|docker|ec2)_sd_configs/.test(config) ? discoveringPrometheus(usual) : usual,
    config,
    extraArguments: ['--enable-feature=exemplar-storage', '--scrape.discovery-reload-interval=500ms'],
  });
  t.after(() => theirs.kill());
  const ours = await startTimbala({
    directory: join(folder, 'timbala'),
    config: JSON.stringify({ ...settings, ...ofNode }, undefined, 1),
    extraArguments: ['--scrape=on'],
  });
  t.after(() => ours.kill());
  return { ours: ours.url, theirs: theirs.url };
}

/** What does not depend on the moment, with the values of parameters masked. A node also lists invalid targets, which Prometheus logs. */
export async function comparableTargets(url: string): Promise<string[]> {
  const { activeTargets, droppedTargets } = await dataAt<TargetsPage>(url, 'targets');
  const shown = [
    ...activeTargets.map((each) => [
      each.scrapePool,
      each.labels,
      each.scrapeUrl.replaceAll(/=[^&]*/g, '='),
      each.scrapeInterval,
      each.scrapeTimeout,
      each.discoveredLabels,
    ]),
    ...droppedTargets
      .filter(({ reason = 'dropped' }) => reason.startsWith('dropped'))
      .map((each) => [each.scrapePool, each.discoveredLabels]),
  ];
  return shown
    .map((each) => JSON.stringify(each, (name, value: unknown) => (name.startsWith('__param_') ? '' : value)))
    .sort();
}

/** Waits until both list the same targets, for which `holds` is true. Resolves to their number. */
export function sameTargets(
  { ours, theirs }: { ours: string; theirs: string },
  holds: (text: string) => boolean,
  whileTheyDiffer?: () => Promise<void>,
): Promise<number> {
  return eventually(async () => {
    const [own, expected] = await Promise.all([comparableTargets(ours), comparableTargets(theirs)]);
    if (own.join() !== expected.join()) await whileTheyDiffer?.();
    assert.deepEqual(
      own.filter((each) => !expected.includes(each)).slice(0, 2),
      expected.filter((each) => !own.includes(each)).slice(0, 2),
    );
    assert.equal(own.length, expected.length);
    assert.ok(holds(own.join('\n')), `both lack what ${holds} wants`);
    return own.length;
  });
}
