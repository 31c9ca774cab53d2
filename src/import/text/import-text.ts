// Imports the samples of a text file of any supported format into a node. An unreadable line stops the import with an
// error. A node ignores samples that it has already, so the file can be corrected and imported again.
import { kib, TimbalaError } from '../../base/index.ts';
import type { Labels } from '../../model/index.ts';
import type { DiskFile } from '../../ports/index.ts';
import {
  type ExpositionReading,
  type TextLabels,
  readOpenMetrics,
  SampleSender,
  TextProblem,
  TextSource,
} from '../../wire/text/index.ts';
import { type SendWrite, WriteRequests } from '../requests.ts';
import type { CsvReading } from './csv-header.ts';
import { readJson } from './json.ts';
import { SampleLedger } from './sample-ledger.ts';
import { unpacked } from './unpack.ts';

/** Formats by the ending of the file's name. */
const endings = {
  openmetrics: ['om', 'openmetrics', 'prom', 'prometheus', 'metrics'],
  jsonl: ['jsonl', 'ndjson', 'json'],
  csv: ['csv', 'tsv', 'tab'],
} as const;

// Every node loads this file for the options of commands, and should not load the parser of CSV with it.
const readCsv: typeof import('./csv.ts').readCsv = async (...given) => (await import('./csv.ts')).readCsv(...given);
const readers = { openmetrics: readOpenMetrics, jsonl: readJson, csv: readCsv };

export type TextFormatName = keyof typeof readers;
export const textFormatNames = Object.keys(readers) as readonly TextFormatName[];

/** Options for what the file itself does not say. */
export interface TextReading extends CsvReading, ExpositionReading {
  readonly format?: TextFormatName | undefined;
  readonly encoding?: string | undefined;
}

export interface TextImport {
  /** Name of the file, for errors and to recognise the format. */
  readonly name: string;
  readonly chunks: AsyncIterable<Uint8Array>;
  readonly reading: TextReading;
  /** Labels that each series gets unless it has them. */
  readonly labels: TextLabels;
  readonly relabel?: (labels: Labels) => Labels;
  readonly send: SendWrite;
  /** Makes an empty temporary file. Only a text with millions of samples needs one. */
  readonly openScratch: () => DiskFile;
  /** Called after each part of the file. */
  readonly onProgress?: (samplesCount: number) => void;
}

export interface ImportedText {
  readonly format: TextFormatName;
  readonly samplesCount: number;
  /** The first sample, to show to the user. Empty if there is none. */
  readonly example: string;
  readonly findings: TextSource['findings'];
}

/** Throws TEXT_INVALID, and the errors of `send` and `chunks`. */
export async function importText(file: TextImport): Promise<ImportedText> {
  const { name, reading, onProgress } = file;
  let source: TextSource | undefined;
  using ledger = new SampleLedger(file.openScratch);
  const requests = new WriteRequests(file.send);
  const samples = new SampleSender({
    labels: file.labels,
    relabel: file.relabel,
    send: (body) => requests.add(body),
    onSample: (series, timeMs, high, low) => ledger.add(series, timeMs, high, low, source?.line ?? 1),
  });
  const end = async (): Promise<void> => {
    await samples.flush();
    await requests.settled();
  };
  async function* chunks(): AsyncGenerator<Uint8Array> {
    for await (const chunk of file.chunks) {
      yield chunk;
      onProgress?.(samples.samplesCount);
    }
  }
  try {
    source = new TextSource(unpacked(chunks()), { encoding: reading.encoding, mayBeCut: true });
    if (!(await source.more())) throw new TextProblem('the file is empty');
    const ending = /\.(\w+)(?:\.gz)?$/.exec(name.toLowerCase())?.[1] ?? '';
    const format = reading.format ?? formatOf(ending, source.text.slice(0, 64 * kib));
    await readers[format](source, samples, { ...reading, isNamedOpenMetrics: ['om', 'openmetrics'].includes(ending) });
    await end();
    const conflicts = ledger.conflicts();
    if (conflicts) source.findings.set('conflict', conflicts);
    const { samplesCount, example } = samples;
    return { format, samplesCount, example, findings: source.findings };
  } catch (error) {
    if (!(error instanceof TextProblem)) throw error;
    // Sends the samples before the mistake, so that the next attempt has less to do.
    await end();
    const what = [error.message, error.advice].filter(Boolean).join('; ');
    throw new TimbalaError('TEXT_INVALID', `${name}, line ${source?.line ?? 1}: ${what}`);
  }
}

function formatOf(ending: string, text: string): TextFormatName {
  const named = textFormatNames.find((format) => (endings[format] as readonly string[]).includes(ending));
  if (named) return named;
  if (/^\s*#\s+(?:HELP|TYPE|UNIT|EOF)\b/.test(text)) return 'openmetrics';
  const start = text.replace(/^(?:\s*#.*\n)*\s*/, '');
  if (/^(?:\{\s*"\w+"\s*:|\[)/.test(start)) return 'jsonl';
  const isSample = /^(?:\{|[a-zA-Z_:][\w:]*[ \t]*(?:\{|[ \t][-+]?(?:[\d.]|nan|inf)))/i.test(start);
  return isSample ? 'openmetrics' : 'csv';
}
