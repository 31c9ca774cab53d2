// Serves the files of the web interface from `scripts/build-interface.mjs`: one page and its assets. The names of
// assets contain a hash of their content, so browsers can cache them for ever. The files are compressed at build time.
import type { HttpAnswer, HttpHandler, HttpRequest } from '../ports/index.ts';
import { plainText } from './errors.ts';

/** Files by their path below the folder of the interface, with `/`. Each has a compressed copy `NAME.gz`. */
export type InterfaceFiles = ReadonlyMap<string, Uint8Array>;

const types: Readonly<Record<string, string>> = {
  html: 'text/html; charset=utf-8',
  js: 'text/javascript; charset=utf-8',
  css: 'text/css; charset=utf-8',
  txt: 'text/plain; charset=utf-8',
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
  '/alerts': 'rules',
  '/service-discovery': 'targets',
  '/flags': 'status#options',
  '/config': 'settings',
  '/tsdb-status': 'cardinality',
};

/** `place` is relative to the path, because a proxy may have added a prefix. */
export function redirectHandler(place: string): HttpHandler {
  return () => ({ status: 302, headers: { location: place } });
}

/** All pages are the same file. The browser chooses the page by the path. */
export function interfacePageHandler(files: InterfaceFiles): HttpHandler {
  const body = files.get('index.html');
  if (!body) return () => notBuilt;
  const headers = {
    'cache-control': 'no-cache',
    etag: `W/"${checksum(body).toString(36)}"`,
    'content-security-policy': contentSecurityPolicy,
    'referrer-policy': 'same-origin',
  };
  return (request) => answerFile(files, 'index.html', request, headers);
}

/** FNV-1a with 32 bits, which distinguishes the pages of two versions. */
function checksum(bytes: Uint8Array): number {
  return bytes.reduce((hash, byte) => Math.imul(hash ^ byte, 0x01000193), 0x811c9dc5) >>> 0;
}

/** `/assets/:file` */
export function interfaceAssetHandler(files: InterfaceFiles): HttpHandler {
  return (request) => {
    const { file = '' } = request.parameters;
    const path = `assets/${file}`;
    if (file.endsWith('.gz') || !files.has(path)) return notFound;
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
    'content-type': types[extension] ?? 'application/octet-stream',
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
