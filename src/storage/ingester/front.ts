// A front: a thread that decodes writes for the ingester, with a wire kernel of its own (decoder.ts). It stores nothing, so nothing is lost
// if it ends. Its cache has only the references that the ingester has sent, and it handles messages in their order. So a batch has
// references of the head that was the present one when its job was sent.
import { storedTenant } from '../../model/index.ts';
import { present, reportIfBug, RpcPeer, type Served, Transferred } from '../../base/index.ts';
import type { Channel, Clock } from '../../ports/index.ts';
import { WireKernel, type WriteVersion } from '../../wasm/index.ts';
import { BusyFraction } from './busy-fraction.ts';

/** A compressed request, and the time range in which its samples are accepted. */
export interface SentRequest {
  readonly body: Uint8Array;
  readonly minMs: number;
  readonly maxMs: number;
  readonly version: WriteVersion;
  readonly tenant: string;
}

/** Entries of the cache, in pieces. */
type News = readonly Uint8Array[];

// Tuples are cheaper to clone than objects.
type Job = readonly [body: Uint8Array, minMs: number, maxMs: number, version: WriteVersion, tenant: string, news: News];
/** `batch` is undefined if the request is invalid. The ingester then decodes it itself, and so finds the error. */
type Answer = readonly [batch: Uint8Array | undefined, busyFraction: number];

export type FrontHandlers = {
  /** The first message. */
  readonly open: (like: Pick<WireKernel, 'key' | 'limits'>) => void;
  readonly learn: (news: News) => void;
  readonly clearReferences: (argument: undefined) => void;
  readonly decode: (job: Job) => Answer;
};

export function serveFront(ingester: Channel, module: WebAssembly.Module, clock: Clock): void {
  const load = new BusyFraction(clock);
  let opened: WireKernel | undefined;
  const wire = (): WireKernel => present(opened, 'kernel of a front');
  const learn = (news: News): void => news.forEach((entries) => wire().addEntries(entries));
  const decode = ([body, minMs, maxMs, version, tenant, news]: Job): Uint8Array | undefined => {
    learn(news);
    try {
      wire().bodyBuffer(body.length).set(body);
      wire().decode(body.length, minMs, maxMs, version, storedTenant(tenant));
    } catch (error) {
      reportIfBug(error);
      return undefined;
    }
    return wire().copyBatch();
  };
  const handlers: Served<FrontHandlers> = {
    open: ({ key, limits }) => {
      opened = new WireKernel(module, { fill: (target) => target.set(key) }, limits);
    },
    learn,
    clearReferences: () => wire().clearReferences(),
    decode: (job) => {
      const batch = load.measure(() => decode(job));
      return new Transferred<Answer>([batch, load.share], batch ? [batch.buffer] : []);
    },
  };
  void new RpcPeer(ingester, handlers);
}
