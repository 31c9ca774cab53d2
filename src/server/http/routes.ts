// The routes of the web interface, and of the log-in.
import {
  interfaceAssetHandler,
  type InterfaceFiles,
  interfacePageHandler,
  interfacePages,
  type LogInControl,
  logInHandler,
  logOutHandler,
  manualHandler,
  prometheusPages,
  providerLogInHandlers,
  redirectHandler,
  userHandler,
} from '../../api/index.ts';
import { type NodeRoute, route, showingOwnState, withTenancy } from '../common/route.ts';

export function pageRoutes(interfaceFiles: InterfaceFiles, logIn: LogInControl): NodeRoute[] {
  const page = interfacePageHandler(interfaceFiles);
  // Prometheus's links begin with /graph.
  const pages = ['', 'graph', ...interfacePages(interfaceFiles)];
  const atProvider = providerLogInHandlers(logIn);
  const common = [
    ...pages.map((name) => route('read', `GET HEAD /${name}`, '', page)),
    ...Object.entries(prometheusPages).map(([path, to]) => route('read', `GET HEAD ${path}`, '', redirectHandler(to))),
    route('read', 'GET HEAD /assets/:file', '', interfaceAssetHandler(interfaceFiles)),
    route('read', 'GET HEAD /docs', '', redirectHandler('docs/')),
    // No wildcard: the relative way to the log-in page follows from the depth of a route.
    ...[':a', ':a/:b', ':a/:b/:c'].map((path) =>
      route('read', `GET HEAD /docs/${path}`, '', manualHandler(interfaceFiles)),
    ),
    route('public', 'GET HEAD POST /login', '', logInHandler(logIn)),
    route('public', 'GET /oidc-login', '', atProvider.begin),
    route('public', 'GET /oidc-callback', '', atProvider.end),
    route('public', 'POST /logout', '', logOutHandler(logIn)),
    route('read', 'GET /api/v1/status/user', 'The current user', userHandler(logIn)),
  ];
  return showingOwnState(withTenancy('none', common));
}
