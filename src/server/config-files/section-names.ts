// Finds sections of the configuration file that were meant for this node, but have a wrong name or place. The node ignores the sections
// that it does not know, because most are Prometheus's. Without this, a slip would end backups or alerts, and look like a wish.
import type { TimbalaError } from '../../base/index.ts';
import type { ConfigFile } from '../../documents/yaml/index.ts';

export const readSections = ['timbala', 'global', 'rule_files', 'alerting'];
/** Those below `timbala`. */
export const ownSections = ['backup', 'bucket', 'limits'];

/** How many letters must be added, removed or replaced to make one name of the other. */
function distanceOf(given: string, known: string): number {
  let row = Array.from({ length: known.length + 1 }, (_, index) => index);
  for (const [at, letter] of given.split('').entries()) {
    const next = [at + 1];
    for (const [index, other] of known.split('').entries()) {
      const [replaced = 0, removed = 0, added = 0] = [row[index], row[index + 1], next[index]];
      next.push(Math.min(replaced + Number(letter !== other), removed + 1, added + 1));
    }
    row = next;
  }
  return row.at(-1) ?? 0;
}

const keysOf = (value: unknown): string[] => (typeof value === 'object' && value !== null ? Object.keys(value) : []);

/** The first such section. */
export function slipIn(file: ConfigFile): TimbalaError | undefined {
  const names = keysOf(file.content);
  for (const name of names) {
    const inner = keysOf(file.valueAt([name]));
    if (inner.includes('timbala')) return file.mistake([name, 'timbala'], 'belongs at the top; remove its indentation');
    if (readSections.includes(name)) continue;
    // Two is the distance of swapped letters. Sections such as x-timbala hold anchors for the real one.
    const isNear = (known: string): boolean => !/^(?:x-|[._])/.test(name) && distanceOf(name.toLowerCase(), known) <= 2;
    const near = [...readSections, ...ownSections].find(isNear);
    const standsForOwn = !names.includes('timbala') && inner.some((each) => ownSections.includes(each));
    const meant = near ?? (standsForOwn ? 'timbala' : undefined);
    if (meant === undefined) continue;
    const right = ownSections.includes(meant) ? `${meant} below timbala` : meant;
    return file.mistake([name], `this section would be ignored; write ${right}, or remove it`);
  }
  return undefined;
}
