// The routes of the web interface, of the log-in, and of traces.
import {
  interfaceAssetHandler,
  type InterfaceFiles,
  interfacePageHandler,
  interfacePages,
  type KeptTrace,
  type LogInControl,
  logInHandler,
  logOutHandler,
  prometheusPages,
  redirectHandler,
  traceHandler,
  userHandler,
} from '../../api/index.ts';
import { type NodeRoute, route } from '../route.ts';

export interface PageRouteDependencies {
  readonly interfaceFiles: InterfaceFiles;
  readonly logIn: LogInControl;
  trace(traceId: string): readonly KeptTrace[];
}

export function pageRoutes({ interfaceFiles, logIn, trace }: PageRouteDependencies): NodeRoute[] {
  const page = interfacePageHandler(interfaceFiles);
  // Prometheus's links begin with /graph.
  const pages = ['', 'graph', ...interfacePages(interfaceFiles)];
  return [
    ...pages.map((name) => route('read', `GET HEAD /${name}`, '', page)),
    ...Object.entries(prometheusPages).map(([path, to]) => route('read', `GET HEAD ${path}`, '', redirectHandler(to))),
    route('read', 'GET HEAD /assets/:file', '', interfaceAssetHandler(interfaceFiles)),
    route('public', 'GET HEAD POST /login', '', logInHandler(logIn)),
    route('public', 'POST /logout', '', logOutHandler(logIn)),
    route('read', 'GET /api/v1/status/user', 'The user who asks', userHandler(logIn)),
    route('read', 'GET /api/v1/status/trace/:id', 'The requests of a trace', traceHandler(trace), {
      parameters: 'spanId',
    }),
  ];
}
