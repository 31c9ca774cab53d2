// A route of the node, declared once: its path, methods, access, description and handler. Each folder lists its own routes.
import type { HttpHandler, HttpRoute } from '../../ports/index.ts';

/**
 * The permission that a route needs. The middleware checks it.
 * `public`: none, because supervisors call it. `read`: reads stored data. `write`: adds samples. `backup`: reads
 * all of it in bulk. `rules`: changes rules. `admin`: deletes data, or changes what the node does.
 */
export type Access = 'public' | 'read' | 'write' | 'backup' | 'rules' | 'admin';

/**
 * What a route means for tenants. The middleware checks it.
 * `own`: the handler keeps to `request.tenants`. `one`: the same, and they must be exactly one. `none`: it has nothing of any tenant.
 * `node`: it is about the node or the cluster, and refused to bound users. `all`: it shows the data of all tenants, and is also refused to
 * the others, once tenants are on. Operators are never refused.
 */
export type RouteTenancy = 'own' | 'one' | 'none' | 'node' | 'all';

export interface RouteDetails {
  /** Default: `node`. */
  readonly tenancy?: RouteTenancy;
  /** True if the handler keeps to `request.permitted`. Other routes are refused to restricted users, unless their tenancy is `none`. */
  readonly servesRestricted?: boolean;
  /** The parameters' names, separated by spaces. A test calls every route, and fails if it reads others. */
  readonly parameters?: string;
  /** Media type of the request body, if it is not a form. Parameters are then in the query string, and no log has the body. */
  readonly bodyType?: string;
  /** Media type of the answer, if it is not JSON. Empty: the answer has no body. */
  readonly answerType?: string;
  /** The protocol of the senders that use it. It decides how they are refused, because they would drop their samples after a 401. */
  readonly senders?: 'remote-write' | 'otlp';
  /**
   * True if it shows only the state of this node. A stored token then counts before the member has asked the others whether it is revoked,
   * so that an operator can see why a member does not join.
   */
  readonly showsOwnState?: boolean;
  /** True if it serves backups, although it needs another role than `backup`. */
  readonly isSnapshot?: boolean;
  /** True if it works with --http-admin=off. */
  readonly ignoresAdminSwitch?: boolean;
  /** True if clients can ask for a trace of the request. */
  readonly isFollowed?: boolean;
}

export interface NodeRoute extends HttpRoute, RouteDetails {
  readonly access: Access;
  readonly tenancy: RouteTenancy;
  /** What it is for. Routes without a text are left out of the OpenAPI document: pages, and what may change without notice. */
  readonly text?: string;
}

/** `request`: the methods and the path, such as "GET POST /api/v1/query". The middleware turns errors of `handler` into answers. */
export function route(
  access: Access,
  request: string,
  text: string,
  handler: HttpHandler,
  details: RouteDetails = {},
): NodeRoute {
  const words = request.split(' ');
  return {
    access,
    tenancy: 'node',
    methods: words.slice(0, -1),
    path: words.at(-1) ?? '',
    handler,
    ...(text && { text }),
    ...details,
  };
}

/** Gives all these routes one tenancy. */
export const withTenancy = (tenancy: RouteTenancy, routes: readonly NodeRoute[]): NodeRoute[] =>
  routes.map((each) => ({ ...each, tenancy }));

export const showingOwnState = (routes: readonly NodeRoute[]): NodeRoute[] =>
  routes.map((each) => ({ ...each, showsOwnState: true }));

export const noAnswer = { answerType: '' };
export const plainAnswer = { answerType: 'text/plain' };
export const protobufType = 'application/x-protobuf';
