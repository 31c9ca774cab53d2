// A line that the Status page offers for the configuration file, and where it goes. YAML allows a key only once, so both depend on which
// sections the file has, and on how they are written.
import { hasEntry, placeIn } from '../../model/index.ts';
import type { OfferedLine } from '../common/feature.ts';
import type { NodeFile } from './node-file.ts';

/** `at`: a key at the top of the file, or a section and a key of it. `value`: YAML in one line. */
export function offeredLine(
  file: Pick<NodeFile, 'lines' | 'indents'> | undefined,
  at: readonly string[],
  value: string,
): OfferedLine {
  const [top = '', inner] = at;
  const isInner = inner !== undefined && file?.indents[top] !== undefined;
  const keys = isInner ? at : [top];
  const entry = isInner ? `${inner}: ${value}` : `${top}: ${inner === undefined ? value : `{${inner}: ${value}}`}`;
  if (!file) return { line: entry, where: 'into a configuration file, and start the node with --config-file=FILE' };

  const { lines, indents } = file;
  const section = isInner ? top : '';
  const indent = indents[section] ?? 0;
  const line = indent === 'braces' ? entry : ' '.repeat(indent) + entry;
  if (hasEntry(lines, keys))
    return { line, where: `in place of the entry ${keys.join('.')} in ${placeIn(lines, keys)}` };
  const place = placeIn(lines, keys);
  if (indent === 'braces')
    return { line: `${line},`, where: `right after the opening brace of ${isInner ? `${top} in ` : ''}${place}` };
  return { line, where: isInner ? `into the section ${top}, which begins in ${place}` : `at the end of ${place}` };
}
