// Imports texts in tests, and returns the samples that a node would get, as sorted lines. Test-only.
import { ByteReader } from '../../base/index.ts';
import { Labels } from '../../model/index.ts';
import { parseExemplar } from '../../wasm/wire-exemplars.ts';
import { unwrapSnappy } from '../../wire/index.ts';
import { type ImportedText, importText, type TextReading } from './import-text.ts';

/** `up{job="a"} 1704067200000 3ff0000000000000`: series, ms, bits of the value. */
export function sampleLine(series: string, timeMs: number, high: number, low: number): string {
  return `${series} ${timeMs} ${[high, low].map((half) => half.toString(16).padStart(8, '0')).join('')}`;
}

/** The samples and exemplars of a write request, which consists of nested messages. */
export function samplesIn(body: Uint8Array): string[] {
  const lines: string[] = [];
  for (const [requestTag, series] of messagesIn(unwrapSnappy(body, 2 ** 28))) {
    // Metadata.
    if (requestTag === 0x1a) continue;
    const fields = [...messagesIn(series)];
    const pairs = fields.flatMap(([tag, label]) =>
      tag === 0x0a ? [...messagesIn(label)].map(([, text]) => Buffer.from(text).toString()) : [],
    );
    const name = new Labels(pairs).toString();
    for (const [tag, message] of fields) {
      if (tag === 0x12) lines.push(sampleIn(name, message));
      if (tag === 0x1a) lines.push(`${name} # ${exemplarIn(message)}`);
    }
  }
  return lines;
}

function* messagesIn(bytes: Uint8Array): Generator<readonly [tag: number, message: Uint8Array]> {
  const reader = new ByteReader(bytes);
  while (reader.remaining > 0) yield [reader.u8(), reader.bytes(reader.uvarint())];
}

/** `trace_id,a 1704067200000 0.5` */
function exemplarIn(message: Uint8Array): string {
  const { labels, timestampMs, value } = parseExemplar(message);
  return [labels, timestampMs, value].join(' ');
}

/** Fields that are 0 are missing. */
function sampleIn(series: string, bytes: Uint8Array): string {
  const reader = new ByteReader(bytes);
  let [timeMs, high, low] = [0, 0, 0];
  while (reader.remaining > 0) {
    if (reader.u8() === 0x09) [low, high] = [reader.u32(), reader.u32()];
    else timeMs = reader.uvarint();
  }
  return sampleLine(series, timeMs, high, low);
}

export interface TestFile {
  readonly name?: string;
  readonly reading?: TextReading;
  readonly labels?: readonly (readonly [string, string])[];
  /** Size of the parts in which the file arrives. */
  readonly chunkBytes?: number;
}

export const samplesOf = async (contents: string | Uint8Array, file: TestFile = {}): Promise<string[]> =>
  (await importOf(contents, file)).lines;

export async function importOf(
  contents: string | Uint8Array,
  file: TestFile = {},
): Promise<ImportedText & { lines: string[] }> {
  const bytes = typeof contents === 'string' ? Buffer.from(contents) : contents;
  const { name = 'file', reading = {}, labels = [], chunkBytes = 64 * 1024 } = file;
  async function* chunks(): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < bytes.length; at += chunkBytes) yield bytes.subarray(at, at + chunkBytes);
  }
  const lines: string[] = [];
  const send = async (body: Uint8Array): Promise<void> => {
    lines.push(...samplesIn(body));
  };
  const imported = await importText({ name, chunks: chunks(), reading, labels, send });
  return { ...imported, lines: lines.sort() };
}
