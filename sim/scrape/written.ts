// Reads back what a scraper writes, and makes its jobs: for the simulator and for tests.
import { ConfigFile } from '../../src/documents/yaml/index.ts';
import { Labels } from '../../src/model/index.ts';
import type { FilesAtHand, OperatorFiles } from '../../src/ports/index.ts';
import { type ScrapeJob, scrapingAt } from '../../src/scrape/settings/index.ts';
import { readLabelPairs } from '../../src/wire/exposition/index.ts';
import { FieldReader } from '../../src/wire/index.ts';

export interface WrittenSample {
  readonly labels: Labels;
  readonly timeMs: number;
  readonly value: number | 'stale';
}

const staleField = '\x09\x02\0\0\0\0\0\xf0\x7f';

function* fieldsOf(message: FieldReader, field: number): Generator<FieldReader> {
  for (const reader = message.again(); reader.next();) {
    if (reader.field === field) yield reader.message();
    else reader.skip();
  }
}

/** The floats of a WriteRequest. */
export function writtenSamples(request: Uint8Array): WrittenSample[] {
  return [...fieldsOf(FieldReader.of(request), 1)].flatMap((series) =>
    Array.from(fieldsOf(series, 2), (sample) => {
      const isStale = sample.rawText().startsWith(staleField);
      let value = 0;
      let timeMs = 0;
      while (sample.next()) {
        if (sample.field === 1) value = sample.double();
        else timeMs = Number(sample.integer());
      }
      return { labels: Labels.of(readLabelPairs(series)), timeMs, value: isStale ? 'stale' : value };
    }),
  );
}

/** `texts`: by their paths. */
export const filesOf = (texts: Readonly<Record<string, string>> = {}): FilesAtHand & OperatorFiles => ({
  readText(path) {
    if (texts[path] === undefined) throw new Error(`${path} can't be read`, { cause: { code: 'ENOENT' } });
    return texts[path];
  },
  findFiles: (pattern) => [pattern],
  readBase64: (path) => btoa(filesOf(texts).readText(path)),
  realPath: (path) => path,
  variable: () => undefined,
});

export const jobsOf = (yaml: string, files = filesOf()): readonly ScrapeJob[] =>
  scrapingAt(new ConfigFile(yaml, 'prometheus.yml', 'CONFIG_FILE'), 'prometheus.yml', { ...files, checkTls() {} }).jobs;
