// The OpenAPI document matches the node: every route with its methods, access and parameters, in valid OpenAPI.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { parse } from 'yaml';
import * as z from 'zod';
import { Parameters } from '../../api/index.ts';
import { openApiDocument } from './openapi.ts';
import { parameterDescriptions } from './parameter-descriptions.ts';
import { routesOfNode, startTestNode, type TestNode } from '../../../test/fixtures/server/node.ts';

/** A strict schema of the parts of OpenAPI 3.1 that the document uses. */
const schema: z.ZodType = z.lazy(() =>
  z.union([
    z.strictObject({ $ref: z.string().startsWith('#/components/schemas/') }),
    z.strictObject({
      type: z.enum(['string', 'integer', 'boolean', 'array', 'object']).optional(),
      const: z.string().optional(),
      description: z.string().optional(),
      items: schema.optional(),
      required: z.array(z.string()).optional(),
      properties: z.record(z.string(), schema).optional(),
    }),
  ]),
);
const content = z.record(z.string().regex(/^\w+\/[\w.+-]+$/), z.strictObject({ schema: schema.optional() }));
const parameter = z.union([
  z.strictObject({ name: z.string(), in: z.literal('path'), required: z.literal(true), schema }),
  z.strictObject({ name: z.string(), in: z.literal('query'), description: z.string(), schema }),
]);
const roles = z.array(z.string()).optional();
const operation = z.strictObject({
  operationId: z.string().regex(/^[a-z]\w+$/),
  summary: z.string().min(1),
  'x-access': z.enum(['public', 'read', 'write', 'backup', 'rules', 'admin']),
  security: z.array(z.strictObject({ password: roles, token: roles })),
  parameters: z.array(parameter).min(1).optional(),
  requestBody: z.strictObject({ content }).optional(),
  responses: z.record(
    z.string().regex(/^(?:\d{3}|default)$/),
    z.strictObject({ description: z.string(), content: content.optional() }),
  ),
});
const methodNames = ['get', 'head', 'options', 'post', 'put', 'delete'] as const;
const operations = Object.fromEntries(methodNames.map((name) => [name, operation.optional()])) as Record<
  (typeof methodNames)[number],
  z.ZodOptional<typeof operation>
>;
const documentSchema = z.strictObject({
  openapi: z.literal('3.1.0'),
  info: z.strictObject({ title: z.string(), version: z.string(), description: z.string() }),
  servers: z.array(z.strictObject({ url: z.url() })).optional(),
  paths: z.record(
    z.string().startsWith('/'),
    z.strictObject({ parameters: z.array(parameter).optional(), ...operations }),
  ),
  components: z.strictObject({
    securitySchemes: z.record(z.string(), z.strictObject({ type: z.literal('http'), scheme: z.string() })),
    schemas: z.record(z.string(), schema),
  }),
});

let running: TestNode;
let document: z.infer<typeof documentSchema>;
before(async () => {
  running = await startTestNode();
  await running.node.ready;
  const answer = await fetch(`${running.url}/api/v1/openapi.yaml`);
  assert.equal(answer.headers.get('content-type'), 'application/yaml; charset=utf-8');
  document = documentSchema.parse(parse(await answer.text(), { strict: true, uniqueKeys: true }));
});
after(() => running.node.close());

const routes = await routesOfNode();
/** Routes for browsers and for gRPC, and routes that may change without notice. */
const leftOut = [
  /^\/-\/data-directory$/,
  /^\/opentelemetry\.proto\./,
  /^\/(?:|query|graph|docs.*|alertmanager-discovery|flags|config|service-discovery|tsdb-status|assets\/.*)$/,
  /^\/(?:log(?:in|out)|oidc-\w+|internal\/.*)$/,
];

test('every route is listed with its methods and access', () => {
  const expected = routes
    .filter(({ path }) => !leftOut.some((pattern) => pattern.test(path)))
    .flatMap(({ path, methods, access }) =>
      methods.map((method) => `${method} ${path.replaceAll(/:(\w+)/g, '{$1}')} ${access}`),
    );
  const found = Object.entries(document.paths).flatMap(([path, item]) =>
    methodNames.flatMap((name) => (item[name] ? [`${name.toUpperCase()} ${path} ${item[name]['x-access']}`] : [])),
  );
  assert.deepEqual(found.toSorted(), expected.toSorted());
  const ids = Object.values(document.paths).flatMap((item) =>
    methodNames.flatMap((name) => item[name]?.operationId ?? []),
  );
  assert.equal(new Set(ids).size, ids.length, 'operation ids are unique');
});

test('the listed parameters of each route are those that it reads', async (t) => {
  const read = new Set<string>();
  const { all } = Parameters.prototype;
  t.after(() => void (Parameters.prototype.all = all));
  Parameters.prototype.all = function record(this: Parameters, name: string): string[] {
    // The summary of a query reads parameters only to show them to people.
    if (!new Error('caller').stack?.includes('query-summary')) read.add(name);
    return all.call(this, name);
  };
  for (const { path, methods, bodyType, ...described } of routes) {
    if (bodyType !== undefined || described.text === undefined) continue;
    const parameters = described.parameters?.match(/\S+/g) ?? [];
    const query = new URLSearchParams(
      parameters.map((name): [string, string] => [name, parameterDescriptions[name]?.example ?? '']),
    );
    const url = `${running.url}${path.replace(':name', 'job').replace(':id', 'x')}`;
    read.clear();
    const answer = await fetch(`${url}?${query.toString()}`, { method: methods[0] ?? 'GET' });
    const text = await answer.text();
    assert.ok(!text.includes('REQUEST_NOT_UNDERSTOOD'), `${path}: ${text}`);
    assert.deepEqual(
      [...read].toSorted(),
      [...parameters].toSorted(),
      `${path}: ${answer.status} ${text.slice(0, 300)}`,
    );
  }
});

test('behind a proxy, the document has the external address', () => {
  const facts = {
    version: '1',
    externalUrl: new URL('https://metrics.example/timbala/'),
    logIn: { isNeededFor: () => true },
  };
  const { servers, paths } = documentSchema.parse(openApiDocument(routes, facts));
  assert.deepEqual(servers, [{ url: 'https://metrics.example/timbala' }]);
  assert.deepEqual(paths['/api/v1/query']?.get?.security, [{ password: ['read'] }, { token: ['read'] }]);
  assert.deepEqual(paths['/-/ready']?.get?.security, []);
});
