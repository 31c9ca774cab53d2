// Reads the file of --config-file, and the files that it names. It may be the file of a Prometheus, with a further section `timbala`.
import * as z from 'zod';
import { errorText } from '../../base/index.ts';
import { ConfigFile, section } from '../../documents/yaml/index.ts';
import type { FileLines } from '../../model/index.ts';
import type { FilesAndChecks } from '../../targets/index.ts';
import type { FileReading } from '../common/feature.ts';
import { eachSection, type FileSections, guardsOf, type KnownSettings } from './file-sections.ts';
import { notesOnIgnored, problemsOfIgnored } from './ignored-settings.ts';
import { knownNames, misnamedSectionIn, unknownKeysIn } from './section-names.ts';

/** Plain data, which a worker can send. */
export interface NodeFile<Settings = KnownSettings> {
  readonly settings: Settings;
  /** The sections that mean nothing to this node. */
  readonly ignored: readonly string[];
  /** For those of Prometheus: the line, and what to use instead. Nothing is wrong with a file that has them. */
  readonly notes: readonly string[];
  /** Those of the notes that Status shows too. */
  readonly problems: readonly string[];
  /** One that leaves the rest of the file readable. */
  readonly mistake: string | undefined;
  /** What has no effect, each with its line. */
  readonly warnings: readonly string[];
  readonly content: unknown;
  /** For further mistakes, and for other members. They need none of a job. */
  readonly lines: FileLines;
  /** Of the sections that the Status page offers lines for, and under the empty name of the whole file. */
  readonly indents: Readonly<Record<string, ReturnType<ConfigFile['indentOf']>>>;
  /** The entries of guards that say `null`. */
  readonly declined: readonly string[];
}

const unread = 'only the first YAML document of the file is read; remove the --- above this section';

export const sourceOf = ({ content, lines: { path, lines } }: NodeFile): ConfigFile =>
  ConfigFile.of(content, path, lines);

/** Throws CONFIG_FILE, which names the line. */
export function parseNodeFile<Settings extends KnownSettings>(
  sections: FileSections<Settings>,
  path: string,
  files: FilesAndChecks,
  isScraping: boolean,
  [file, ...later] = ConfigFile.each(files.readText(path), path, 'CONFIG_FILE'),
): NodeFile<Settings> {
  const places = knownNames(sections);
  const { ownSections } = places;
  const anyValues = Object.fromEntries(ownSections.map((name) => [name, z.unknown().optional()]));
  const fileSchema = z.looseObject({ timbala: section(anyValues).nullish() }, 'expected sections such as timbala:');
  const parse = <Value>(schema: z.ZodType<Value>, given: unknown, at: readonly string[]): Value => {
    const { success, data, error } = schema.safeParse(given);
    if (success) return data;
    throw file.mistake([...at, ...(error.issues[0]?.path.map(String) ?? [])], error.issues[0]?.message ?? 'invalid');
  };
  const names = Object.keys(parse(fileSchema, file.content || {}, []));
  // Ignoring this would leave an operator without what the file seems to ask for.
  const misplaced = ownSections.find((name) => names.includes(name));
  if (misplaced) throw file.mistake([misplaced], 'belongs below timbala:');
  // Prometheus reads only the first document, too. But a section `timbala` can only be meant for this node.
  const stray = later.find((other) => other.valueAt(['timbala']) !== undefined);
  if (stray) throw stray.mistake(['timbala'], unread);
  let known = places.top;
  const reading: FileReading = {
    file,
    path,
    files,
    isScraping,
    own: (name, schema) => parse(schema, file.valueAt(['timbala', name]), ['timbala', name]),
    ignore: (ignored) => void (known = known.filter((name) => !ignored.includes(name))),
  };
  const settings = Object.fromEntries(
    eachSection(sections).map(([name, { read }]) => [name, read(reading)]),
  ) as unknown as Settings;
  const mistake = file.content
    ? misnamedSectionIn(file, known, ownSections)
    : file.mistake([], 'the file is empty; if it should have no settings, write {} into it');
  return {
    settings,
    ignored: names.filter((name) => !known.includes(name)),
    notes: notesOnIgnored(file, isScraping),
    problems: isScraping ? problemsOfIgnored(file) : [],
    mistake: mistake && errorText(mistake),
    warnings: [
      ...unknownKeysIn(file, places),
      ...later.flatMap((other) =>
        known.filter((name) => other.valueAt([name]) !== undefined).map((name) => other.mistake([name], unread)),
      ),
    ].map((error) => errorText(error)),
    content: file.content,
    lines: file.linesOf(['timbala', 'global', 'rule_files', 'alerting']),
    indents: { '': file.indentOf([]), timbala: file.indentOf(['timbala']), global: file.indentOf(['global']) },
    declined: guardsOf(sections, settings).flatMap(({ entry }) => (file.saysNull(entry.split('.')) ? entry : [])),
  };
}
