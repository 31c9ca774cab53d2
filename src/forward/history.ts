// Sends stored samples to the receiver of an entry, for `timbala forward`. They take the way of queued ones, but have no limit on age.
import { mib, minuteMs, TimbalaError, utf8Text } from '../base/index.ts';
import { isRuleState } from '../documents/index.ts';
import { Labels, SampleBuffer, staleMarkerHigh, staleMarkerLow } from '../model/index.ts';
import type { Hashes } from '../ports/index.ts';
import { relabelingOf } from '../relabel/index.ts';
import type { ClientPorts } from '../targets/client/index.ts';
import { encodeHistogramMessage, encodeLabelFields, type StreamedSeries, WriteRequestBuilder } from '../wire/index.ts';
import {
  chunkEncoding,
  decodeHistogramChunk,
  FloatChunkDecoder,
  type PrometheusChunk,
} from '../wire/prometheus-chunks/index.ts';
import type { SampleTimes } from './gaps.ts';
import { type ReceiverFailure, RemoteReceiver } from './receiver.ts';
import { newSampleCounts, SendRound } from './round.ts';
import { OutgoingCache } from './series-cache.ts';
import type { ForwardEntry } from './settings/index.ts';

const roundBytes = 16 * mib;
/** For a receiver that has accepted samples before. An earlier failure is most likely a mistake in the entry. */
const patienceMs = 5 * minuteMs;
const firstPatienceMs = minuteMs / 6;
const anyTime = { fromMs: -Infinity, toMs: Infinity };
const staleMarker = new Float64Array(Uint32Array.of(staleMarkerLow, staleMarkerHigh).buffer);

export interface HeldSeries {
  readonly labelFields: Uint8Array;
  readonly chunks: readonly PrometheusChunk[];
}

/** Reads a whole answer before anything is sent, because a node does not wait for a slow reader. */
export async function holdSeries(answer: AsyncIterable<StreamedSeries>): Promise<HeldSeries[]> {
  const held: HeldSeries[] = [];
  for await (const { labels, chunks } of answer) {
    if (isRuleState(new Labels(labels.flat().map(utf8Text)).metricName)) continue;
    const copies = chunks.map((chunk) => ({ ...chunk, data: Buffer.from(chunk.data) }));
    held.push({ labelFields: Buffer.from(encodeLabelFields(labels)), chunks: copies });
  }
  return held;
}

export const receiverText = ({ reason, response }: ReceiverFailure): string =>
  response ? `${reason} (${JSON.stringify(response)})` : reason;

export class HistorySender {
  readonly counts = newSampleCounts();
  /** The first. */
  rejection: ReceiverFailure | undefined;
  readonly #round: SendRound;
  readonly #cache: OutgoingCache;
  readonly #receiver: RemoteReceiver;
  readonly #stop = new AbortController();
  readonly #builder = new WriteRequestBuilder();
  readonly #floats = new SampleBuffer();
  readonly #decoder = new FloatChunkDecoder();
  #failingSinceMs: number | undefined;

  constructor(entry: ForwardEntry, externalLabels: Labels, ports: ClientPorts & { readonly hashes: Hashes }) {
    const { clock, hashes, memoryBytes } = ports;
    const ageless = { ...entry, queue_config: { ...entry.queue_config, sample_age_limit: 0 } };
    this.#cache = new OutgoingCache(externalLabels, relabelingOf(entry.write_relabel_configs, hashes), memoryBytes);
    this.#round = new SendRound(entry, this.#cache, this.counts, roundBytes);
    this.#receiver = new RemoteReceiver(ageless, this.#round, ports, {
      counts: this.counts,
      onRejected: (failure) => void (this.rejection ??= failure),
      onFailure: (failure) => {
        const failingMs = clock.monotonicMs() - (this.#failingSinceMs ??= clock.monotonicMs());
        if (failingMs >= (this.counts.sent > 0 ? patienceMs : firstPatienceMs))
          this.#stop.abort(new TimbalaError('FORWARD_INCOMPLETE', `${entry.name}: ${receiverText(failure)}`));
      },
    });
  }

  /** Sends the samples within these times. Throws FORWARD_INCOMPLETE if the receiver stays away. */
  async send(all: readonly HeldSeries[], times: SampleTimes): Promise<void> {
    const round = this.#round;
    this.#cache.sweep(times.fromMs);
    for (let next = 0; next < all.length;) {
      round.clear();
      // Each series is a batch, so one that the receiver rejects costs no other a sample.
      for (let series; !round.isFull && (series = all[next]); next++) round.add(this.#batchOf(series, times), anyTime);
      if (!(await this.#receiver.send(this.#stop.signal))) this.#stop.signal.throwIfAborted();
      this.#failingSinceMs = undefined;
    }
  }

  #batchOf({ labelFields, chunks }: HeldSeries, { fromMs, toMs }: SampleTimes): Uint8Array {
    const [builder, floats] = [this.#builder, this.#floats];
    const isWanted = (timeMs: number): boolean => timeMs >= fromMs && timeMs <= toMs;
    for (const { encoding, data } of chunks) {
      if (encoding === chunkEncoding.xor || encoding === chunkEncoding.xor2) {
        floats.clear();
        this.#decoder.decode(encoding, data, floats);
        const { timestampsMs, values, count } = floats;
        for (let at = 0; at < count; at++)
          if (isWanted(timestampsMs[at] as number)) builder.addSeries(labelFields, timestampsMs, values, at, at + 1);
        continue;
      }
      for (const { timeMs, histogram } of decodeHistogramChunk(encoding, data)) {
        if (!isWanted(timeMs)) continue;
        if (histogram)
          builder.addSeries(labelFields, [], staleMarker, 0, 0, [encodeHistogramMessage(histogram, timeMs)]);
        else builder.addSeries(labelFields, [timeMs], staleMarker);
      }
    }
    return builder.take().slice();
  }
}
