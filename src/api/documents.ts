// /api/v1/documents: lists, shows and changes cluster documents.
import * as z from 'zod';
import { mib, TimbalaError } from '../base/index.ts';
import type { ClusterDocument } from '../documents/index.ts';
import type { HttpHandler, HttpRequest } from '../ports/index.ts';
import { ApiError, successAnswer } from './errors.ts';
import { Parameters, wellFormedText } from './parameters.ts';
import type { ShownHiding } from './status-pages.ts';

/** All of it takes effect, or nothing. */
export interface DocumentsWish {
  /** An empty text removes a document. A name may end with the slash after the namespace. */
  readonly documents: readonly { readonly name: string; readonly text: string }[];
  /** Namespaces whose other groups are removed. `all`: every one that does not come from a file. */
  readonly replaces?: readonly string[] | 'all';
  /** The one whose namespaces these are. Default: `default`. */
  readonly tenant?: string | undefined;
  /** True: only says what would change. */
  readonly isTrial?: boolean;
}

/** Names of documents. */
export interface DocumentsChanged {
  readonly added: readonly string[];
  readonly changed: readonly string[];
  readonly removed: readonly string[];
  /** Only in a trial: the entries of retention in `limits` that are new or shorter, if there are any. */
  readonly hides?: readonly ShownHiding[];
}

export interface DocumentControl {
  /** Those that are not removed, sorted by name. */
  present(): readonly ClusterDocument[];
  /** The file and line of a document that comes from a configuration file, if they are known and the user may see them. */
  placeOf(name: string): string | undefined;
  /** Resolves when the change is durable. */
  change(wish: DocumentsWish): Promise<DocumentsChanged>;
}

const wishBytesMax = 30 * mib;

const noDocument = (name: string): TimbalaError =>
  new TimbalaError(
    'DOCUMENT_NOT_FOUND',
    `there is no stored setting ${name}; timbala config list shows those that exist`,
  );

export function documentsHandler(control: DocumentControl): HttpHandler {
  const shown = ({ name, version, isFromFile, text }: ClusterDocument): object => ({
    name,
    version,
    isFromFile,
    place: control.placeOf(name),
    sizeBytes: Buffer.byteLength(text),
  });
  return ({ queryText }) => {
    const name = new Parameters(queryText).get('name');
    if (name === '') return successAnswer(control.present().map(shown));
    const document = control.present().find((each) => each.name === name);
    if (!document) throw noDocument(name);
    return successAnswer({ ...shown(document), text: document.text });
  };
}

export const notUnderstood = (what: string): ApiError =>
  new ApiError('bad_data', `REQUEST_NOT_UNDERSTOOD: ${what}; nothing was changed`);

/** The body of a request that changes something. */
export async function readChangeText(request: HttpRequest, bytesMax: number): Promise<string> {
  const body = await request.readBody(bytesMax, (length) => new Uint8Array(length));
  const text = wellFormedText(body);
  if (text === undefined) throw notUnderstood('the body is not valid UTF-8');
  return text;
}

export function changeDocumentsHandler(control: DocumentControl): HttpHandler {
  return async (request) => {
    if (request.queryText !== '') throw notUnderstood('unknown parameter in the URL; this route has none');
    const text = await readChangeText(request, wishBytesMax);
    const shape = z.strictObject({
      documents: z.array(z.strictObject({ name: z.string(), text: z.string() })),
      replaces: z.exactOptional(z.union([z.array(z.string()), z.literal('all')])),
      isTrial: z.exactOptional(z.boolean()),
    });
    let wish: DocumentsWish;
    try {
      wish = shape.parse(JSON.parse(text));
    } catch {
      throw notUnderstood('expected JSON such as {"documents":[{"name":"global","text":"evaluation_interval: 30s"}]}');
    }
    return successAnswer(await control.change(wish));
  };
}
