// Ports for the servers of tests. No two tests get the same one, whether they run in one process, or in two clones at once.
import { createSocket } from 'node:dgram';
import { createServer } from 'node:net';

const host = '127.0.0.1';
/** Below the ports that systems hand out by themselves, so that no connection takes one while its server is down. */
const portMin = 20_000;
const portEnd = 32_000;
/** A member also listens on the port above its own. The other two keep neighbours apart. */
const blockPortsCount = 4;

function canListen(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen(port, host, () => server.close(() => resolve(true)));
  });
}

/** Holds a block until this process ends, by the one UDP port of it that servers never use. */
function reserve(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = createSocket('udp4').unref();
    socket.once('error', () => socket.close(() => resolve(false)));
    socket.bind(port + 1, host, () => resolve(true));
  });
}

/** A port on loopback that is free, as is the next one. */
export async function freePort(): Promise<number> {
  for (;;) {
    const port = portMin + blockPortsCount * Math.floor((Math.random() * (portEnd - portMin)) / blockPortsCount);
    if ((await reserve(port)) && (await canListen(port)) && (await canListen(port + 1))) return port;
  }
}

/** Ascending, so that members sort as they are numbered. */
export async function freePorts(count: number): Promise<number[]> {
  return (await Promise.all(Array.from({ length: count }, freePort))).sort((a, b) => a - b);
}

export async function freeAddress(): Promise<string> {
  return `${host}:${await freePort()}`;
}

export async function freeAddresses(count: number): Promise<string[]> {
  return (await freePorts(count)).map((port) => `${host}:${port}`);
}
