// Puts the value of each anchor in the place of its aliases, within a bound. The package's own bound counts aliases, so it refuses a
// hundred small ones, and it searches the whole document for each.
import { type Document, isAlias, isCollection, isPair, isScalar, type Node } from 'yaml';
import { mib } from '../../base/index.ts';

/** What a value costs besides its text. */
const nodeBytes = 16;

/** What aliases may stand for, and what those that were resolved do stand for. */
export interface AliasBudget {
  readonly bytesMax: number;
  usedBytes: number;
}

/** Afterwards the document has no alias, and some of its nodes are in several places. `refuse` must throw. */
export function resolveAliases(
  document: Document,
  budget: AliasBudget,
  refuse: (at: Node, what: string) => never,
): void {
  /** The size is undefined until the end of the value. */
  const anchors = new Map<string, { readonly node: Node; sizeBytes?: number }>();
  let totalBytes = 0;
  const resolve = (node: unknown): unknown => {
    if (isPair(node)) [node.key, node.value] = [resolve(node.key), resolve(node.value)];
    if (isAlias(node)) {
      // An error does not name the alias, because that may be a password without quotes.
      const anchor =
        anchors.get(node.source) ??
        refuse(node, 'no anchor comes before this alias; a text that begins with * needs quotes');
      const sizeBytes = anchor.sizeBytes ?? refuse(node, 'an anchor contains its own alias');
      totalBytes += sizeBytes;
      budget.usedBytes += sizeBytes;
      if (budget.usedBytes > budget.bytesMax)
        refuse(node, `the aliases up to here stand for more than ${budget.bytesMax / mib} MiB; use fewer`);
      return anchor.node;
    }
    if (!isScalar(node) && !isCollection(node)) return node;
    const anchor: { readonly node: Node; sizeBytes?: number } = { node };
    if (node.anchor) anchors.set(node.anchor, anchor);
    const startBytes = totalBytes;
    totalBytes += nodeBytes + (isScalar(node) ? (node.source?.length ?? 0) : 0);
    if (isCollection(node)) node.items = node.items.map(resolve) as never[];
    anchor.sizeBytes = totalBytes - startBytes;
    return node;
  };
  resolve(document.contents);
}
