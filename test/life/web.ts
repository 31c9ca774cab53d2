// HTTP without sockets, so that it needs no real time. The test calls the routes of a node directly. Commands use Node's HTTP client,
// whose connections end here while `serveCommands` is in force.
import http from 'node:http';
import { type Duplex, duplexPair } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { plainAgent } from '../../src/node/outgoing/request.ts';
import type { Http, HttpRequest, HttpRoute } from '../../src/ports/index.ts';

export interface WebRequest {
  readonly method: string;
  /** The path, with its query. */
  readonly target: string;
  readonly headers: Readonly<Record<string, unknown>>;
  readonly body?: Uint8Array | undefined;
}

export interface WebAnswer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer;
}

interface Listener {
  readonly routes: readonly HttpRoute[];
  /** Each ends a request that has no answer yet. */
  readonly open: Set<() => void>;
}

function requestOf({ method, target, headers, body = new Uint8Array() }: WebRequest): HttpRequest {
  const [path = '', queryText = ''] = target.split('?');
  return {
    method,
    path,
    queryText,
    parameters: {},
    contentLength: body.length,
    clientAddress: '127.0.0.1',
    header: (name) => headers[name] as string | undefined,
    async readBody(_bytesMax, allocate, reservation) {
      reservation?.take(body.length);
      const bytes = allocate(body.length);
      bytes.set(body);
      return bytes;
    },
    onDisconnect: () => undefined,
  };
}

async function answerOf(routes: readonly HttpRoute[], given: WebRequest): Promise<WebAnswer> {
  const request = requestOf(given);
  const route = routes.find(({ path, methods }) => path === request.path && methods.includes(request.method));
  if (!route) return { status: 404, headers: {}, body: Buffer.alloc(0) };
  const { status, headers, body = '' } = await route.handler(request);
  const isWhole = typeof body === 'string' || body instanceof Uint8Array;
  return { status, headers, body: isWhole ? Buffer.from(body) : await buffer(body) };
}

export class SimWeb {
  /** Runs before each request of a command, and may delay it for ever. */
  beforeCommandRequest: () => Promise<void> | void = () => undefined;
  readonly #listeners = new Map<string, Listener>();

  /** The server of the machine with this address. */
  at(host: string): Http {
    return {
      listen: async (_host, port, routes) => {
        this.#listeners.set(host, { routes, open: new Set() });
        return { address: { host, port }, setTls: () => undefined, close: async () => this.cut(host) };
      },
    };
  }

  cut(host: string): void {
    for (const end of this.#listeners.get(host)?.open ?? []) end();
    this.#listeners.delete(host);
  }

  /** Undefined if the machine does not listen, or stops before it has answered. */
  ask(host: string, request: WebRequest): Promise<WebAnswer | undefined> {
    const listener = this.#listeners.get(host);
    return new Promise((resolve, reject) => {
      const end = (): void => resolve(undefined);
      if (!listener) return end();
      listener.open.add(end);
      answerOf(listener.routes, request)
        .finally(() => listener.open.delete(end))
        .then(resolve, reject);
    });
  }

  /** Returns the function that gives Node's client its sockets back. */
  serveCommands(): () => void {
    const server = http.createServer((request, response) => void this.#forward(request, response));
    const connect = (): Duplex => {
      const [near, far] = duplexPair();
      far.on('close', () => near.push(null));
      server.emit('connection', far);
      return Object.assign(near, { setTimeout: () => near });
    };
    const usual = { keepAlive: true, createConnection: plainAgent.createConnection.bind(plainAgent) };
    Object.assign(plainAgent, { keepAlive: false, createConnection: connect });
    return () => void Object.assign(plainAgent, usual);
  }

  async #forward(request: http.IncomingMessage, response: http.ServerResponse): Promise<void> {
    const { method = '', url: target = '', headers } = request;
    const body = await buffer(request);
    await this.beforeCommandRequest();
    const answer = await this.ask(headers.host?.split(':')[0] ?? '', { method, target, headers, body });
    if (answer) response.writeHead(answer.status, answer.headers).end(answer.body);
    else response.destroy();
  }
}
