// Addresses of the node for people with a browser, who may reach it through a proxy and below a path.
import type { HttpRoute, HttpServer } from '../../ports/index.ts';
import { formatHostPort, type NodeConfig } from '../common/config.ts';

/**
 * Serves every route below the path of `externalUrl`, too. Some proxies pass on the whole path and others remove their
 * part; both work without a further option.
 */
export function externalRoutes(routes: readonly HttpRoute[], externalUrl: URL | undefined): readonly HttpRoute[] {
  const prefix = externalUrl?.pathname.replace(/\/+$/, '') ?? '';
  if (prefix === '') return routes;
  // Links in a page are relative to its folder, so the URL of a folder must end with a slash.
  const toFolder: HttpRoute = {
    methods: ['GET', 'HEAD'],
    path: prefix,
    handler: () => ({ status: 302, headers: { location: `${prefix}/` } }),
  };
  const prefixed = routes.map((route) => ({ ...route, path: `${prefix}${route.path}` }));
  return [...routes, ...prefixed, toFolder];
}

/** URL for a browser on this machine, or the external URL if there is one. */
export function browserUrl(
  { externalUrl, given, httpAdvertise }: NodeConfig,
  { host, port }: HttpServer['address'],
  isSecure: boolean,
): string {
  if (externalUrl) return externalUrl.href;
  const scheme = isSecure ? 'https' : 'http';
  if (given['http-advertise-addr']?.trim()) return `${scheme}://${formatHostPort(httpAdvertise)}/`;
  const isEveryInterface = ['::', '0.0.0.0'].includes(host);
  return `${scheme}://${formatHostPort({ host: isEveryInterface ? 'localhost' : host, port })}/`;
}

/** URL for browsers on other machines. A node that listens on every interface is reached at its advertised address. */
export function webUrlForPeers(config: NodeConfig, address: HttpServer['address'], isSecure: boolean): string {
  const isEveryInterface = ['::', '0.0.0.0'].includes(address.host);
  const host = config.cluster?.gossipAdvertise.host;
  return browserUrl(config, isEveryInterface && host ? { ...address, host } : address, isSecure);
}
