// Where an operator changes a setting, in the words of a message. It is plain data, so that it can be sent to threads and to members.

/** Where the entries of a configuration file are. */
export interface FileLines {
  readonly path: string;
  /** The key is the JSON of the names that lead to an entry, such as ["timbala","limits","series"]. */
  readonly lines: Readonly<Record<string, number>>;
  /** The limits of the file in their stored form. They tell which of several files is in force. */
  readonly limitsText?: string | undefined;
  /** The member that has the file. Left out: this node. */
  readonly member?: string;
}

/** Where a setting of the whole cluster comes from. `unknown-file`: no member that responds has it in its file. */
export type SettingSource = FileLines | 'unknown-file' | 'command';

export const limitsSection = ['timbala', 'limits'] as const;

export const hasEntry = ({ lines }: FileLines, at: readonly string[]): boolean => JSON.stringify(at) in lines;

/** With the line of the innermost of these entries that is in the file. */
export function placeIn(file: FileLines, at: readonly string[]): string {
  const line = at.map((_, last) => file.lines[JSON.stringify(at.slice(0, last + 1))]).findLast(Boolean);
  return `${file.path}${line ? `, line ${line}` : ''}${file.member ? `, on the member ${file.member}` : ''}`;
}

/** Completes a sentence such as "Raise the limit …". `at`: the names that lead to an entry of the limits. */
export function whereLimitsChange(source: SettingSource, at: readonly string[] = []): string {
  if (source === 'command') return 'with timbala config set limits';
  if (source === 'unknown-file')
    return 'below timbala.limits in the configuration file of the member that has set them';
  return `in ${placeIn(source, [...limitsSection, ...at])}`;
}
