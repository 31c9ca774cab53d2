// The HTTP interface of a node: the routes of all its subjects and features.
import { tokenRoutes } from './access/index.ts';
import { clusterRoutes } from './cluster/routes.ts';
import { reloadRoutes } from './config-files/routes.ts';
import { documentRoutes } from './documents/routes.ts';
import type { WebServer } from './http/web-server.ts';
import { openApiHandler } from './http/openapi.ts';
import { pageRoutes } from './http/routes.ts';
import { profileRoutes } from './profiles/routes.ts';
import { queryRoutes } from './query/routes.ts';
import { type NodeRoute, route } from './common/route.ts';
import type { NodeServices } from './services.ts';
import { statusRoutes } from './status/routes.ts';
import { storageRoutes } from './storage/routes.ts';
import { writeRoutes } from './write/routes.ts';

export function nodeRoutes(services: NodeServices, webServer: WebServer, reload: () => Promise<void>): NodeRoute[] {
  const { config, facts, ports, queue, otlp, writeReport, usualOffset, queries, activity } = services;
  const { storage, configuration, globals, scraping, reporter } = services;
  const { clock, disk } = ports;
  const { logIn } = webServer;
  const importFlags = async () => ({
    'replica-labels': config.replicaLabels.join(),
    time: String(clock.nowMs()),
    'storage.tsdb.retention.time': (await reporter.retention()).time,
  });
  const routes = [
    ...writeRoutes({ clock, queue, otlp, writeReport, usualOffset, forwarding: services.forwarding, importFlags }),
    ...queryRoutes({ config, queries, activity }),
    ...documentRoutes(services.documents, services.tenantSwitch),
    ...tokenRoutes(services.tokens),
    webServer.localAdmins.route,
    ...reloadRoutes(reload),
    ...statusRoutes({
      config,
      configuration,
      globals,
      scraping,
      facts,
      disk,
      reporter,
      isReady: () => services.isReady,
      hindrance: () => services.member?.hindrance,
    }),
    ...storageRoutes({
      clock,
      storage,
      permittedMetadata: (request) => queries.answer(request, 'metadata', request.user),
      clockBehindMs: () => services.member?.clockBehindMs ?? 0,
      storedSelectors: (...asked) => queries.storedSelectors(...asked),
      deleteSeries: (...asked) => services.deleteSeries(...asked),
    }),
    ...Object.values(services.features).flatMap((feature) => feature.routes()),
    ...clusterRoutes({
      clock,
      joinedMember: () => services.joinedMember(),
      clusterStatus: () => services.clusterStatus(),
      freshStatus: () => services.member?.freshStatus() ?? services.clusterStatus(),
      demandNoBacklog: () => services.forwarding.demandNoBacklog(),
    }),
    ...profileRoutes(ports.threads, clock),
    ...pageRoutes(facts.interfaceFiles, logIn),
  ].map((each) => (each.access === 'backup' ? { ...each, handler: services.queryLog.logging(each.handler) } : each));
  const about = { version: facts.version, externalUrl: config.externalUrl, logIn };
  const details = { answerType: 'application/yaml', tenancy: 'none' } as const;
  routes.push(route('read', 'GET /api/v1/openapi.yaml', 'This document', openApiHandler(routes, about), details));
  return routes;
}
