// Reads the tables of keys in docs/operating/configuration.md. They are the only source of the descriptions in the JSON Schema.
import { readFileSync } from 'node:fs';

export const referenceText = readFileSync(new URL('../../docs/operating/configuration.md', import.meta.url), 'utf8');

export interface ReferenceRow {
  /** The cell of the default: empty, `required`, or a text. */
  readonly usual: string;
  /** The default as YAML, if that cell begins with code. */
  readonly usualYaml: string | undefined;
  /** Markdown. */
  readonly description: string;
}

function* rowsOf(text: string): Generator<[string, ReferenceRow]> {
  for (const [, heading, body = ''] of text.matchAll(/^#+ (.*)\n((?:(?!#+ ).*\n)*)/gm)) {
    for (const [table] of body.matchAll(/(?<=^\| key \| default \|.*\n.*\n)(?:\|.*\n)+/gm)) {
      for (const line of table.trim().split('\n')) {
        const [, names = '', usual = '', description = ''] = line.split('|').map((cell) => cell.trim());
        const row = { usual, usualYaml: /^`([^`]+)`/.exec(usual)?.[1], description };
        for (const [, name] of names.matchAll(/`([^`]+)`/g)) yield [`${heading}: ${name}`, row];
      }
    }
  }
}

/** By `FileKey.row`. */
export const referenceRows: ReadonlyMap<string, ReferenceRow> = new Map(rowsOf(referenceText));
