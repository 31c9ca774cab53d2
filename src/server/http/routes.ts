// The routes of the web interface, of the log-in, and of traces.
import {
  interfaceAssetHandler,
  type InterfaceFiles,
  interfacePageHandler,
  interfacePages,
  logInHandler,
  logOutHandler,
  prometheusPages,
  redirectHandler,
  traceHandler,
  userHandler,
} from '../../api/index.ts';
import { type NodeRoute, route, withTenancy } from '../route.ts';
import type { HttpFront } from './front.ts';

export function pageRoutes(interfaceFiles: InterfaceFiles, { logIn, trace }: HttpFront['pageControls']): NodeRoute[] {
  const page = interfacePageHandler(interfaceFiles);
  // Prometheus's links begin with /graph.
  const pages = ['', 'graph', ...interfacePages(interfaceFiles)];
  const common = [
    ...pages.map((name) => route('read', `GET HEAD /${name}`, '', page)),
    ...Object.entries(prometheusPages).map(([path, to]) => route('read', `GET HEAD ${path}`, '', redirectHandler(to))),
    route('read', 'GET HEAD /assets/:file', '', interfaceAssetHandler(interfaceFiles)),
    route('public', 'GET HEAD POST /login', '', logInHandler(logIn)),
    route('public', 'POST /logout', '', logOutHandler(logIn)),
    route('read', 'GET /api/v1/status/user', 'The user who asks', userHandler(logIn)),
  ];
  return [
    ...withTenancy('none', common),
    route('read', 'GET /api/v1/status/trace/:id', 'The requests of a trace', traceHandler(trace), {
      parameters: 'spanId',
      tenancy: 'own',
    }),
  ];
}
