// Decides which requests of web pages a node accepts. A page that an operator opens can reach whatever the operator's
// browser can reach, such as loopback and hosts behind a firewall. So pages of other origins get in only if an
// option names their origin. Programs such as curl and Prometheus send neither `Sec-Fetch-Site` nor `Origin`. These
// rules do not apply to them; only a log-in restricts them.
import { compileRegex } from '../../model/index.ts';
import type { HttpRequest } from '../../ports/index.ts';

/** A host name that can't exist (RFC 2606). */
const nobodysHost = 'nobody.invalid';

function parsedUrl(text: string): URL | undefined {
  return URL.canParse(text) ? new URL(text) : undefined;
}

/** Host names are compared without case and without the final dot of a full name. */
const bareName = (name: string): string => name.toLowerCase().replace(/\.$/, '');

/** The URL parser turns every spelling of an IPv4 address into four decimal numbers. */
const isAddress = (hostName: string): boolean => /^(?:\[.*\]|\d+\.\d+\.\d+\.\d+)$/.test(hostName);

export class Origins {
  readonly #matches: (origin: string) => boolean;
  readonly #ownNames: ReadonlySet<string>;
  readonly #ownOrigin: string | undefined;

  /**
   * `readersPattern`: anchored regular expression of the origins that may read. `externalUrl`: URL of the node behind a
   * proxy, which may use another host name. Throws REGEX_INVALID.
   */
  constructor(readersPattern: string, ownNames: readonly string[], externalUrl?: URL) {
    const compiled = readersPattern === '.*' ? undefined : compileRegex(readersPattern);
    this.#matches = (origin) => compiled?.testExact(origin) ?? true;
    this.#ownNames = new Set(['localhost', ...ownNames, ...(externalUrl ? [externalUrl.hostname] : [])].map(bareName));
    this.#ownOrigin = externalUrl?.origin;
  }

  mayRead(origin: string): boolean {
    return this.#matches(origin);
  }

  /** True if the expression names this very host. An expression that matches any host, such as `.*`, does not count. */
  mayChange(origin: string): boolean {
    const url = parsedUrl(origin);
    if (!url?.host || !this.#matches(origin)) return false;
    return !this.#matches(`${url.protocol}//${nobodysHost}${url.port && `:${url.port}`}`);
  }

  /** The reason to refuse a request that changes something. Undefined: the request is accepted. */
  refusal(request: HttpRequest): string | undefined {
    // An empty header counts as a missing one.
    const origin = request.header('origin') || undefined;
    const site = request.header('sec-fetch-site') || undefined;
    const host = request.header('host') ?? '';
    if (origin !== undefined && (origin === this.#ownOrigin || this.mayChange(origin))) return undefined;
    // Browsers send Sec-Fetch-Site only to HTTPS and loopback, and Origin with every method but GET.
    const isForeign = site === undefined ? isOther(origin, host) : site !== 'same-origin' && !isByPerson(request);
    if (isForeign) {
      const page = origin === undefined ? 'a web page of another origin' : `a web page of ${JSON.stringify(origin)}`;
      return (
        `ORIGIN_REFUSED: ${page} may not change anything here, and nothing was ` +
        'changed; to allow it, add its origin to --http-cors-origin'
      );
    }
    // So a GET over plain HTTP may come from an image on any page.
    if (site === undefined && origin === undefined && request.method === 'GET' && isFromBrowser(request)) {
      const what = 'over plain HTTP, the node cannot tell which web page has made a browser send this request';
      return `ORIGIN_REFUSED: ${what}, and nothing was started; use curl, or HTTPS`;
    }
    // With DNS rebinding, a page's own host name points to this node, so the request looks like one of the same origin.
    if (origin !== undefined && !this.#isOwnHost(host)) {
      const what = `a web page requested a change under the host name ${JSON.stringify(host)}, which does not belong to this node`;
      return `HOST_REFUSED: ${what}, and nothing was changed; if it is right, add it to --http-host-names`;
    }
    return undefined;
  }

  /**
   * The reason to refuse a request that has no credential, also if it only reads. After DNS rebinding, a page has the origin of the node,
   * but neither its cookies nor its host name.
   */
  anonymousRefusal(request: HttpRequest): string | undefined {
    const host = request.header('host') ?? '';
    if (!isDirectlyFromBrowser(request) || this.#isOwnHost(host)) return undefined;
    const what = `a browser without a login used the host name ${JSON.stringify(host)}, which does not belong to this node`;
    return `HOST_REFUSED: ${what}; if it is right, add it to --http-host-names`;
  }

  #isOwnHost(host: string): boolean {
    const hostName = parsedUrl(`http://${host}`)?.hostname;
    return hostName !== undefined && (isAddress(hostName) || this.#ownNames.has(bareName(hostName)));
  }
}

function isOther(origin: string | undefined, host: string): boolean {
  return origin !== undefined && parsedUrl(origin)?.host !== host.toLowerCase();
}

/** From the address bar or a bookmark. A page can make the browser load any address in advance, which also names no site. */
const isByPerson = (request: HttpRequest): boolean =>
  request.header('sec-fetch-site') === 'none' && request.header('sec-purpose') === undefined;

/**
 * All browsers call themselves Mozilla. After DNS rebinding, some let a page change that, but it can at most empty
 * `Accept-Language`. Node's `fetch` sends that header too, and with it `Sec-Fetch-Mode`, which browsers don't over plain HTTP.
 */
function isFromBrowser(request: HttpRequest): boolean {
  if (request.header('user-agent')?.startsWith('Mozilla/')) return true;
  return request.header('accept-language') !== undefined && request.header('sec-fetch-mode') === undefined;
}

/**
 * Grafana passes on the headers of its user's browser, but not `User-Agent` or `Connection`. A page can forge only the first of these two.
 */
export function isDirectlyFromBrowser(request: HttpRequest): boolean {
  if (request.header('user-agent')?.startsWith('Mozilla/')) return true;
  const hasTraits = isFromBrowser(request) || request.header('sec-fetch-site') !== undefined;
  return hasTraits && request.header('connection')?.toLowerCase() === 'keep-alive';
}
