// A data directory that is set back to an earlier state in place (a snapshot of the file system): nothing in it tells, its peers
// do. Real processes.
import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { LocalCluster, type LocalNode } from '../support/local-cluster.ts';

/** Each node writes its own metrics within this time after its start, and greets every other. */
const settleMs = 5000;
const healMs = 60_000;

async function until(timeoutMs: number, condition: () => boolean | Promise<boolean>): Promise<boolean> {
  const deadlineMs = performance.now() + timeoutMs;
  while (performance.now() < deadlineMs) {
    if (await condition()) return true;
    await sleep(100);
  }
  return false;
}

/** The directory itself stays: replaced by a copy it would be known as one. */
function setBack(data: string, snapshot: string): void {
  for (const name of readdirSync(data)) rmSync(join(data, name), { recursive: true });
  cpSync(snapshot, data, { recursive: true });
}

/** Runs a member while its peers are frozen, until it has flushed its replayed WAL. */
async function runAlone(node: LocalNode, peers: readonly LocalNode[], end: 'stop' | 'kill'): Promise<void> {
  for (const peer of peers) process.kill(peer.process.pid, 'SIGSTOP');
  const flushesCount = (): number => node.process.logTail(1e6).split('generation-flushed').length;
  const before = flushesCount();
  await node.spawn();
  assert.ok(await until(healMs, () => flushesCount() > before), 'it flushes its WAL');
  await node[end]();
  for (const peer of peers) process.kill(peer.process.pid, 'SIGCONT');
}

async function setBackAndHeal(ends: readonly ('stop' | 'kill')[]): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'timbala-set-back-'));
  const cluster = await LocalCluster.start({ directory, nodesCount: 3 });
  try {
    const [a, b, c] = cluster.nodes as [LocalNode, LocalNode, LocalNode];
    const data = join(b.directory, 'data');
    const snapshot = join(directory, 'snapshot');
    const { store } = (await b.status()) ?? {};
    await b.stop();
    cpSync(data, snapshot, { recursive: true });
    await b.spawn();
    await b.ready();
    await sleep(settleMs);
    await b.stop();
    setBack(data, snapshot);
    for (const end of ends) await runAlone(b, [a, c], end);
    await b.spawn();
    assert.ok(await until(healMs, () => !b.isRunning), 'it ends when its peers tell that they have seen more');
    await b.spawn();
    await b.ready();
    assert.notEqual((await b.status())?.store, store);
    const isHealed = async (): Promise<boolean> => {
      const loss = (await a.status())?.losses.find((each) => each.store === store);
      return loss?.isHealed ?? false;
    };
    assert.ok(await until(healMs, isHealed), JSON.stringify((await a.status())?.losses));
  } finally {
    await cluster.kill();
    rmSync(directory, { recursive: true });
  }
}

test('a directory that was set back becomes a new store, and is made up for', () => setBackAndHeal([]));

test('so it does after a kill and a stop before it has reached a peer', () => setBackAndHeal(['kill', 'stop']));
