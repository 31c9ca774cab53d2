// Reads the lines of an answer that begin with #, as strictly as Prometheus does. They rarely change, and all targets of one program have
// the same. So they are read apart from the samples, and the result serves every answer with the same key (`ScrapeKernel.survey`).
import { isUtf8 } from 'node:buffer';
import type { Steps } from '../../base/index.ts';
import { metadataTypes, type ScrapeKernel } from '../../wasm/index.ts';
import { inQuotes, TextProblem } from '../text/index.ts';
import { descriptionBytesMax, ExposedMetadata } from './metadata.ts';

export interface Comments {
  readonly metadata: ExposedMetadata;
  /** By the number of comments before a line: the type that was declared last, as an index of `metadataTypes`. */
  readonly types: Uint8Array;
  /** The first one, with the number of its comment. */
  readonly mistake?: { readonly number: number; readonly text: string };
}

const name = String.raw`(?:([a-zA-Z_:][\w:]*)|"((?:\\.|[^\\"])*)")`;
const describing = {
  text: new RegExp(String.raw`^#[ \t]+(HELP|TYPE)[ \t]+(?:${name}(?:[ \t]+$|.?)(.*))?`, 's'),
  openMetrics: new RegExp(`^# (HELP|TYPE|UNIT) ${name} (.*)`, 's'),
};
const textTypes = ['counter', 'gauge', 'histogram', 'summary', 'untyped'];

/** `text` is loaded in the kernel, and has `count` comments. Yields after each. */
export function* readComments(
  kernel: ScrapeKernel,
  text: Buffer,
  isOpenMetrics: boolean,
  count: number,
): Steps<Comments> {
  const comments = { metadata: new ExposedMetadata(), types: new Uint8Array(count + 1) };
  let number = 0;
  let typeIndex = 0;
  for (const { start, end } of kernel.comments()) {
    number++;
    const line = text.toString('utf8', start, Math.min(end, start + descriptionBytesMax));
    try {
      if (isOpenMetrics && line === '# EOF') {
        if (number < count) throw new TextProblem('more follows it');
      } else {
        const isValid = !line.includes('\ufffd') || isUtf8(text.subarray(start, end));
        const type = readComment(line, isValid, isOpenMetrics, comments.metadata);
        if (type !== undefined) typeIndex = metadataTypes.indexOf(type);
      }
    } catch (error) {
      if (!(error instanceof TextProblem)) throw error;
      return { ...comments, mistake: { number, text: `${inQuotes(line)}: ${error.message}` } };
    }
    comments.types[number] = typeIndex;
    yield;
  }
  return comments;
}

/** Returns the type that the line declares. */
function readComment(
  line: string,
  isValid: boolean,
  isOpenMetrics: boolean,
  into: ExposedMetadata,
): string | undefined {
  const [, keyword, plain, metric = plain, rest = ''] =
    describing[isOpenMetrics ? 'openMetrics' : 'text'].exec(line) ?? [];
  if (keyword === undefined && !isOpenMetrics) return undefined;
  if (metric === undefined) throw new TextProblem('expected HELP, TYPE or UNIT, the name of a metric, and a text');
  // As in Prometheus, only the text is checked. A damaged name describes no series.
  if (!isValid && rest.includes('\ufffd')) throw new TextProblem('it is not UTF-8');
  if (keyword === 'TYPE') {
    const types = isOpenMetrics ? metadataTypes : textTypes;
    if (!types.includes(rest)) throw new TextProblem(`expected one of the types ${types.join(', ')}`);
    return into.describe(metric, { type: rest === 'untyped' ? 'unknown' : rest }).type;
  }
  if (keyword === 'HELP') {
    const escapes = isOpenMetrics ? /\\([\\n"])/g : /\\([\\n])/g;
    into.describe(metric, { help: rest.replace(escapes, (_, sign: string) => (sign === 'n' ? '\n' : sign)) });
  } else if (rest === '' || metric.endsWith(`_${rest}`)) into.describe(metric, { unit: rest });
  else throw new TextProblem('the name of the metric must end with its unit');
  return undefined;
}
