// Clients that hold connections without using them: uploads that stand still, readers that do not read, and connections on which
// nothing happens. Beside them an ordinary write and an ordinary query are timed. `npm run trial -- crowd` does so at full size.
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { mib, secondMs } from '../../src/base/index.ts';
import { oneSample, postWrite, writeBody } from '../fixtures/server/node.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { startTimbala } from '../support/servers.ts';

export interface CrowdSize {
  readonly uploadsCount: number;
  /** What each upload sends of the 32 MiB that it promises. */
  readonly uploadedBytes: number;
  readonly readersCount: number;
  readonly idleCount: number;
}

export interface Timings {
  readonly writeMs: number;
  readonly queryMs: number;
}

export const answerMsMax = secondMs;
const settleTimeoutMs = 60 * secondMs;
/** Later than by any load of the machine. */
const shutOutMs = 10 * secondMs;
const connectsAtOnce = 200;
const attemptsCount = 3;
const seriesCount = 30;
const stepsCount = 11_000;

class Crowd {
  readonly #port: number;
  readonly #sockets: Socket[] = [];

  constructor(url: string) {
    this.#port = Number(new URL(url).port);
  }

  async #open(head: string): Promise<Socket> {
    const socket = connect(this.#port, '127.0.0.1');
    this.#sockets.push(socket);
    await once(socket, 'connect');
    socket.on('error', () => {});
    if (head !== '') socket.write(`${head}\r\nhost: localhost\r\n\r\n`);
    return socket;
  }

  async upload(bytes: number): Promise<void> {
    const types = 'content-type: application/x-protobuf\r\ncontent-encoding: snappy';
    const socket = await this.#open(`POST /api/v1/write HTTP/1.1\r\n${types}\r\ncontent-length: ${32 * mib}`);
    await new Promise<void>((resolve) => socket.write(new Uint8Array(bytes), () => resolve()));
  }

  /** Asks for some 8 MB, more than sockets take by themselves, and reads no further than their beginning. */
  async reader(nowMs: number): Promise<void> {
    const endS = Math.floor(nowMs / secondMs);
    const range = `start=${endS - stepsCount + 1}&end=${endS}&step=1`;
    const query = encodeURIComponent('last_over_time(crowd[1d]) + time()');
    const socket = await this.#open(`GET /api/v1/query_range?query=${query}&${range} HTTP/1.1`);
    const [beginning] = (await once(socket, 'data')) as [Buffer];
    socket.pause();
    const status = beginning.toString('latin1', 0, 12);
    if (status !== 'HTTP/1.1 200') throw new Error(`CROWD_READER_REFUSED: ${beginning.toString('latin1', 0, 500)}`);
  }

  async idle(count: number): Promise<void> {
    for (let opened = 0; opened < count; opened += connectsAtOnce) {
      await Promise.all(Array.from({ length: Math.min(connectsAtOnce, count - opened) }, () => this.#open('')));
    }
  }

  leave(): void {
    for (const socket of this.#sockets) socket.destroy();
  }
}

/** The fastest of a few attempts, because a busy machine is not what is looked for; or the first that is shut out. */
async function timed(attempt: () => Promise<boolean>): Promise<number> {
  const durationsMs: number[] = [];
  for (let i = 0; i < attemptsCount; i++) {
    const startedMs = performance.now();
    const elapsedMs = (): number => performance.now() - startedMs;
    let isDone = false;
    // Senders repeat what was refused for the moment.
    while (!isDone && elapsedMs() < shutOutMs) {
      isDone = await Promise.race([attempt(), sleep(shutOutMs, false, { ref: false })]);
      if (!isDone) await sleep(50);
    }
    if (!isDone) return elapsedMs();
    durationsMs.push(elapsedMs());
  }
  return Math.min(...durationsMs);
}

async function settled(what: string, clients: Promise<unknown>): Promise<void> {
  const late = sleep(settleTimeoutMs, true, { ref: false });
  const isLate = await Promise.race([clients.then(() => false), late]);
  if (isLate) throw new Error(`CROWD_SHUT_OUT: ${what} were not served in ${settleTimeoutMs} ms`);
}

/** Starts a node, lets the crowd come, and times a write and `query=1` beside it. */
export async function timeBesideCrowd(size: CrowdSize): Promise<Timings> {
  const directory = temporaryDirectory('crowd');
  const node = await startTimbala({ directory: join(directory, 'node') });
  const crowd = new Crowd(node.url);
  const nowMs = Date.now();
  const write = async (name: string): Promise<boolean> => {
    const series = Array.from({ length: seriesCount }, (_, i) =>
      oneSample({ __name__: name, i: `${i}` }, nowMs - 4e7, i),
    );
    return (await postWrite(node.url, writeBody(series))).status === 204;
  };
  try {
    if (!(await write('crowd'))) throw new Error('CROWD_NOT_PREPARED: the node takes no writes');
    await settled('readers', Promise.all(Array.from({ length: size.readersCount }, () => crowd.reader(nowMs))));
    await settled('connections', crowd.idle(size.idleCount));
    await settled(
      'uploads',
      Promise.all(Array.from({ length: size.uploadsCount }, () => crowd.upload(size.uploadedBytes))),
    );
    const writeMs = await timed(() => write('beside'));
    const queryMs = await timed(async () => (await fetch(`${node.url}/api/v1/query?query=1`)).status === 200);
    return { writeMs, queryMs };
  } finally {
    crowd.leave();
    await node.stop();
    removeDirectory(directory);
  }
}
