// The settings of a file for GET /api/v1/status/config. They are written from its values, so comments and anchors are gone.
import { entryNamesIn } from '../../forward/settings/index.ts';
import { maskedSettings } from '../../targets/index.ts';
import { type FileSections, keysAt } from './file-sections.ts';
import { type NodeFile, sourceOf } from './node-file.ts';

const entriesOf = (value: unknown): [string, unknown][] => (value instanceof Object ? Object.entries(value) : []);

export type ShownFile = Readonly<Record<string, unknown>> & { readonly global: object };

/** Nobody has checked what an ignored entry holds, so only its name is shown. */
export function shownFile(known: FileSections, file: NodeFile): ShownFile {
  const source = sourceOf(file);
  const { ignored } = file;
  const { read = [], unread = [] } = Object.groupBy(entriesOf(source.valueAt(['global'])), ([key]) =>
    Object.hasOwn(keysAt(known, 'global'), key) ? 'read' : 'unread',
  );
  const sections = entriesOf(source.content).filter(([name]) => name !== 'global' && !ignored.includes(name));
  const names = [...ignored, ...unread.map(([key]) => `global.${key}`)];
  const forwarded = file.settings.forward.entries.map(({ name }) => name);
  const remoteWrite = entryNamesIn(source).map((name, index) =>
    forwarded.includes(name) ? source.valueAt(['remote_write', `${index}`]) : { name },
  );
  const shown = {
    global: Object.fromEntries(read),
    ...Object.fromEntries(sections),
    ...(forwarded.length > 0 && { remote_write: remoteWrite }),
  };
  return { ...(maskedSettings(shown) as ShownFile), ...(names.length > 0 && { ignored: names }) };
}
