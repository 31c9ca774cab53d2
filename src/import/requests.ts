// Sends several write requests at the same time, while the next one is built.
import type { WriteVersion } from '../wire/index.ts';

/** Samples in one request. The fixed cost of a request equals that of about ten thousand samples. */
export const samplesPerRequest = 50_000;
const requestsMax = 4;

/** Sends the body of a remote write request, by default of 1.0. */
export type SendWrite = (body: Uint8Array<ArrayBuffer>, version?: WriteVersion) => Promise<void>;

export class WriteRequests {
  readonly #send: SendWrite;
  readonly #open = new Set<Promise<void>>();
  #error: unknown;

  constructor(send: SendWrite) {
    this.#send = send;
  }

  /** Resolves when another request can be added. Throws the error of an earlier request. */
  async add(body: Uint8Array<ArrayBuffer>, version?: WriteVersion): Promise<void> {
    const request = this.#run(body, version).finally(() => this.#open.delete(request));
    this.#open.add(request);
    if (this.#open.size >= requestsMax) await Promise.race(this.#open);
    if (this.#error !== undefined) throw this.#error;
  }

  /** Never rejects. */
  async #run(body: Uint8Array<ArrayBuffer>, version?: WriteVersion): Promise<void> {
    try {
      await this.#send(body, version);
    } catch (error) {
      this.#error ??= error;
    }
  }

  async settled(): Promise<void> {
    await Promise.all(this.#open);
    if (this.#error !== undefined) throw this.#error;
  }
}
