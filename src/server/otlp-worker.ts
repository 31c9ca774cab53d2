// The main thread's client of the OTLP worker, which also translates the text format. The worker starts with the first
// such request, because many nodes get none. If it ends, the next request starts it again. It translates one request at
// a time, and pauses while earlier translations use too much memory.
import type { TranslatedWrites, WriteTranslator } from '../api/index.ts';
import { errorMessage, RpcPeer } from '../base/index.ts';
import type { WorkerHandle, Workers } from '../ports/index.ts';
import type { OtlpHandlers, OtlpStart, UntranslatedBody } from './roles/otlp.ts';

/** A translation may be this many times larger than its request: a histogram repeats its labels for each bucket. */
const translationGrowthMax = 4;

interface StartedOtlpWorker {
  readonly handle: WorkerHandle;
  readonly peer: RpcPeer<OtlpHandlers>;
}

export class OtlpWorker implements WriteTranslator<UntranslatedBody> {
  readonly #workers: Workers;
  readonly #start: OtlpStart;
  #worker: StartedOtlpWorker | undefined;
  /** Settles when the next request may be translated. */
  #turn: Promise<unknown> = Promise.resolve();
  /** Size of the translations that are being written. */
  #heldBytes = 0;
  #onRelease: () => void = () => undefined;

  constructor(workers: Workers, start: Omit<OtlpStart, 'translationBytesMax'>) {
    this.#workers = workers;
    this.#start = { ...start, translationBytesMax: translationGrowthMax * start.requestBytesMax };
  }

  async translate<Result>(
    body: UntranslatedBody,
    write: (translated: TranslatedWrites) => Promise<Result>,
  ): Promise<Result> {
    const translating = this.#turn.then(() => this.#translate(body));
    this.#turn = translating.catch(() => undefined);
    const { translated, sizeBytes } = await translating;
    try {
      return await write(translated);
    } finally {
      this.#heldBytes -= sizeBytes;
      this.#onRelease();
    }
  }

  async #translate(body: UntranslatedBody): Promise<{ translated: TranslatedWrites; sizeBytes: number }> {
    while (this.#heldBytes > this.#start.requestBytesMax) {
      await new Promise<void>((resolve) => {
        this.#onRelease = resolve;
      });
    }
    this.#worker ??= this.#spawn();
    const translated = await this.#worker.peer.call('translate', body);
    const sizeBytes = translated.bodies.reduce((sum, { lengthBytes }) => sum + lengthBytes, 0);
    this.#heldBytes += sizeBytes;
    return { translated, sizeBytes };
  }

  #spawn(): StartedOtlpWorker {
    const handle = this.#workers.spawn('otlp', this.#start);
    const worker = { handle, peer: new RpcPeer<OtlpHandlers>(handle.channel) };
    const bury = (reason: unknown): void => {
      if (this.#worker === worker) this.#worker = undefined;
      worker.peer.close(`the OTLP worker has ended: ${errorMessage(reason)}; send the request again`);
    };
    void handle.ended.then(bury);
    return worker;
  }

  async close(): Promise<void> {
    await this.#worker?.handle.terminate();
  }
}
