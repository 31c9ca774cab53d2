// Stands between nodes and an S3 server, on loopback. It delays requests, or lets the bucket be away.
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { ShownBucket, StorageStatusPage } from '../../src/api/index.ts';
import { PrometheusApi } from './prometheus-api.ts';
import type { S3Server } from './s3-server.ts';

export class BucketGate {
  delayMs = 0;
  /** Requests get no answer at all, as if a firewall dropped them. */
  isSilent = false;
  readonly #s3: S3Server;
  readonly #server = createServer((asked, answer) => {
    if (this.isSilent) return;
    const { expect: _expect, ...headers } = asked.headers;
    setTimeout(() => {
      const passed = request(`${this.#s3.endpoint}${asked.url}`, { method: asked.method, headers }, (got) =>
        got.pipe(answer.writeHead(got.statusCode ?? 502, got.headers)),
      );
      asked.pipe(passed.on('error', () => answer.destroy()));
    }, this.delayMs);
  });

  private constructor(s3: S3Server) {
    this.#s3 = s3;
  }

  static async before(s3: S3Server): Promise<BucketGate> {
    const gate = new BucketGate(s3);
    await once(gate.#server.listen(0, '127.0.0.1'), 'listening');
    return gate;
  }

  /** The text of a file for `credentials_file`. */
  get keysText(): string {
    const { AWS_ACCESS_KEY_ID: id, AWS_SECRET_ACCESS_KEY: secret } = this.#s3.environment;
    return `[default]\naws_access_key_id = ${id}\naws_secret_access_key = ${secret}\n`;
  }

  get endpoint(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  /** A configuration file whose bucket is behind this gate. Its keys are in the file `keys` beside it. */
  configText(after: string): string {
    const bucket = { url: `s3://${this.#s3.bucket}/old`, endpoint: this.endpoint, credentials_file: 'keys', after };
    return JSON.stringify({ timbala: { bucket } });
  }

  /** Ends the connections that wait for an answer. */
  hangUp(): void {
    this.#server.closeAllConnections();
  }

  close(): void {
    this.#server.close().closeAllConnections();
  }
}

export async function bucketStatusOf(url: string): Promise<ShownBucket | undefined> {
  return (await new PrometheusApi(url).get<StorageStatusPage>('status/storage', {})).data?.bucket ?? undefined;
}
