// What the lines # TYPE, # HELP and # UNIT of a text say about its metrics. They are sent along as metadata, and the
// type decides how the bounds of buckets and quantiles are spelt.
import { kib } from '../../base/index.ts';
import { metricNameLabel } from '../../model/index.ts';
import { metadataTypes, type MetricMetadata } from '../../wasm/index.ts';
import { specialValueBits } from '../special-values.ts';
import { numberOf } from './numbers.ts';
import type { SampleSender } from './sample-sender.ts';
import { type TextLabels, quoteEnd, unescaped } from './series-parser.ts';

const describing = /^#[ \t]+(TYPE|HELP|UNIT)[ \t]+/;
/** The rest of a longer line is ignored. A node keeps less of a help. */
const lineCharactersMax = 16 * kib;
/** Limit for the names of histograms and summaries that are remembered. */
const namesCharactersMax = 4096 * kib;

export class Families {
  /** True if the text has described a metric, as programs do. */
  hasAny = false;
  readonly #samples: Pick<SampleSender, 'describe'>;
  #last: MetricMetadata | undefined;
  /** `le` or `quantile`, by the name of the series that have this label. */
  readonly #boundLabels = new Map<string, string>();
  #namesCharacters = 0;

  constructor(samples: Pick<SampleSender, 'describe'>) {
    this.#samples = samples;
  }

  /** Ignores other comments. */
  readComment(line: string): void {
    const [start, keyword] = describing.exec(line) ?? [];
    if (start === undefined) return;
    // A copy, because a substring would keep the whole text in memory.
    const rest = Buffer.from(line.slice(start.length, start.length + lineCharactersMax)).toString();
    const isQuoted = rest.startsWith('"');
    const end = isQuoted ? quoteEnd(rest, 1) : rest.search(/[ \t]|$/);
    const metric = isQuoted ? unescaped(rest.slice(1, Math.max(0, end - 1)), 'keep') : rest.slice(0, end);
    if (metric === '') return;
    const text = rest.slice(end).trimStart();
    let family = this.#last?.metric === metric ? this.#last : { metric, type: 'unknown', help: '', unit: '' };
    if (keyword === 'HELP') family = { ...family, help: unescaped(text, 'keep') };
    else if (keyword === 'UNIT') family = { ...family, unit: text };
    else {
      family = { ...family, type: metadataTypes.includes(text) ? text : 'unknown' };
      if (text === 'histogram') this.#remember(`${metric}_bucket`, 'le');
      if (text === 'summary') this.#remember(metric, 'quantile');
    }
    this.hasAny = true;
    this.#last = family;
    this.#samples.describe(family);
  }

  #remember(name: string, label: string): void {
    if (this.#boundLabels.has(name)) return;
    this.#namesCharacters += name.length;
    if (this.#namesCharacters > namesCharactersMax) {
      this.#boundLabels.clear();
      this.#namesCharacters = name.length;
    }
    this.#boundLabels.set(name, label);
  }

  /** Gives a bound the form in which Prometheus 3 stores it, so that old and new samples are one series. */
  normalized(labels: TextLabels): TextLabels {
    const bound = this.#boundLabels.get(labels.find(([name]) => name === metricNameLabel)?.[1] ?? '');
    return bound === undefined ? labels : labels.map(([name, text]) => [name, name === bound ? boundText(text) : text]);
  }
}

/** As Go's %g, with ".0" after a whole number. Any text that is not a number stays. */
export function boundText(text: string): string {
  const value = /\s/.test(text) ? Number.NaN : numberOf(text);
  if (Number.isNaN(value)) {
    if (/^nan$/i.test(text)) return 'NaN';
    return /inf/i.test(text) && specialValueBits(text) ? `${text.startsWith('-') ? '-' : '+'}Inf` : text;
  }
  const size = Math.abs(value);
  if (size !== 0 && (size < 1e-4 || size >= 1e6)) return value.toExponential().replace(/(?<=e[+-])\d$/, '0$&');
  return Number.isInteger(value) ? `${value}.0` : String(value);
}
