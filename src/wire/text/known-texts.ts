// The fast way for texts that are sent again and again with new values, as scripts and agents do: the layout of the text before spares
// parsing its series. It takes only what programs usually write, with one sample for each series. It leaves any other text, and every
// mistake, to translate.ts, whose results it must equal.
import { isUtf8 } from 'node:buffer';
import { LRUCache } from 'lru-cache';
import { hashText, kib, mib, TimbalaError } from '../../base/index.ts';
import { type MetricMetadata, ScrapeKernel } from '../../wasm/index.ts';
import { encodeWriteRequest } from '../remote-write-encoder.ts';
import { wrapSnappy } from '../snappy.ts';
import { encodeLabelFields } from '../write-request-builder.ts';
import { Families } from './families.ts';
import { numberOf } from './numbers.ts';
import { TextProblem } from './problem.ts';
import { checkedLabels } from './sample-sender.ts';
import { parseSeries } from './series-parser.ts';
import { TimeReader } from './times.ts';
import type { TextTerms, TranslatedText } from './translate.ts';

/** The kernel keeps the memory of its largest text. */
const textBytesMax = 2 * mib;
const metadataBytesMax = 512 * kib;
const specialValues = new Map(Object.entries({ NaN: Number.NaN, '+Inf': Infinity, '-Inf': -Infinity }));
const nothing = new Uint8Array();

interface KnownText {
  readonly layout: Uint8Array;
  /** A WriteRequest. */
  readonly metadata: Uint8Array;
}

export class KnownTexts {
  readonly #kernel: ScrapeKernel;
  readonly #bytesMax: number;
  /** By their comments, their first series and the labels of the request. */
  readonly #known: LRUCache<string, KnownText>;

  /** `bytesMax`: for the layouts, and again for one translation. */
  constructor(module: WebAssembly.Module, key: Uint8Array, bytesMax: number) {
    this.#kernel = new ScrapeKernel(module, key);
    this.#bytesMax = bytesMax;
    const sizeCalculation = ({ layout, metadata }: KnownText): number => kib + layout.length + metadata.length;
    this.#known = new LRUCache({ maxSize: bytesMax, sizeCalculation });
  }

  /** Undefined if the text needs the other way. */
  translate(bytes: Uint8Array, terms: TextTerms): TranslatedText | undefined {
    const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    if (text.length > textBytesMax || text.includes('\r') || !isUtf8(text)) return undefined;
    let leftBytes = this.#bytesMax;
    const demand = (moreBytes: number): void => {
      if ((leftBytes -= moreBytes) < 0) throw new TextProblem('too large');
    };
    try {
      this.#kernel.load(text, false, demand);
      return this.#translate(text, terms, demand);
    } catch (error) {
      if (error instanceof TextProblem || error instanceof TimbalaError) return undefined;
      throw error;
    }
  }

  #translate(text: Buffer, { labels, timeMs }: TextTerms, demand: (bytes: number) => void): TranslatedText | undefined {
    const kernel = this.#kernel;
    const [first] = /^[^#\s]\S*/m.exec(text.toString('latin1', 0, 2 * kib)) ?? [];
    const key = hashText(JSON.stringify([kernel.survey(textBytesMax).commentsKey, first, labels]));
    const known = this.#known.get(key);
    const described = new Map<string, MetricMetadata>();
    const families = new Families({ describe: (family) => described.set(family.metric, family) });
    const comments = [...kernel.comments()];
    let readCount = 0;
    const readComments = (count: number): void => {
      for (const { start, end } of comments.slice(readCount, count))
        families.readComment(text.toString('utf8', start, end).trim());
      readCount = count;
    };
    const times = new TimeReader({}, 'openmetrics');
    const chunks: Uint8Array[] = [];
    const output = (chunk: Uint8Array): void => {
      demand(chunk.length);
      chunks.push(Buffer.from(chunk));
    };
    kernel.begin({
      layout: known?.layout ?? nothing,
      edition: 0,
      commonFields: nothing,
      timeMs,
      ownTimes: 'asked',
      output,
    });
    for (const { start, seriesEnd, end, commentsCount } of kernel.scan()) {
      const [, valueText = '', time] =
        /^ ([\w.+-]+)(?: ([\d.]+))?$/.exec(text.toString('latin1', seriesEnd, end)) ?? [];
      const value = specialValues.get(valueText) ?? numberOf(valueText);
      if (Number.isNaN(value) && valueText !== 'NaN') return undefined;
      if (!kernel.isKnown) {
        const series = text.toString('utf8', start, seriesEnd);
        if (series.includes('\n')) return undefined;
        readComments(commentsCount);
        const all = checkedLabels(families.normalized(parseSeries(series, 'keep')), { labels, replacesLabels: true });
        kernel.define({ kind: 'whole', bytes: encodeLabelFields(all.entries()) });
      }
      kernel.addSample(value, time === undefined ? undefined : times.read(time));
      if (kernel.counts.repeatsCount > 0) return undefined;
    }
    const { samplesCount, repeatsCount } = kernel.counts;
    if (!known) readComments(comments.length);
    const metadata = known?.metadata ?? encodeWriteRequest([], described.values());
    if (samplesCount === 0 || repeatsCount > 0 || metadata.length > metadataBytesMax) return undefined;
    const { layout } = kernel.finish('forgotten');
    this.#known.set(key, { layout, metadata });
    return { bodies: chunks.map((chunk, at) => wrapSnappy(at === 0 ? [chunk, metadata] : chunk)), samplesCount };
  }
}
