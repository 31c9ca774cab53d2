// Answers that their clients do not read, on a node with little memory. They are cut off when other queries need the
// memory.
import assert from 'node:assert/strict';
import { connect, type Socket } from 'node:net';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { oneSample, postWrite, startTestNode, writeBody } from '../fixtures/server/node.ts';

/** An answer of 9 MB, whose query holds 7 MB. Large queries have 34 MB here. */
const seriesCount = 40;
const stepsCount = 11_000;
const readersCount = 4;

interface Reader {
  readonly socket: Socket;
  /** Resolves to true if the client got the complete answer. */
  readonly isWhole: Promise<boolean>;
}

/** Reads only the beginning of the answer. */
async function askWithoutReading(port: number, path: string): Promise<Reader> {
  const socket = connect(port, '127.0.0.1');
  let end = '';
  socket.on('data', (data: Buffer) => {
    end = (end + data.toString('latin1', Math.max(0, data.length - 10))).slice(-10);
  });
  socket.on('error', () => {});
  const isWhole = new Promise<boolean>((resolve) => socket.on('close', () => resolve(end.endsWith('\r\n0\r\n\r\n'))));
  socket.write(`GET ${path} HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n`);
  await new Promise((resolve) => socket.once('data', resolve));
  socket.pause();
  return { socket, isWhole };
}

test('if a query needs memory, answers that nobody reads are cut off', async () => {
  const { node, url } = await startTestNode(undefined, { memory: '384MiB' });
  const readers: Reader[] = [];
  try {
    await node.ready;
    const nowMs = Date.now();
    const series = Array.from({ length: seriesCount }, (_, i) => oneSample({ __name__: 'wide', i: `${i}` }, nowMs, i));
    assert.equal((await postWrite(url, writeBody(series))).status, 204);
    const endS = Math.ceil(nowMs / 1000) + stepsCount;
    const range = `start=${endS - stepsCount + 1}&end=${endS}&step=1`;
    const query = `query=${encodeURIComponent('last_over_time(wide[1d])')}`;
    const path = `/api/v1/query_range?${query}&${range}`;
    for (let i = 0; i < readersCount; i++) {
      readers.push(await askWithoutReading(node.address.port, path));
    }
    // Longer than an unread answer is protected.
    await sleep(600);
    const answer = await fetch(url + path);
    assert.equal(answer.status, 200);
    await answer.body?.cancel();
    for (const { socket } of readers) socket.resume();
    const [first, ...others] = await Promise.all(readers.map(({ isWhole }) => isWhole));
    assert.equal(first, false, 'the one that has waited longest can tell that its answer is not whole');
    assert.ok(others.includes(true), 'no more than necessary are cut off');
  } finally {
    for (const { socket } of readers) socket.destroy();
    await node.close();
  }
});
