// Serves the files of the web interface from `scripts/build-interface.mjs`: one page, its assets, and the manual. The names of
// assets contain a hash of their content, so browsers can cache them for ever. The files are compressed at build time.
import type { HttpAnswer, HttpHandler, HttpRequest } from '../ports/index.ts';
import { plainText } from './errors.ts';

/** Files by their path below the folder of the interface, with `/`. The page and its assets have a compressed copy `NAME.gz`. */
export type InterfaceFiles = Pick<ReadonlyMap<string, Uint8Array>, 'get'>;

const types: Readonly<Record<string, string>> = {
  html: 'text/html; charset=utf-8',
  js: 'text/javascript; charset=utf-8',
  css: 'text/css; charset=utf-8',
  json: 'application/json',
  png: 'image/png',
  // The pages of the manual keep the names of their sources.
  md: 'text/html; charset=utf-8',
};

/**
 * Label values and metric names may be hostile. If one of them ever became markup, this policy would stop its scripts
 * and its requests to other hosts. Inline styles are allowed because the editor and the graph set them.
 */
const contentSecurityPolicy = [
  "default-src 'none'",
  "script-src 'self'",
  "connect-src 'self'",
  "img-src 'self' data:",
  "style-src 'self' 'unsafe-inline'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join('; ');

const notFound: HttpAnswer = { status: 404, headers: plainText, body: '404 page not found\n' };
const notBuilt: HttpAnswer = {
  status: 404,
  headers: plainText,
  body: 'INTERFACE_MISSING: this node runs without its web interface. Run `npm ci` where it is installed, and start it again.\n',
};

/** Paths of the pages without the slash. `page` answers all of them. */
export function interfacePages(files: InterfaceFiles): readonly string[] {
  const listed = files.get('pages.json');
  return listed ? (JSON.parse(new TextDecoder().decode(listed)) as string[]) : [];
}

/** Pages of Prometheus's interface that bookmarks and runbooks link to, with the corresponding pages here. */
export const prometheusPages: Readonly<Record<string, string>> = {
  '/service-discovery': 'targets',
  '/flags': 'status#options',
  '/config': 'settings',
  '/alertmanager-discovery': 'settings',
  '/tsdb-status': 'cardinality',
};

/** `place` is relative to the path, because a proxy may have added a prefix. */
export function redirectHandler(place: string): HttpHandler {
  return () => ({ status: 302, headers: { location: place } });
}

/** All pages are the same file. The browser chooses the page by the path. */
export function interfacePageHandler(files: InterfaceFiles): HttpHandler {
  return (request) => {
    const body = files.get('index.html');
    return body ? answerFile(files, 'index.html', request, pageHeaders(body)) : notBuilt;
  };
}

/** The parameters of the route are the parts of the path below /docs/. `scripts/build-manual.mjs` describes the two files. */
export function manualHandler(files: InterfaceFiles): HttpHandler {
  return async (request) => {
    const listed = files.get('manual.json');
    const all = files.get('manual.bin');
    if (!listed || !all) return notBuilt;
    const path = Object.values(request.parameters).join('/') || 'README.md';
    const index = JSON.parse(new TextDecoder().decode(listed)) as [path: string, start: number, end: number][];
    const entry = index.find(([each]) => each === path);
    if (!entry) return { ...notFound, body: 'The manual has no such page. Its table of contents is at /docs/.\n' };
    const packed = new Uint8Array(all.subarray(entry[1], entry[2]));
    const file = new Map<string, Uint8Array>([
      takesGzip(request) ? [`${path}.gz`, packed] : [path, await gunzip(packed)],
    ]);
    return answerFile(file, path, request, pageHeaders(packed));
  };
}

async function gunzip(packed: Uint8Array<ArrayBuffer>): Promise<Uint8Array> {
  const stream = new Blob([packed]).stream().pipeThrough(new DecompressionStream('gzip'));
  return new Uint8Array(await new Response(stream).arrayBuffer());
}

const pageHeaders = (content: Uint8Array): Readonly<Record<string, string>> => ({
  'cache-control': 'no-cache',
  etag: `W/"${checksum(content).toString(36)}"`,
  'content-security-policy': contentSecurityPolicy,
  'referrer-policy': 'same-origin',
});

/** FNV-1a with 32 bits, which distinguishes the pages of two versions. */
function checksum(bytes: Uint8Array): number {
  return bytes.reduce((hash, byte) => Math.imul(hash ^ byte, 0x01000193), 0x811c9dc5) >>> 0;
}

/** `/assets/:file` */
export function interfaceAssetHandler(files: InterfaceFiles): HttpHandler {
  return (request) => {
    const { file = '' } = request.parameters;
    const path = `assets/${file}`;
    if (file.endsWith('.gz')) return notFound;
    const isHashed = /-\w{8}\.\w+$/.test(file);
    const headers = isHashed
      ? { 'cache-control': 'public, max-age=31536000, immutable', etag: `W/"${file}"` }
      : { 'cache-control': 'no-store' };
    return answerFile(files, path, request, headers);
  };
}

function answerFile(
  files: InterfaceFiles,
  path: string,
  request: HttpRequest,
  headers: Readonly<Record<string, string>>,
): HttpAnswer {
  const common = { ...headers, vary: 'accept-encoding' };
  // Both encodings share one tag, so it is a weak one.
  const known = (request.header('if-none-match') ?? '').split(',').map((tag) => tag.trim());
  if (headers['etag'] !== undefined && known.includes(headers['etag'])) return { status: 304, headers: common };
  const extension = path.slice(path.lastIndexOf('.') + 1);
  const described = {
    ...common,
    'content-type': types[extension] ?? 'text/plain; charset=utf-8',
    'x-content-type-options': 'nosniff',
  };
  const compressed = takesGzip(request) ? files.get(`${path}.gz`) : undefined;
  if (compressed) return { status: 200, headers: { ...described, 'content-encoding': 'gzip' }, body: compressed };
  const body = files.get(path);
  return body ? { status: 200, headers: described, body } : notFound;
}

/** True if the header names gzip, without `q=0`. */
function takesGzip(request: HttpRequest): boolean {
  return /(?:^|[\s,])(?:x-)?gzip\s*(?:$|,|;(?!\s*q=0(?:\.0*)?\s*(?:$|,)))/i.test(
    request.header('accept-encoding') ?? '',
  );
}
