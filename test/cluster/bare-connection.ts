// A connection for remote write that knows only as much HTTP as a node's answers need, because a full client would take a tenth of the CPU
// from the members. It carries one request at a time, and connects again if the node has ended it.
import { connect, type Socket } from 'node:net';
import { secondMs } from '../../src/base/index.ts';

/** As Prometheus's remote_timeout. */
const silenceMsMax = 30 * secondMs;
const writeHeaders = 'content-type: application/x-protobuf\r\ncontent-encoding: snappy';

function isWhole(answer: string): boolean {
  const headEnd = answer.indexOf('\r\n\r\n');
  return headEnd >= 0 && answer.length >= headEnd + 4 + Number(/^content-length: (\d+)/im.exec(answer)?.[1] ?? 0);
}

export class BareConnection {
  readonly #url: URL;
  #socket: Socket | undefined;
  #received = '';
  #answer: ((text: string) => void) | undefined;

  constructor(url: string) {
    this.#url = new URL(url);
  }

  /** Resolves when the node has accepted the connection and reads from it. */
  async open(): Promise<void> {
    if (!this.#socket) await this.#ask('GET /-/healthy HTTP/1.1', Buffer.alloc(0));
  }

  /** Resolves to the answer with its head, or to the reason why there is none. */
  write(body: Uint8Array): Promise<string> {
    return this.#ask(`POST /api/v1/write HTTP/1.1\r\n${writeHeaders}`, body);
  }

  close(): void {
    this.#socket?.destroy();
    this.#socket = undefined;
  }

  #ask(start: string, body: Uint8Array): Promise<string> {
    const head = `${start}\r\nhost: ${this.#url.host}\r\ncontent-length: ${body.length}\r\n\r\n`;
    this.#received = '';
    (this.#socket ??= this.#connect()).write(Buffer.concat([Buffer.from(head), body]));
    return new Promise((resolve) => (this.#answer = resolve));
  }

  #connect(): Socket {
    const fail = (reason: string): void => {
      this.close();
      this.#answer?.(reason);
    };
    return connect({ host: this.#url.hostname, port: Number(this.#url.port), noDelay: true, timeout: silenceMsMax })
      .on('error', (error) => fail(error.message))
      .on('end', () => fail('the node ended the connection'))
      .on('timeout', () => fail('the node did not answer in time'))
      .on('data', (chunk) => {
        this.#received += chunk.toString('latin1');
        if (!isWhole(this.#received)) return;
        if (/^connection: close/im.test(this.#received)) this.close();
        this.#answer?.(this.#received);
      });
  }
}
