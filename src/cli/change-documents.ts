// Asks a node to change documents, and prints what has changed.
import { askApi, type AskedNode } from '../client/index.ts';

/** `wish`: the body of POST /api/v1/documents. Throws the errors of the node. */
export async function changeDocuments(
  node: AskedNode,
  wish: { readonly isTrial?: boolean } & Record<string, unknown>,
  print: (text: string) => void,
): Promise<void> {
  const result = await askApi<Record<string, readonly string[]>>(node, 'documents', wish, 'rules');
  const lines = Object.entries(result).flatMap(([verb, names]) =>
    names.map((name) => `${wish.isTrial ? 'would be ' : ''}${verb}  ${name}\n`),
  );
  print(lines.join('') || 'Nothing was changed: the cluster already has these settings.\n');
}
