// URLs whose host is as the operator has written it, also if the class URL would refuse or change it.

/** The properties that have the host give `hostname` in its place. The result must not be changed. */
export function withHostname(url: URL, hostname: string): URL {
  const host = hostname + (url.port && `:${url.port}`);
  const origin = `${url.protocol}//${host}`;
  const values = Object.entries({ hostname, host, origin, href: origin + url.pathname + url.search });
  return Object.defineProperties(url, Object.fromEntries(values.map(([name, value]) => [name, { value }])));
}

/** Where a redirect leads. Undefined if that is no URL. */
export function redirectedUrl(location: string, from: URL): URL | undefined {
  // `toString` gives the URL as the class has it.
  const base = new URL(URL.prototype.toString.call(from));
  const next = URL.parse(location, base.href) ?? undefined;
  return next?.hostname === base.hostname && base.hostname !== from.hostname ? withHostname(next, from.hostname) : next;
}
