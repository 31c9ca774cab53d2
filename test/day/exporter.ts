// A scripted target with an address of its own. Servers scrape it at different moments, so its gauges change only when an event sets a
// field, and its counters rise evenly.
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createSecureServer, type ServerOptions } from 'node:https';
import { secondMs } from '../../src/base/index.ts';
import { textType } from '../scrape/support.ts';

export const exporterPort = 9100;

/** `closing`: ends the connection after each response, as Python's client library does. `script`: writes its HTTP with `echo`. */
export type HttpStyle = 'usual' | 'closing' | 'script';

export interface ExporterOptions {
  readonly name: string;
  readonly style: HttpStyle;
  /** By default a new one of 127.1.0.0/16. */
  readonly ip?: string;
  readonly tls?: ServerOptions | undefined;
  /** Gets each request first, and returns true if it responds itself. */
  readonly intercept?: (request: IncomingMessage, response: ServerResponse) => boolean;
  /** Each queue has a gauge and a counter. */
  readonly queuesCount: number;
  /** Further metrics, for the seconds since its start. */
  readonly moreText: (seconds: number) => string;
}

let addressesCount = 0;

/** No two calls give the same one. */
function nextLoopbackAddress(): string {
  const number = addressesCount++;
  return `127.1.${Math.floor(number / 250)}.${1 + (number % 250)}`;
}

export class Exporter {
  readonly name: string;
  readonly ip: string;
  version = 1;
  queuesCount: number;
  /** Alerts fire while it is set. */
  isCongested = false;
  hasBatchMetrics = false;
  isHanging = false;
  readonly #options: ExporterOptions;
  #server: Server | undefined;
  #startMs = 0;

  constructor(options: ExporterOptions) {
    this.name = options.name;
    this.ip = options.ip ?? nextLoopbackAddress();
    this.queuesCount = options.queuesCount;
    this.#options = options;
  }

  get address(): string {
    return `${this.ip}:${exporterPort}`;
  }

  get isServing(): boolean {
    return this.#server !== undefined && !this.isHanging;
  }

  /** Also restarts it. Its counters begin at 0. */
  async start(): Promise<this> {
    this.stop();
    this.#startMs = performance.now();
    const { tls, intercept } = this.#options;
    this.#server = tls ? createSecureServer({ ...tls, keepAliveTimeout: 0 }) : createServer({ keepAliveTimeout: 0 });
    this.#server.on('request', (request, response) => intercept?.(request, response) || this.#respond(response));
    await once(this.#server.listen(exporterPort, this.ip), 'listening');
    return this;
  }

  stop(): void {
    this.#server?.close().closeAllConnections();
    this.#server = undefined;
  }

  #respond(response: ServerResponse): void {
    if (this.isHanging) return;
    const { style } = this.#options;
    const text = this.#text((performance.now() - this.#startMs) / secondMs);
    if (style === 'script') response.socket?.end(`HTTP/1.1 200 OK\nContent-Type: text/plain\n\n${text}`);
    else response.writeHead(200, { ...textType, ...(style === 'closing' && { connection: 'close' }) }).end(text);
  }

  #text(seconds: number): string {
    const queues = Array.from({ length: this.queuesCount }, (_, queue) => queue);
    const lines = [
      `shop_build_info{version="${this.version}"} 1`,
      ...queues.map(
        (queue) => `shop_queue_length{queue="${queue}"} ${queue === 0 && this.isCongested ? 1000 : queue / 4}`,
      ),
      ...queues.map((queue) => `shop_orders_total{queue="${queue}"} ${(queue + 1) * seconds}`),
      '# TYPE shop_order_seconds histogram',
      ...['0.1', '0.5', '2.5', '+Inf'].map(
        (le, index) => `shop_order_seconds_bucket{le="${le}"} ${(index + 1) * seconds}`,
      ),
      `shop_order_seconds_sum ${3 * seconds}`,
      `shop_order_seconds_count ${4 * seconds}`,
      ...(this.hasBatchMetrics ? ['shop_batch_running 1', 'shop_batch_items{kind="invoice"} 17'] : []),
    ];
    return `${lines.join('\n')}\n${this.#options.moreText(seconds)}`;
  }
}
