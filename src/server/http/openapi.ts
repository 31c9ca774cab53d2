// The OpenAPI document of the HTTP API (/api/v1/openapi.yaml), made from the routes of the node.
import type { LogInControl } from '../../api/index.ts';
import type { HttpHandler } from '../../ports/index.ts';
import type { NodeRoute } from '../common/route.ts';
import { parameterDescriptions } from './parameter-descriptions.ts';

export interface OpenApiFacts {
  /** Version of Timbala. */
  readonly version: string;
  /** URL of the node behind a proxy. Undefined: the root of the server. */
  readonly externalUrl: URL | undefined;
  /** Whether requests need a log-in. */
  readonly logIn: Pick<LogInControl, 'isNeededFor'>;
}

type Json = Readonly<Record<string, unknown>>;

/** `routes` must be complete when the first request arrives. */
export function openApiHandler(routes: readonly NodeRoute[], facts: OpenApiFacts): HttpHandler {
  return async () => {
    // The package is CommonJS. If the bundle loads such a package late, it has only the default export.
    const { stringify } = (await import('yaml')).default;
    return {
      status: 200,
      headers: { 'content-type': 'application/yaml; charset=utf-8', 'cache-control': 'no-cache' },
      body: stringify(openApiDocument(routes, facts), { aliasDuplicateObjects: false }),
    };
  };
}

export function openApiDocument(routes: readonly NodeRoute[], { version, externalUrl, logIn }: OpenApiFacts): Json {
  const paths: Record<string, Json> = {};
  for (const served of routes) {
    const path = served.path.replaceAll(/:(\w+)/g, '{$1}');
    if (served.text) paths[path] = { ...paths[path], ...pathItem(served, logIn) };
  }
  return {
    openapi: '3.1.0',
    info: { title: 'Timbala', version, description: 'A long-term store for Prometheus metrics' },
    ...(externalUrl && { servers: [{ url: externalUrl.href.replace(/\/+$/, '') }] }),
    paths,
    components: {
      securitySchemes: { password: { type: 'http', scheme: 'basic' }, token: { type: 'http', scheme: 'bearer' } },
      schemas: {
        Success: {
          type: 'object',
          required: ['status'],
          properties: {
            status: { const: 'success' },
            data: {},
            warnings: { type: 'array', items: { type: 'string' } },
            infos: { type: 'array', items: { type: 'string' } },
          },
        },
        Error: {
          type: 'object',
          required: ['status', 'errorType', 'error'],
          properties: { status: { const: 'error' }, errorType: { type: 'string' }, error: { type: 'string' } },
        },
      },
    },
  };
}

function pathItem(served: NodeRoute, logIn: OpenApiFacts['logIn']): Json {
  const { path, methods, access, bodyType } = served;
  const inPath = [...path.matchAll(/:(\w+)/g)].map(([, name]) => ({
    name,
    in: 'path',
    required: true,
    schema: { type: 'string' },
  }));
  const parameters = served.parameters?.match(/\S+/g) ?? [];
  const inQuery = parameters.map((name) => ({ name, in: 'query', ...describe(name), schema: schemaOf(name) }));
  const formSchema = {
    type: 'object',
    properties: Object.fromEntries(parameters.map((name) => [name, { ...schemaOf(name), ...describe(name) }])),
  };
  const operation = (method: string): Json => ({
    operationId: `${method.toLowerCase()}${path.replaceAll(/\W+(\w?)/g, (_all, next: string) => next.toUpperCase())}`,
    summary: served.text,
    'x-access': access,
    security: securityOf(access, logIn),
    ...(bodyType !== undefined && { requestBody: { content: { [bodyType]: {} } } }),
    ...(inQuery.length > 0 &&
      (method === 'POST' && bodyType === undefined
        ? { requestBody: { content: { 'application/x-www-form-urlencoded': { schema: formSchema } } } }
        : { parameters: inQuery })),
    responses: responsesOf(served),
  });
  return {
    ...(inPath.length > 0 && { parameters: inPath }),
    ...Object.fromEntries(methods.map((method) => [method.toLowerCase(), operation(method)])),
  };
}

const describe = (name: string): Json => ({ description: parameterDescriptions[name]?.text });

function schemaOf(name: string): Json {
  const { type, isRepeated } = parameterDescriptions[name] ?? { type: 'string' };
  return isRepeated ? { type: 'array', items: { type } } : { type };
}

/** The role that a request needs. An empty entry means that it needs none. */
function securityOf(access: NodeRoute['access'], logIn: OpenApiFacts['logIn']): readonly Json[] {
  if (access === 'public') return [];
  const ways = [{ password: [access] }, { token: [access] }];
  return logIn.isNeededFor(access) ? ways : [{}, ...ways];
}

function responsesOf({ answerType = 'application/json' }: NodeRoute): Json {
  const schema = (name: string): Json => ({ schema: { $ref: `#/components/schemas/${name}` } });
  const success =
    answerType === ''
      ? { 204: { description: 'Done' } }
      : {
          200: {
            description: 'The response',
            content: { [answerType]: answerType === 'application/json' ? schema('Success') : {} },
          },
        };
  return { ...success, default: { description: 'An error', content: { 'application/json': schema('Error') } } };
}
