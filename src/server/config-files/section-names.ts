// Finds sections of the configuration file that were meant for this node, but have a wrong name or place. The node ignores the sections
// that it does not know, because most are Prometheus's. Without this, a typing error would end backups or alerts unnoticed.
import { editDistance, type TimbalaError } from '../../base/index.ts';
import type { ConfigFile } from '../../documents/yaml/index.ts';
import { keysAt } from '../sections.ts';

/** Those below `timbala`. */
export const ownSections = Object.keys(keysAt('timbala'));

const keysOf = (value: unknown): string[] => (typeof value === 'object' && value !== null ? Object.keys(value) : []);

/** The first such section. `read`: those that this node reads. */
export function misnamedSectionIn(file: ConfigFile, read: readonly string[]): TimbalaError | undefined {
  const names = keysOf(file.content);
  for (const name of names) {
    const inner = keysOf(file.valueAt([name]));
    if (inner.includes('timbala')) return file.mistake([name, 'timbala'], 'belongs at the top; remove its indentation');
    if (read.includes(name)) continue;
    // Two is the distance of swapped letters. Sections such as x-timbala hold anchors for the real one.
    const isNear = (known: string): boolean =>
      !/^(?:x-|[._])/.test(name) && editDistance(name.toLowerCase(), known) <= 2;
    const near = [...read, ...ownSections].find(isNear);
    const hasOwnSections = !names.includes('timbala') && inner.some((each) => ownSections.includes(each));
    const meant = near ?? (hasOwnSections ? 'timbala' : undefined);
    if (meant === undefined) continue;
    const right = ownSections.includes(meant) ? `${meant} below timbala` : meant;
    return file.mistake([name], `this section would be ignored; write ${right}, or remove it`);
  }
  return undefined;
}
